package crossgroup

import (
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
)

// A lender must store whatever changes it gets, because the borrower has applied its own by then. So the borrower checks that they fit:
//
//  1. A loan says how much room its group has, and how large the values are that the command may replace.
//  2. That room may be out of date, because the changes of other transactions may have been on their way. So each part counts what this
//     group has promised: whatever was in the outboxes when it was proposed, and what other parts have added to lenders since.
//  3. If the command adds more to a lender than remains, it fails as a whole.
//
// A promise counts twice if the loan was made after it was kept. So concurrent commands may fail once they need half of the room.
// Small additions are left to the leaders, which admit them like any other write.

// runsBorrowed reports whether a group is the borrower of one of the part's commands.
func (p *parsed) runsBorrowed(group int) bool {
	return slices.ContainsFunc(p.head.Steps, func(s Step) bool { return s.Kind == Borrowed && s.Groups[0] == group })
}

// promiseRoom is step 3. It returns an error text if the result for a loan does not fit.
func (r *runner) promiseRoom(loans []loan, results []result) (problem string) {
	if r.machine.State().Level < call.LevelDefaults || r.hasSentBefore() {
		return ""
	}
	total := int64(0)
	for i := 1; i < len(loans); i++ {
		added, room := results[i].size-loans[i].replaced, loans[i].room-r.part.promised
		if added < largeLoanBytes {
			continue
		}
		if added > room {
			return fmt.Sprintf("%s Reason: the command would add %d bytes to another group, whose nodes have room for %d", headroom.ErrOOM,
				added, max(0, room))
		}
		total += added
	}
	if total == 0 {
		return ""
	}
	s := r.section()
	for t := range s.queue.Pending() {
		if p := s.parts[t.ID]; p != nil && t != r.transaction && p.runsBorrowed(r.machine.Group()) {
			p.promised += total
		}
	}
	return ""
}
