package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/watch"
)

// This file has what a node needs for transactions that span groups, from LevelProduction on.
// docs/internals/decisions/cross-group-transactions.md describes the protocol.

type (
	// A TransactionID identifies a transaction in all its groups.
	TransactionID = crossgroup.ID
	// A PartHead says how the commands that a transaction has in one group relate to those in the others.
	PartHead = crossgroup.Head
	// A PartStep describes a command that has keys in several groups.
	PartStep = crossgroup.Step
	// A PartOrder is what a part needs to know if its transaction may publish in several groups.
	PartOrder = crossgroup.Order
	// A PartWaiter is a client of this node that waits for a part of a transaction to run.
	PartWaiter = crossgroup.Waiter
	// A PartOutcome says what has become of a part.
	PartOutcome = crossgroup.Outcome
	// PartNews says what an entry has done that the group's leader must act on.
	PartNews = crossgroup.News
	// PartStatus has the figures of a group's pending transactions.
	PartStatus = crossgroup.Status
	// A Backlog says which messages a group has for another one.
	Backlog = agreement.Backlog
)

// The kinds of a PartStep.
const (
	StepSplit    = crossgroup.Split    // each group runs the command with only its own keys
	StepClaimed  = crossgroup.Claimed  // like StepSplit, but one group's keys may decide the reply
	StepBorrowed = crossgroup.Borrowed // one group runs the whole command, on copies of the keys
)

// The values of a PartOutcome, apart from the zero value, which means that the outcome is unknown.
const (
	PartRan     = crossgroup.Ran     // the waiter has all its replies
	PartFailed  = crossgroup.Failed  // the transaction has no effect, because a watched key has changed or its token has been used
	PartAborted = crossgroup.Aborted // the transaction has no effect, and may be tried again
)

const (
	// ReplyElsewhere is the status with which a group answers a command whose reply comes from another group.
	ReplyElsewhere = crossgroup.Elsewhere
	// ReplyAborted begins the error with which each command of a transaction is answered if a limit has stopped it in some group.
	ReplyAborted = transactions.ErrAborted
	// ReplyInParts is the status that begins the reply that a token keeps for a transaction that has spanned groups. PartHead.Once.Layout
	// follows, and then an array with the replies of each part.
	ReplyInParts = crossgroup.KeptParts
	// ReplySlotsArrived is the error with which a part that has PartHead.Slots answers a read that must be sent again.
	ReplySlotsArrived = crossgroup.SlotsArrived
)

// IsCheap reports whether a command that runs in one group, or is split, can be in a transaction without PartHead.Rehearsed.
func IsCheap(spec *command.Spec) bool { return crossgroup.IsCheap(spec) }

// ReadPartHead reads what PartHead.Append has written.
func ReadPartHead(b []byte) (PartHead, error) { return crossgroup.ReadHead(b) }

// DraftPart returns the item that proposes a group's part of a transaction. head is the result of PartHead.Append, and watched that of
// Machine.Vouch. author may be nil. The item answers OK if the part is accepted, and the replies to the commands then go to its PartWaiter.
// Any other answer means that the part has no effect. It must be proposed at most once.
//
// The commands of a bundle, and of a part without other participants, may be any items for which Machine.MayQueue returns true.
func DraftPart(author *logitem.Origin, head, watched []byte, commands []logitem.Draft) logitem.Draft {
	return crossgroup.DraftPart(author, head, watched, commands)
}

// MayQueue reports whether an item can wait for held keys, as a command of a part without other participants.
func (m *Machine) MayQueue(item []byte) bool {
	spec, _, _, err := m.core().ReadItem(item, nil)
	return err == nil && crossgroup.MayWait(spec)
}

// ClosePart returns the item that tells a participant that the group absent will never have its part of a transaction.
func ClosePart(id TransactionID, absent int) []byte { return crossgroup.Closing(id, absent) }

// CancelPop returns the item that keeps a transaction with PartHead.Pops from popping anything, unless its part has begun to run.
func CancelPop(id TransactionID) []byte { return crossgroup.Cancel(id) }

// ReadmitBundles returns the item that a group's leader must propose after PartNews.Overdrawn, and admit like a write.
func ReadmitBundles() []byte { return crossgroup.Readmit() }

// AwaitPart registers a waiter. It must be called before the part is proposed, and the caller must call LeavePart afterwards.
func (m *Machine) AwaitPart(w *PartWaiter) { crossgroup.Of(m.core()).Await(w) }

// PartAccepted tells the machine that the waiter's part is in the entry at index, which this node may not have applied yet.
func (m *Machine) PartAccepted(w *PartWaiter, index uint64) {
	crossgroup.Of(m.core()).Accepted(w, index)
}

