package server

import (
	"cmp"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// appliedPerSecond is how many bytes of a large write a slow node applies in a second. The session adds the resulting time to
// request-timeout when it waits for the reply.
const appliedPerSecond = 2 << 20

// needsParts reports whether a write batch must be proposed in parts. Then it has only one write; see writeBatch.full.
func (s *Server) needsParts(r *writeBatch) bool {
	return len(r.buf) > s.node.Settings.MaxItem && s.node.TakesParts(r.entries[0])
}

// proposeInParts is proposeBatch for one write that is too large for an entry (fsm.Split). The parts are replicated state, so
// it does not matter if the leader changes between them. The last item is proposed like any other write.
func (s *session) proposeInParts(r *writeBatch) string {
	s.request++
	id := fmt.Sprintf("%s-%x-%d-%d", s.srv.node.ID, s.srv.node.Incarnation, s.id, s.request)
	parts, last := fsm.Split(id, r.buf, s.srv.node.Settings.MaxItem)
	begun := false
	for part := range parts {
		if text := s.proposePart(r, part); text != "" {
			if begun {
				s.dropParts(id, text)
			}
			return text
		}
		begun = true
	}
	s.extraWait = time.Duration(len(r.buf)/appliedPerSecond) * time.Second
	r.buf, r.ends[0] = last, len(last)
	text := s.proposeBatch(r)
	s.extraWait = 0
	if text != "" {
		s.dropParts(id, text)
	}
	return text
}

// proposePart proposes a part of a write, and returns an error text unless it was added to its upload. A part does no harm if it is
// applied twice, so it is proposed again if the outcome is unknown.
func (s *session) proposePart(r *writeBatch, part []byte) string {
	for t := (retries{}); ; {
		if text := cmp.Or(s.refusesWrite(r.entries[0], r.args[0]), s.recheckACL()); text != "" {
			return text
		}
		answer, o, text := s.tryItems([][]byte{part})
		if o == forward.Uncertain { // the write is not applied without its last item
			o, text = forward.NotApplied, errs.NoLeader
		}
		switch {
		case text == "" && answer[0] == '-':
			return output.FirstLine(answer)
		case !errs.Repeatable(o) || !s.awaitRetry(&t):
			return text
		}
	}
}

// dropParts frees the memory of an upload whose write has failed with an error text. It does not try if the cluster has just failed to
// answer in time. In that case, and if the attempt fails, the machine drops the upload a minute later.
func (s *session) dropParts(id, text string) {
	if text != errs.NoLeader && text != errs.MovingOn && text != errs.Uncertain {
		_, _, _ = s.tryItems([][]byte{fsm.DropParts(id)})
	}
}
