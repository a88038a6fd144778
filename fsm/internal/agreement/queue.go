package agreement

import (
	"iter"
	"maps"
	"slices"
)

// Patience is how long a group waits for a missing part, and how long a transaction may be pending before it counts as stuck, in ms.
const Patience = 2000

// maxCoordinators is how many coordinators a group remembers closed transactions for.
const maxCoordinators = 1024

// A Queue is the replicated state of the protocol in one group. Its methods are deterministic. Their argument now is the group's clock, in ms.
type Queue struct {
	pending  []*Transaction      // those with a part, in the order in which they run
	known    map[ID]*Transaction // the pending ones, and those that other groups have mentioned
	closed   []ID                // for each coordinator, the highest serial number that this group has closed; the most recent one last
	outboxes []*outbox           // ordered by group

	// These fields are derived, or only save work.
	holders holders
	changed bool  // Advance may have something to do
	posted  bool  // see TakePosted
	due     int64 // no transaction is due earlier
}

// NewQueue returns an empty queue.
func NewQueue() *Queue {
	return &Queue{known: map[ID]*Transaction{}, holders: holders{lines: map[uint16][]holder{}}}
}

// Len returns the number of pending transactions.
func (q *Queue) Len() int { return len(q.pending) }

// Pending yields the pending transactions in order. The queue must not change meanwhile.
func (q *Queue) Pending() iter.Seq[*Transaction] { return slices.Values(q.pending) }

// Find returns a pending transaction, or nil.
func (q *Queue) Find(id ID) *Transaction {
	if t := q.known[id]; t != nil && t.proposed {
		return t
	}
	return nil
}

// Oldest returns the pending transaction that was proposed first, or nil if there is none.
func (q *Queue) Oldest() (oldest *Transaction) {
	for _, t := range q.pending {
		if oldest == nil || t.since < oldest.since {
			oldest = t
		}
	}
	return oldest
}

// Propose adds the part of the group own, and reports whether it is accepted. A part is rejected if its transaction has been closed, or
// would have to wait for a stuck transaction or an unresponsive group. A rejected part leaves no trace.
func (q *Queue) Propose(part Part, own int, now int64) (accepted bool) {
	t := q.known[part.ID]
	if q.rejects(&part, t, now) {
		return false
	}
	mentioned := t
	t = &Transaction{Part: part, since: now, timestamp: part.ID.Serial, proposed: true}
	for _, group := range part.Groups {
		switch {
		case group == own:
		case mentioned != nil && mentioned.peer(group) != nil:
			t.peers = append(t.peers, *mentioned.peer(group))
		default:
			t.peers = append(t.peers, peer{group: group})
		}
	}
	var room [2]uint16
	for i := range part.Holds {
		for _, slot := range q.holders.rivalSlots(&part.Holds[i], &room) {
			if line := q.holders.lines[slot]; len(line) > 0 {
				t.timestamp = max(t.timestamp, line[len(line)-1].by.timestamp+1)
			}
		}
	}
	q.known[t.ID] = t
	q.setDue(t, now+Patience)
	q.insert(t)
	q.finalize(t)
	return true
}

// rejects is the check of Propose. mentioned is what the group knows about the transaction, or nil.
func (q *Queue) rejects(part *Part, mentioned *Transaction, now int64) bool {
	if mentioned == nil && q.hasClosed(part.ID) {
		return true
	}
	if mentioned != nil && (mentioned.proposed || slices.ContainsFunc(mentioned.peers, func(p peer) bool { return p.closed })) {
		return true
	}
	for _, group := range part.Groups {
		if o := q.findOutbox(group); o != nil && len(o.messages) > 0 && o.since+Patience <= now {
			return true
		}
	}
	var room [2]uint16
	for i := range part.Holds {
		own := &part.Holds[i]
		for _, slot := range q.holders.rivalSlots(own, &room) {
			for _, other := range q.holders.lines[slot] {
				if other.by.IsStuck(now) && other.overlaps(own) {
					return true
				}
			}
		}
	}
	return false
}

func (q *Queue) insert(t *Transaction) {
	at, _ := slices.BinarySearchFunc(q.pending, t, (*Transaction).compare)
	q.pending = slices.Insert(q.pending, at, t)
	q.holders.add(t)
	q.changed = true
}

func (q *Queue) remove(t *Transaction) {
	at, _ := slices.BinarySearchFunc(q.pending, t, (*Transaction).compare)
	q.pending = slices.Delete(q.pending, at, at+1)
	q.holders.remove(t)
	q.changed = true
}

// finalize gives t its final timestamp, once all participants have reported.
func (q *Queue) finalize(t *Transaction) {
	highest := t.highestTimestamp()
	if t.final || highest == 0 {
		return
	}
	t.final = true
	if highest == t.timestamp {
		return
	}
	// No transaction after t is placed, because t was not final. So moving t disturbs no placement but its own.
	q.remove(t)
	t.timestamp = highest
	t.placed = false
	t.failed = false
	for i := range t.peers {
		t.peers[i].told = min(t.peers[i].told, toldTimestamp)
	}
	q.insert(t)
}

