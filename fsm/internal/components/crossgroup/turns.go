package crossgroup

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A loan takes memory in the lender's outbox, in the borrower's log and in its inbox, until the borrower has run the command. So large loans
// take turns:
//
//  1. The lender of a large loan waits for the borrower's answer, even if the command only reads. So it knows which loans are in use.
//  2. It lends nothing to a group while earlier transactions have lentBytes in use there.
//
// Only earlier transactions count. A later one may be waiting for this one in the borrower, so both would wait forever. And only the loans to
// the same group count, so that a group without a majority does not hold up the others.

const (
	largeLoanBytes = 64 << 10
	lentBytes      = 1 << 20
)

// noteIfLarge must be called before a loan is sent. It applies the first rule.
func (r *runner) noteIfLarge(l *loan) {
	size := int64(0)
	for _, item := range l.items {
		size += int64(len(item))
	}
	if size >= largeLoanBytes && r.machine.State().Level >= call.LevelDefaults {
		l.returned = true
		r.part.claim = appendNumbers(nil, size)
	}
}

// awaitsTurnToLend reports whether the next command must wait because of the second rule. It is tried again when a transaction has advanced.
func (r *runner) awaitsTurnToLend() bool {
	s := r.part.head.step(r.part.next)
	if s == nil || s.Kind != Borrowed || r.borrows(s) || r.part.waiting {
		return false
	}
	section := r.section()
	inUse := int64(0)
	for t := range section.queue.Pending() {
		if t == r.transaction || inUse >= lentBytes {
			break
		}
		if p := section.parts[t.ID]; p != nil { // it is nil if the transaction has ended in this entry
			inUse += p.lentTo(s.Groups[0])
		}
	}
	return inUse >= lentBytes
}

// lentTo returns the size of the large loan that a group is using for the part's next command, or 0.
func (p *part) lentTo(group int) int64 {
	if len(p.claim) == 0 {
		return 0
	}
	if s := p.head.step(p.next); s == nil || s.Kind != Borrowed || s.Groups[0] != group {
		return 0
	}
	r := wire.NewReader(p.claim)
	return readInt(&r)
}
