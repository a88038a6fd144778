package observe

import (
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// groups returns the groups if the cluster is sharded, and otherwise nil.
func (s *Sample) groups() []overview.Group {
	if s.cluster.Mode == overview.Single {
		return nil
	}
	return s.cluster.Groups
}

// Groups returns the groups of a sharded cluster. The table has no title if the cluster is not sharded.
func (s *Sample) Groups() Table {
	if len(s.groups()) == 0 {
		return Table{}
	}
	t := Table{Title: "Groups", Columns: []Column{{"Group", Figure}, {"Health", Label}, {"Slots", Figure}, {"Incoming", Figure},
		{"Keys", Figure}, {"Memory", Figure}, {"Leader", Word}, {"This node", Word}, {"Members", Prose}}}
	for _, g := range s.groups() {
		t.add(plain(strconv.Itoa(g.Number)), rated(g.Health, g.Severity), countCell(int64(g.SlotCount)), countCell(int64(g.IncomingCount)),
			countCell(g.Keys), plain(formatBytes(float64(g.Bytes))), plain(Printable(s.cluster.Name(g.Leader))), s.ownRole(g), s.members(g))
	}
	return t
}

func (s *Sample) ownRole(g overview.Group) Cell {
	id := s.info["raft_node_id"]
	switch {
	case !slices.ContainsFunc(g.Members, func(m overview.Member) bool { return m.ID == id }):
		return Cell{"no copy", Faint}
	case g.Leader == id:
		return plain("leader")
	}
	return plain("follower")
}

func (s *Sample) members(g overview.Group) Cell {
	if g.Number == 0 {
		return Cell{"all nodes", Faint}
	}
	var names []string
	for _, m := range g.Members {
		name := Printable(s.cluster.Name(m.ID))
		if m.Leaving {
			name += " (leaving)"
		} else if !m.Voter {
			name += " (non-voter)"
		}
		names = append(names, name)
	}
	return plain(strings.Join(names, ", "))
}

// A SlotRange is a run of consecutive slots of one group.
type SlotRange struct {
	First, Last int64
	Group       int64
	Series      int  // the position of the group in the cluster's list of groups
	Incoming    bool // the slots are waiting to move to the group
}

// Len returns the number of slots.
func (r SlotRange) Len() int64 { return r.Last - r.First + 1 }

// Slots returns which groups own the slots, and where slots are moving. It returns nil if the cluster is not sharded.
func (s *Sample) Slots() (list []SlotRange) {
	for i, g := range s.groups() {
		add := func(ranges string, incoming bool) {
			for text := range strings.FieldsFuncSeq(ranges, func(r rune) bool { return r == ',' }) {
				first, last, isRange := strings.Cut(text, "-")
				if !isRange {
					last = first
				}
				list = append(list, SlotRange{number(first), number(last), int64(g.Number), i, incoming})
			}
		}
		add(g.Slots, false)
		add(g.Incoming, true)
	}
	return list
}
