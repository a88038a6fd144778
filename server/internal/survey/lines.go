package survey

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/placement"
	"github.com/redraftdb/redraft/server/resp"
)

// A Line is a line of INFO overview or INFO undo. docs/reference/status.md and docs/reference/info.md describe them.
type Line struct{ Name, Value string }

// A record holds the fields of one line. An empty value is the same as a missing field.
type record map[string]string

// String returns the fields in the form a=1,b=2. It escapes values as in a URL, where necessary.
func (r record) String() string {
	var fields []string
	for _, name := range slices.Sorted(maps.Keys(r)) {
		value := resp.InfoText(r[name])
		if value != "" {
			fields = append(fields, resp.InfoName(name)+"="+value)
		}
	}
	return strings.Join(fields, ",")
}

func decimal[T int | int64 | uint64](n T) string { return fmt.Sprint(n) }

func flag(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

// numbered returns a line for each record, named overview_<kind>0, overview_<kind>1 and so on.
func numbered(kind string, records ...record) []Line { return numberedLines("overview_"+kind, records) }

// numberedLines returns a line for each record, named by prefix and the record's index.
func numberedLines(prefix string, records []record) (lines []Line) {
	for i, r := range records {
		lines = append(lines, Line{prefix + decimal(i), r.String()})
	}
	return lines
}

// startingLines returns the lines of a node that has no cluster yet.
func startingLines(ownReport report) []Line {
	ownReport.Node["self"] = flag(true)
	ownReport.Node["up"] = flag(true)
	return numbered("node", ownReport.Node)
}

// lines returns the result of a round: all lines of INFO overview. reports has an element for each member.
func (s *Survey) lines(members []core.Member, reports map[string]*report) []Line {
	m := s.Node.ClusterMap()
	controller := s.Groups.Controller.Load()
	var nodes, copies, followers, waits []record
	for _, member := range members {
		r, node := reports[member.ID], record{}
		maps.Copy(node, r.Node)
		maps.Copy(node, record{"id": member.ID, "addr": s.Node.ClientAddr(member.ID), "cluster_addr": member.Addr,
			"self": flag(member.ID == s.Node.ID), "voter": flag(member.Voter), "up": flag(r.Node != nil), "lag": lagOf(member),
			"draining": flag(m.Role(member.ID).Draining)})
		s.addLocation(node, member.ID)
		nodes = append(nodes, node)
		copies = append(copies, r.Copies...)
		followers = append(followers, r.Followers...)
	}
	for _, w := range controller.Waits() {
		waits = append(waits, record{"group": decimal(w.Group), "text": w.Text})
	}
	cluster := record{"id": s.Node.ClusterID(), "mode": cmp.Or(string(m.Mode), "single"), "epoch": decimal(m.Epoch),
		"planning": flag(m.Balancing || controller.HasPlans()), "moves_total_slots": decimal(s.moves.total.Load()),
		"move_failure": placement.LastFailure(m).Reason, "preferred_leaders": strings.Join(s.Node.Machine.PreferredLeaders(), " ")}
	return slices.Concat([]Line{{"overview_cluster", cluster.String()}}, numbered("node", nodes...), s.groupLines(m),
		numbered("copy", copies...), numbered("follower", followers...), numbered("wait", waits...))
}

// addLocation adds to a node's record where it runs. That comes from the node table, so it is also known for a node that is down.
func (s *Survey) addLocation(r record, id string) {
	recorded := s.Node.Machine.Node(id)
	r["zone"] = recorded.Zone
	r["machine"] = recorded.Machine
	if s.Node.Machine.IsPreferredLeader(id) {
		r["preferred"] = flag(true)
	}
}

// groupLines describes the groups of a map, and the members of its data groups.
func (s *Survey) groupLines(m *clustermap.Map) []Line {
	var groups, members []record
	for i := range m.Groups {
		g := &m.Groups[i]
		r := record{"group": decimal(g.Number), "home": g.Home, "slots": g.Slots.String(), "incoming": g.Incoming.String(),
			"bytes": decimal(s.Groups.GroupBytes(g)), "abandoned": flag(m.IsAbandoned(g.Number))}
		if id, electing := s.Leaders.LeaderID(g); !electing {
			r["leader"] = id
		}
		groups = append(groups, r)
		for _, id := range slices.Concat(g.Members, g.Leaving) {
			members = append(members, record{"group": decimal(g.Number), "node": id, "voter": flag(slices.Contains(g.Status.Voters, id)),
				"leaving": flag(slices.Contains(g.Leaving, id))})
		}
	}
	return append(numbered("group", groups...), numbered("member", members...)...)
}
