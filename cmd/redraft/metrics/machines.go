package metrics

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

func machineMetrics() []metric {
	return []metric{
		{gauge, "machine_loss_survivable",
			"0 if group 0 or a group with slots has several voters on the machine, and no majority without them, even if all other nodes " +
				"are up. A machine is named by machine-name, or else by the announced host, unless that is a loopback address.",
			[]string{"machine"}, func(s *sample, out series) {
				l := s.layout()
				machines := map[string]bool{}
				for _, machine := range l.machines {
					machines[machine] = true
				}
				for machine := range machines {
					out.add(oneIf(l.survivesMachine(machine)), machine)
				}
			}},
	}
}

// machineLabel returns the name of a node's machine for a label, or "". name is its machine-name, and addr is its client address.
func machineLabel(name, addr string) string {
	return strings.ToValidUTF8(overview.MachineOf(name, addr), "?")
}

// survivesMachine reports whether `redraft status` would not warn of the loss of a machine.
func (l *layout) survivesMachine(machine string) bool {
	return !slices.ContainsFunc(l.voters, func(voters []string) bool {
		lost := 0
		for _, id := range voters {
			if l.machines[id] == machine {
				lost++
			}
		}
		return overview.IsCriticalMachine(lost, len(voters))
	})
}
