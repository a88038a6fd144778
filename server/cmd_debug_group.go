package server

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// debugGroup describes this node's copy of a group by the group's own state, not by the cluster map.
func debugGroup(s *session, args [][]byte, out reply.Sink) {
	number, err := strconv.Atoi(string(args[2]))
	withDigests := len(args) > 3
	switch {
	case err != nil:
		out.Error(errs.NotInteger)
		return
	case withDigests && !strings.EqualFold(string(args[3]), "digests"):
		out.Error(errs.Syntax)
		return
	}
	g, text := s.awaitCopy(number)
	if text != "" {
		out.Error(text)
		return
	}
	var voters []string
	for _, m := range s.srv.node.Cluster().Members(number) {
		if m.Voter {
			voters = append(voters, m.ID)
		}
	}
	o := g.Machine.Ownership()
	out.Map(6)
	s.srv.writeNodesField(out, "voters", voters)
	writeTextField(out, "owned", o.Owned.String())
	writeTextField(out, "stage", o.Stage.String())
	writeTextField(out, "arriving", o.Arriving().String())
	writeTextField(out, "leftover", o.Leftover.String())
	out.Text("digests")
	if withDigests {
		writeSlotDigests(out, g.Machine)
	} else {
		out.Map(0)
	}
}

// awaitCopy returns this node's copy of a group when a read of it is linearizable, or an error text.
func (s *session) awaitCopy(number int) (g *groups.Copy, text string) {
	if text := s.awaitCluster(); text != "" {
		return nil, text
	}
	if g = s.srv.groups.Hosted(number); g == nil {
		return nil, "ERR " + groups.ErrNoCopy.Error()
	}
	defer s.client.Deadline.End()
	return g, errs.ReadError(s.srv.node.Cluster().WaitLinearizable(s.client.Begin(), number, false))
}

// writeSlotDigests writes the digest of each slot that has keys, whether the machine owns it or not. Entries may be applied
// between two slots.
func writeSlotDigests(out reply.Sink, m *fsm.Machine) {
	var fields []string
	empty := m.DigestSlots(slots.Set{})
	for slot := range slots.Count {
		if digest := m.DigestSlots(slots.Range(slot, slot)); digest != empty {
			fields = append(fields, strconv.Itoa(slot), digest)
		}
	}
	out.Map(len(fields) / 2)
	for _, field := range fields {
		out.Text(field)
	}
}
