package node

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/fsm"
)

// contents describes what the machine holds, for cluster.Options.Contents. Parameters and the default user do not count.
func contents(m *fsm.Machine) string { return strings.Join(contentsOf(m, true), ", ") }

// contentsOf is like contents, but returns one phrase per kind of data. Users count only if withUsers is set. A data group counts even if
// it is empty, because its keys are not in this machine and cannot be checked.
func contentsOf(m *fsm.Machine, withUsers bool) []string {
	keys, users := 0, 0
	if withUsers {
		users = len(m.Access().Users.All()) - 1
	}
	for _, db := range m.Stats().Databases {
		keys += int(db.Keys)
	}
	libraries, _ := m.FunctionCounts()
	var phrases []string
	for _, p := range []struct {
		n    int
		what string
	}{{keys, "keys"}, {users, "users"}, {libraries, "function libraries"},
		{m.Stats().Indexes.Count, "search indexes"}, {len(m.ClusterMap().Groups) - 1, "data groups"}} {
		if p.n > 0 {
			phrases = append(phrases, fmt.Sprintf("%s (%d)", p.what, p.n))
		}
	}
	return phrases
}

// isAlone reports whether a node is the only member of its cluster.
func isAlone(node *cluster.Node) bool {
	members := node.Members(0)
	return len(members) == 1 && members[0].ID == node.ID()
}
