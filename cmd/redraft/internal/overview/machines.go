package overview

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
)

// MachineOf returns the name of a node's machine: its machine-name, or else the host that it announces. It returns "" for a loopback
// address, because such a cluster is meant to run on one machine.
func MachineOf(machineName, addr string) string {
	if machineName != "" {
		return machineName
	}
	host, _, _ := net.SplitHostPort(addr)
	if host == "localhost" || net.ParseIP(host).IsLoopback() {
		return ""
	}
	return host
}

// IsCriticalMachine reports whether a machine that has onMachine of a group's voters has several, and leaves no majority if it fails.
func IsCriticalMachine(onMachine, voters int) bool { return onMachine > 1 && 2*onMachine >= voters }

// criticalMachines returns the machines that have several voters of a needed group, and without which that group has no majority even if
// all other nodes are up.
func (c *Cluster) criticalMachines() []string {
	critical := map[string]bool{}
	for _, g := range c.Groups {
		votersOn := map[string]int{}
		for _, m := range g.Members {
			if n := c.Node(m.ID); n != nil && m.Voter && g.isNeeded() {
				votersOn[MachineOf(n.Machine, n.Addr)]++
			}
		}
		voters := count(g.Members, func(m Member) bool { return m.Voter })
		for machine, lost := range votersOn {
			if machine != "" && IsCriticalMachine(lost, voters) {
				critical[machine] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(critical))
}

// checkMachines warns if voters share a machine whose loss would stop the cluster.
func checkMachines(j *judgement) {
	machines := j.criticalMachines()
	if len(machines) == 0 {
		return
	}
	advice := "Move a node to another machine."
	if j.Mode == Spread {
		advice = "Run the nodes on at least three machines, and then run `redraft spread`."
	}
	j.warn("machine-loss", "", fmt.Sprintf("The cluster would not survive the loss of machine %s, which has half or more of the voters of a "+
		"group. %s If the nodes do run on different machines, set machine-name on each of them.", strings.Join(machines, " or "), advice))
}
