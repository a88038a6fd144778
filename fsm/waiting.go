package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// The arguments of Unblock, which say how the command is answered.
const (
	UnblockTimeout = waiting.UnblockTimeout // the same as after its timeout
	UnblockError   = waiting.UnblockError   // the error of CLIENT UNBLOCK … ERROR
	UnblockRefusal = waiting.UnblockRefusal // a refusal (SlotRefuser)
)

// Blocking returns the item of a command that may wait.
func Blocking(o logitem.Origin, db int, args [][]byte) []byte { return waiting.Blocking(o, db, args) }

// Unblock returns the item that ends the waiting of an origin's command.
func Unblock(o logitem.Origin, how string) []byte { return waiting.Unblock(o, how) }

// DropWaiting returns the item that ends the waiting of all commands of a node's clients.
func DropWaiting(node string, except uint64) []byte { return waiting.DropWaiting(node, except) }

// NodeAway returns the item that says that a node does not answer.
func NodeAway(node string) []byte { return waiting.NodeAway(node) }

// NodeReturned returns the item with which a node says that it is there, in this incarnation.
func NodeReturned(node string, incarnation uint64) []byte {
	return waiting.NodeReturned(node, incarnation)
}

// NeedsReturn reports whether NodeReturned is needed for this incarnation of a node: commands of its clients are not served, or commands of
// an earlier incarnation still wait.
func (m *Machine) NeedsReturn(node string, incarnation uint64) bool {
	return waiting.NeedsReturn(m.core(), node, incarnation)
}

// Served returns the nodes that have waiting commands and are not marked as away.
func (m *Machine) Served() []string { return waiting.Served(m.core()) }

// Waits reports whether there are commands that DropWaiting would end.
func (m *Machine) Waits(node string, except uint64) bool {
	return waiting.Waits(m.core(), node, except)
}

// Deadlines returns how many commands of a node's clients wait with a timeout.
func (m *Machine) Deadlines(node string) int { return waiting.Deadlines(m.core(), node) }

// A Waiter is a client of this node that waits for the answer to a blocking command.
type Waiter = waiting.Waiter

// Await registers a waiter.
func (m *Machine) Await(w *Waiter) { waiting.Of(m.core()).Await(w) }

// Sent tells the machine that the waiter's command is part of the entry at index, which this node may not have applied yet.
func (m *Machine) Sent(w *Waiter, index uint64) { waiting.Of(m.core()).Sent(w, index) }

// Leave removes a waiter, and reports whether the answer has been written.
func (m *Machine) Leave(w *Waiter) (answered bool) { return waiting.Of(m.core()).Leave(w) }

// OnAway sets the function that is called when the commands of this node's clients are no longer served.
func (m *Machine) OnAway(f func()) { waiting.Of(m.core()).OnAway(f) }

// OnUnawaited sets the function that is called when a command begins to wait and has no Waiter on this node: its client is at another node,
// or has left.
func (m *Machine) OnUnawaited(f func(logitem.Origin)) { waiting.Of(m.core()).OnUnawaited(f) }

// A Tail is a client of this node that waits for new entries of streams with XREAD BLOCK.
type Tail = waiting.Tail

// Follow runs a command as Read does.
func (m *Machine) Follow(t *Tail, elapsed int64, seed uint64) (timeout int64, waits bool) {
	return waiting.Of(m.core()).Follow(t, elapsed, seed)
}

// Unfollow ends the waiting of a client, and reports whether the answer has been written.
func (m *Machine) Unfollow(t *Tail) (answered bool) { return waiting.Of(m.core()).Unfollow(t) }

// RefuseTails answers all Tails as if their slots had been given away.
func (m *Machine) RefuseTails() { waiting.Of(m.core()).RefuseTails() }
