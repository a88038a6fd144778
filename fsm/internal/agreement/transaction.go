package agreement

import (
	"cmp"
	"slices"
)

// An ID identifies a transaction in all groups.
type ID struct {
	// Serial increases with each transaction of the coordinator, and is not 0. It is also the timestamp that the coordinator suggests, so it
	// should follow the time of day.
	Serial uint64
	// Coordinator distinguishes the nodes, and the runs of their processes.
	Coordinator uint64
}

// Compare orders IDs by their serial numbers, and then by their coordinators.
func (id ID) Compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Serial, other.Serial), cmp.Compare(id.Coordinator, other.Coordinator))
}

// A Part is what a group must know about its share of a transaction in order to find its position. It never changes.
type Part struct {
	ID     ID
	Groups []int // all participants, in ascending order
	// Grace is how much longer than Patience a group waits for its part, in ms. Large parts take a while to reach the log.
	Grace int64
	Holds []Hold // ordered by slot
}

// A Transaction is what one group knows about a transaction. It belongs to a Queue.
type Transaction struct {
	Part // only ID and Grace are set until the part has been proposed

	since     int64 // the group's clock when the part was proposed
	due       int64 // when to repeat the reports; until the part is proposed, when to close the transaction
	timestamp uint64
	peers     []peer // the other participants; until the part is proposed, the groups that have sent messages

	proposed bool
	final    bool
	placed   bool
	stable   bool
	failed   bool // Host.Check has returned false

	sharesSlot bool // one of its slots has had another holder. This field only saves work, and is not saved

	// These fields are set only in the entry in which the transaction leaves the queue.
	ended   bool
	overdue bool // it has no peers, and has waited too long
	starved bool // the Host needs data that will never come
}

// A peer is another participant of a transaction.
type peer struct {
	group  int
	heard  report // its most advanced report; the zero value if there is none
	told   told
	closed bool // it will send nothing more
	lost   bool // it has closed because it lost its state, so it may have told others more than it has told this group

	sent, received uint64   // pieces of data
	inbox          [][]byte // complete data that the Host has not taken
	partial        []byte   // the pieces of the next data
}

// A report is what one participant tells another about the position of a transaction.
type report struct {
	timestamp uint64
	placed    bool
	failed    bool // with placed: the sender's check has failed
	after     []ID // with placed: the predecessors that were not stable yet. The receiver has a part of each
}

// told says what a group has reported to a peer.
type told uint8

const (
	toldNothing told = iota
	toldTimestamp
	toldPlacement
)

// Failed reports whether the check of any participant has failed. The Host must then finish the transaction without any effect. The
// result is the same in all groups once the transaction is stable.
func (t *Transaction) Failed() bool {
	return t.failed || slices.ContainsFunc(t.peers, func(p peer) bool { return p.heard.failed })
}

// IsPlaced reports whether the transaction has its position in this group. Host.Check has then been called.
func (t *Transaction) IsPlaced() bool { return t.placed }

// LacksReportOf reports whether a group is another participant, and has not reported anything about the transaction.
func (t *Transaction) LacksReportOf(group int) bool {
	p := t.peer(group)
	return p != nil && p.heard.timestamp == 0
}

// Since returns when the part was proposed.
func (t *Transaction) Since() int64 { return t.since }

// IsStuck reports whether the transaction has been pending for longer than any group would take.
func (t *Transaction) IsStuck(now int64) bool { return t.since+Patience <= now }

// Awaited returns the other participants that the transaction may be waiting for.
func (t *Transaction) Awaited() (groups []int) {
	for i := range t.peers {
		p := &t.peers[i]
		switch {
		case !t.final && p.heard.timestamp == 0,
			t.final && (!p.heard.placed || p.heard.timestamp < t.timestamp),
			t.stable && len(p.inbox) == 0:
			groups = append(groups, p.group)
		}
	}
	return groups
}

// HasAll reports whether Take would return data from each of some participants. If not, the Host should wait: it is called again when data
// arrives.
func (t *Transaction) HasAll(groups []int) bool {
	all := true
	for _, group := range groups {
		has := t.Has(group, 1)
		all = all && has
	}
	return all
}

// Has is like HasAll, but for n pieces of data from one participant.
func (t *Transaction) Has(group, n int) bool {
	p := t.peer(group)
	t.starved = t.starved || (len(p.inbox) < n && p.closed)
	return len(p.inbox) >= n
}

// IsStarved reports whether HasAll or Has has asked for data that will never come. If the Host goes on waiting, the transaction is Broken.
func (t *Transaction) IsStarved() bool { return t.starved }

// Inbox returns the data that Take would return from a participant, oldest first. The caller must not change it.
func (t *Transaction) Inbox(group int) [][]byte { return t.peer(group).inbox }

// Take returns the oldest data from a participant that it has not returned yet; see Queue.Send. HasAll must have returned true.
func (t *Transaction) Take(group int) []byte {
	p := t.peer(group)
	data := p.inbox[0]
	p.inbox[0] = nil
	p.inbox = p.inbox[1:]
	return data
}

// peer returns the peer for a group, or nil.
func (t *Transaction) peer(group int) *peer {
	for i := range t.peers {
		if t.peers[i].group == group {
			return &t.peers[i]
		}
	}
	return nil
}

// compare orders transactions as they run.
func (t *Transaction) compare(other *Transaction) int {
	if t.timestamp != other.timestamp {
		return cmp.Compare(t.timestamp, other.timestamp)
	}
	return t.ID.Compare(other.ID)
}

// highestTimestamp returns the highest timestamp of all participants, or 0 if one of them has not reported yet.
func (t *Transaction) highestTimestamp() uint64 {
	highest := t.timestamp
	for i := range t.peers {
		heard := t.peers[i].heard.timestamp
		if heard == 0 {
			return 0
		}
		highest = max(highest, heard)
	}
	return highest
}

// hopeless reports whether the transaction is overdue, or a peer has closed it without a placement that can still count. If so, it returns
// how the transaction ends.
//
// A peer that closes after it has reported has either lost its state, or aborted the transaction because a third group never proposed it. To
// tell these apart, the transaction waits until every peer has reported or closed.
func (t *Transaction) hopeless() (how Ending, hopeless bool) {
	if t.overdue {
		return Aborted, true
	}
	undecided := false
	for i := range t.peers {
		p := &t.peers[i]
		switch {
		case !p.closed:
			undecided = undecided || p.heard.timestamp == 0
		case p.heard.timestamp == 0 && !p.lost:
			return Aborted, true
		case !p.heard.placed || p.heard.timestamp < t.timestamp:
			hopeless = true
		}
	}
	return Broken, hopeless && !undecided
}

// hear merges a report from the peer. A report may be a repetition of an old one.
func (p *peer) hear(r report) {
	newer := r.timestamp > p.heard.timestamp
	placesIt := r.timestamp == p.heard.timestamp && r.placed && !p.heard.placed
	if newer || placesIt {
		p.heard = r
	}
}

// addPiece adds a piece of data from the peer, unless it is a repetition.
func (p *peer) addPiece(m *message) {
	switch {
	case m.pieces < p.received:
		return
	case m.pieces > p.received:
		p.lose()
		return
	}
	p.received++
	p.partial = append(p.partial, m.data...)
	if !m.more {
		p.inbox = append(p.inbox, p.partial)
		p.partial = nil
	}
}

// lose records that the peer, or a message from it, has been lost.
func (p *peer) lose() {
	p.closed = true
	p.lost = true
}