// CommandsLeft returns how many commands have yet to run in the waiter's part, and in the pending parts before it. It returns 0 if the part
// is not pending.
func (m *Machine) CommandsLeft(w *PartWaiter) int { return crossgroup.Of(m.core()).CommandsLeft(w) }

// LeavePart removes a waiter, and returns what is known about its part.
func (m *Machine) LeavePart(w *PartWaiter) PartOutcome { return crossgroup.Of(m.core()).Leave(w) }

// OnPartNews sets the function that is called, under the machine's lock, after each entry that has news.
func (m *Machine) OnPartNews(notify func(PartNews)) { crossgroup.Of(m.core()).OnNews(notify) }

// PartStatus returns the figures of the group's pending transactions.
func (m *Machine) PartStatus() PartStatus { return crossgroup.Of(m.core()).Status() }

// Backlogs returns the groups for which this one has messages.
func (m *Machine) Backlogs() []Backlog { return crossgroup.Of(m.core()).Backlogs() }

// Delivery returns the item that delivers messages to another group, beginning with the number from, and the number of the next message.
// The item answers with a status for TrimBacklog. If overlaps is set, the receiver skips the messages that it has already. Set it only after a
// delivery with overlaps=false has succeeded.
func (m *Machine) Delivery(to int, from uint64, overlaps bool) (item []byte, next uint64) {
	return crossgroup.Of(m.core()).Delivery(to, from, overlaps)
}

// TrimBacklog returns the item that drops the messages below the number end, which another group has received. answer is that group's answer
// to their Delivery.
func TrimBacklog(answer string, end uint64) ([]byte, error) {
	receiver, err := crossgroup.ParsePosition(answer)
	return crossgroup.Trim(receiver, end), err
}

// ForgetGroup returns the item that ends all waiting for a group that will never apply anything again. abandoned says that the group may have
// run transactions that it has not told the others about.
func ForgetGroup(group int, abandoned bool) []byte { return crossgroup.Forget(group, abandoned) }

// AbandonGroup is like ForgetGroup for an abandoned group, but keeps what its salvage needs until ForgetGroup follows. It needs LevelDefaults.
func AbandonGroup(group int) []byte { return crossgroup.Abandon(group) }

// Testify returns the item with which a group tells what has become of its transactions with an abandoned group. It answers with a string
// for Machine.Conclude. It answers with an error until an earlier entry has had AbandonGroup, and those transactions have ended.
func Testify(abandoned int) []byte { return crossgroup.Testify(abandoned) }

// Conclude runs the pending parts in the copy of an abandoned group that the other groups have run, and drops the rest. The machine must
// belong to no node. testimonies has the answers to Testify, by group. dropped is how many of the dropped parts may have run elsewhere after
// all. behind lists the groups of which the copy has missed messages, so that it may lack whole parts.
func (m *Machine) Conclude(testimonies map[int][]byte) (dropped int, behind []int, err error) {
	d, err := crossgroup.Of(m.core()).Conclude(testimonies)
	return d.Dropped, d.Behind, err
}

// Comparison returns the item that lets another group check whether this one has lost a state on which it depends. The leader must propose
// it to all other groups after PartNews.Resumed.
func (m *Machine) Comparison() []byte { return crossgroup.Of(m.core()).Comparison() }

// VisibleTransactions returns the pending transactions that write, and may have run in other groups already.
func (m *Machine) VisibleTransactions() []TransactionID { return crossgroup.Of(m.core()).Visible() }

// QueriedAt returns the index of the last entry that may have changed what a query finds, and the term of the last entry of any kind. While
// a query might find half of a transaction, the index is later than any entry's. It takes no lock.
func (m *Machine) QueriedAt() (index, term uint64) { return crossgroup.Of(m.core()).QueriedAt() }

// AnyPending reports whether one of some transactions is still pending, and returns the index of the last entry.
func (m *Machine) AnyPending(ids []TransactionID) (pending bool, index uint64) {
	return crossgroup.Of(m.core()).AnyPending(ids)
}

// KeysUnchanged reports whether keys of database 0 are known to have neither changed since the entry at since, nor expired. It also returns
// the index of the last entry, up to which the answer holds.
func (m *Machine) KeysUnchanged(keys [][]byte, since uint64) (unchanged bool, index uint64) {
	return crossgroup.Of(m.core()).Unchanged(keys, since)
}

// ConsistentSince is like Consistent, but also refuses the calls unless their keys are unchanged since the entry at index.
func (m *Machine) ConsistentSince(w *watch.Watcher, index, seed uint64, calls []Call) bool {
	return transactions.Of(m.core()).ConsistentSince(w, index, seed, calls)
}
