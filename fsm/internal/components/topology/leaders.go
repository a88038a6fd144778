package topology

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// paramPreferred is replicated, because two nodes with different preferences would take the leadership from each other forever.
const paramPreferred = "preferred-leaders"

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: paramPreferred, Flags: parameter.MultiArg, Level: call.LevelProduction, Usage: "name…",
			Help: "zones, machines, client addresses or IDs of the nodes that should lead, separated by spaces; empty for no preference"},
	}
}

// PreferredLeaders returns the names in preferred-leaders. It takes no lock.
func PreferredLeaders(m *machine.Machine) []string {
	return strings.Fields(m.Settings().Text(paramPreferred))
}

// IsPreferredLeader reports whether preferred-leaders names a node, its zone or its machine. It takes no lock.
func IsPreferredLeader(m *machine.Machine, id string) bool {
	n := Node(m, id)
	return slices.ContainsFunc(PreferredLeaders(m), func(name string) bool {
		return name == n.Zone || name == n.Machine || name == n.Addr || name == n.ID
	})
}
