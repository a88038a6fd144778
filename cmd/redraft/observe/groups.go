package observe

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A group is an element of the reply to RAFT GROUPS, with what INFO says about it.
type group struct {
	number                   int64
	slots, incoming          string // such as 0-99,200
	members, voters, leaving []string
	info                     map[string]string
}

// rangesBytes is the greatest length of the text of a set of slots.
const rangesBytes = 64 << 10

// readGroups sets s.groups, if the cluster is spread.
func (c *Conn) readGroups(s *Sample) error {
	if s.info["groups_mode"] == "" {
		return nil
	}
	answers, err := c.pipeline(rangesBytes, command{"RAFT", "GROUPS"})
	if err != nil {
		return err
	}
	s.groupsErr = answers[0].err
	for _, g := range answers[0].list {
		texts := func(name string) (list []string) {
			for _, v := range g.field(name).list {
				list = append(list, Printable(v.text))
			}
			return list
		}
		s.groups = append(s.groups, group{g.field("group").number(), g.field("slots").text, g.field("incoming").text,
			texts("members"), texts("voters"), texts("leaving"), pairs(s.info["group"+g.field("group").text], ",", "=")})
	}
	return nil
}

// Groups returns the groups of a spread cluster, as the node sees them. The table has no title if the cluster is not spread.
func (s *Sample) Groups() Table {
	if s.info["groups_mode"] == "" {
		return Table{}
	}
	t := Table{Title: "Groups", Columns: []Column{{"Group", Figure}, {"Health", Label}, {"Slots", Figure}, {"Incoming", Figure},
		{"Memory", Figure}, {"Leader", Word}, {"This node", Word}, {"Members", Prose}}}
	if n := s.number("moves_pending_slots"); s.groupsErr != nil {
		t.Note = "The groups are not known: " + s.groupsErr.Error()
	} else if n > 0 {
		t.Note = formatCount(n) + " slots are to move."
	}
	for _, g := range s.groups {
		role, members := plain(Printable(g.info["role"])), plain(strings.Join(g.members, " "))
		if role.Text == "none" {
			role = Cell{"no copy", Faint}
		}
		if g.number == 0 {
			members = Cell{"all nodes", Faint}
		}
		count := func(name string) Cell { return plain(formatCount(number(g.info[name]))) }
		t.add(plain(strconv.FormatInt(g.number, 10)), s.groupHealth(g), count("slots"), count("incoming"),
			plain(formatBytes(float64(number(g.info["bytes"])))), plain(Printable(g.info["leader"])), role, members)
	}
	return t
}

func (s *Sample) groupHealth(g group) Cell {
	down := 0
	for _, name := range g.voters {
		if s.isDown(name) {
			down++
		}
	}
	switch leader := Printable(g.info["leader"]); {
	case leader == "" || s.isDown(leader):
		return Cell{"no leader", Bad}
	case down > 0:
		return Cell{fmt.Sprintf("%d of %d down", down, len(g.voters)), Warning}
	case g.number != 0 && (len(g.leaving) > 0 || len(g.voters) != len(g.members)):
		return Cell{"members change", Warning}
	}
	return Cell{"up", Good}
}

// lacksCopies reports whether a data group with slots has a member without a vote. That member has not caught up yet.
func lacksCopies(g group) bool {
	return g.number != 0 && g.slots != "" && slices.ContainsFunc(g.members, func(name string) bool { return !slices.Contains(g.voters, name) })
}

// isDown reports whether the member with a name is down.
func (s *Sample) isDown(name string) bool {
	for _, m := range s.members {
		if m.name() == name {
			return m.down
		}
	}
	return false
}

// leaderless returns the number of groups that have slots and no leader.
func (s *Sample) leaderless() (n int) {
	for _, g := range s.groups {
		if g.slots != "" && s.groupHealth(g).Tone == Bad {
			n++
		}
	}
	return n
}

// A SlotRange is consecutive slots of one group.
type SlotRange struct {
	First, Last int64
	Group       int64
	Series      int  // the index of the group among those of the cluster
	Incoming    bool // the slots are to move to the group
}

// Len returns the number of slots.
func (r SlotRange) Len() int64 { return r.Last - r.First + 1 }

// Slots returns which groups have the slots, and to which they are to move. It returns none if the cluster is not spread.
func (s *Sample) Slots() (list []SlotRange) {
	for i, g := range s.groups {
		add := func(ranges string, incoming bool) {
			for text := range strings.FieldsFuncSeq(ranges, func(r rune) bool { return r == ',' }) {
				first, last, isRange := strings.Cut(text, "-")
				if !isRange {
					last = first
				}
				list = append(list, SlotRange{number(first), number(last), g.number, i, incoming})
			}
		}
		add(g.slots, false)
		add(g.incoming, true)
	}
	return list
}
