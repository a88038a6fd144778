package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// awaitLostSlots waits until CLUSTER INFO of each node counts so many failed slots.
func awaitLostSlots(t *testing.T, nodes []*process, lost int) {
	t.Helper()
	state := map[bool]string{true: "ok", false: "fail"}[lost == 0]
	want := fmt.Sprintf("cluster_state:%s\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:%d\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:%d\r\n",
		state, 16384-lost, lost)
	for _, p := range nodes {
		eventually(t, fmt.Sprint(p.name, " to count ", lost, " failed slots"), func() error {
			info, err := p.ask("CLUSTER", "INFO")
			if text, _ := info.(string); err == nil && !strings.HasPrefix(text, want) {
				err = fmt.Errorf("CLUSTER INFO is %q", text)
			}
			return err
		})
	}
}

// TestLostSlots: every node counts exactly the slots of the groups without a majority, whether it is a member of them or not. That also
// holds when group 0 has lost its majority, so that the cluster map learns nothing.
func TestLostSlots(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startSpread(t, 5, "--cluster-enabled", "yes", "--request-timeout", "2000")
	groups := c.groups()[1:]
	var dead []string
	lostWith := func(dead ...string) (lost int) {
		for _, g := range groups {
			if len(slices.DeleteFunc(slices.Clone(g.voters), func(addr string) bool { return slices.Contains(dead, addr) })) < 2 {
				lost += g.slots.Len()
			}
		}
		return lost
	}
	kill := func(addr string) {
		c.node(addr).kill()
		dead = append(dead, addr)
	}
	kill(groups[0].voters[0])
	kill(groups[0].voters[1])
	awaitLostSlots(t, c.running(), lostWith(dead...))

	kill(groups[0].voters[2])
	awaitLostSlots(t, c.running(), lostWith(dead...))
}