// Receive handles messages from another group, which CheckMessages has accepted.
func (q *Queue) Receive(from int, messages []byte, now int64) {
	for m := range readMessages(messages) {
		t := q.known[m.id]
		if t == nil {
			t = q.mention(from, m, now)
		}
		if t != nil {
			q.deliver(t, from, m)
		}
	}
}

// mention handles the first message about a transaction that the group does not know: its part is late, or the group has finished or dropped
// it. It returns the transaction, or nil if the message needs no further attention.
func (q *Queue) mention(from int, m *message, now int64) *Transaction {
	if m.kind == kindData {
		return nil // only a group that has placed the transaction gets data, so this is a repetition
	}
	if q.hasClosed(m.id) {
		if m.kind == kindReport {
			q.post(from, &message{kind: kindClosed, id: m.id}, now)
		}
		return nil
	}
	t := &Transaction{ID: m.id, Grace: m.grace}
	q.known[t.ID] = t
	q.setDue(t, now+Patience+m.grace)
	return t
}

func (q *Queue) deliver(t *Transaction, from int, m *message) {
	if !t.proposed && t.peer(from) == nil {
		t.peers = append(t.peers, peer{group: from})
	}
	p := t.peer(from)
	if p == nil || p.closed {
		return
	}
	switch m.kind {
	case kindReport:
		p.hear(m.report)
		if m.pieces > p.received {
			p.lose()
		}
	case kindData:
		p.addPiece(m)
	case kindClosed:
		p.closed = true
	}
	if t.proposed {
		q.changed = true
		q.finalize(t)
	}
}

// Forget closes all transactions on behalf of a group that no longer exists, and drops the messages for it. lost says that the group did
// not deliver all of its own messages first.
func (q *Queue) Forget(group int, lost bool) {
	for _, t := range q.sorted() {
		if p := t.peer(group); p != nil && !p.closed {
			p.closed = true
			p.lost = lost
		}
	}
	q.outboxes = slices.DeleteFunc(q.outboxes, func(o *outbox) bool { return o.group == group })
	q.changed = true
}

// Withdraw aborts a pending transaction at the next call of Advance. The Host must not have begun to run it. The peers are not told, so the
// caller must withdraw it from their queues too.
func (q *Queue) Withdraw(t *Transaction) {
	t.overdue = true
	q.changed = true
}

func (q *Queue) setDue(t *Transaction, at int64) {
	t.due = at
	if len(q.known) == 1 || at < q.due {
		q.due = at
	}
}

// Due returns a time before which Expire has nothing to do, or 0 if it need not be called.
func (q *Queue) Due() int64 {
	if len(q.known) == 0 {
		return 0
	}
	return q.due
}

// Expire closes the transactions whose parts are overdue. It also tells the next call of Advance which ones are stuck. Advance repeats their
// reports, so that a peer that has forgotten them closes them. If they have no peers and still wait for a predecessor, it aborts them.
func (q *Queue) Expire(now int64) {
	if now < q.due {
		return
	}
	q.due = now + Patience
	for _, t := range q.sorted() {
		switch {
		case now < t.due:
			q.due = min(q.due, t.due)
		case t.proposed:
			q.remind(t)
			t.due = now + Patience
		default:
			q.close(t, now)
		}
	}
}

// sorted returns all known transactions in the order of their IDs.
func (q *Queue) sorted() []*Transaction {
	return slices.SortedFunc(maps.Values(q.known), func(a, b *Transaction) int { return a.ID.Compare(b.ID) })
}

func (q *Queue) remind(t *Transaction) {
	q.changed = true
	t.overdue = len(t.peers) == 0 && !q.holders.isFirst(t)
	for i := range t.peers {
		p := &t.peers[i]
		o := q.findOutbox(p.group)
		if responds := o == nil || len(o.messages) == 0 || o.since > t.due-Patience; responds {
			p.told = toldNothing
		}
	}
}

// close gives up waiting for the part of t.
func (q *Queue) close(t *Transaction, now int64) {
	for i := range t.peers {
		if p := &t.peers[i]; !p.closed {
			q.post(p.group, &message{kind: kindClosed, id: t.ID}, now)
		}
	}
	delete(q.known, t.ID)

	highest := t.ID
	if i := slices.IndexFunc(q.closed, func(id ID) bool { return id.Coordinator == highest.Coordinator }); i >= 0 {
		highest.Serial = max(highest.Serial, q.closed[i].Serial)
		q.closed = slices.Delete(q.closed, i, i+1)
	} else if len(q.closed) == maxCoordinators {
		q.closed = slices.Delete(q.closed, 0, 1)
	}
	q.closed = append(q.closed, highest)
}

// hasClosed reports whether the group has closed the transaction, or a later one of the same coordinator. For a transaction that the group
// does not know, the two cases are treated alike.
func (q *Queue) hasClosed(id ID) bool {
	for _, closed := range slices.Backward(q.closed) {
		if closed.Coordinator == id.Coordinator {
			return id.Serial <= closed.Serial
		}
	}
	return false
}
