package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/consumers"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// The modes of Unblock, which say what reply the waiting command gets.
const (
	UnblockTimeout = waiting.UnblockTimeout // the same reply as after a timeout
	UnblockError   = waiting.UnblockError   // the error of CLIENT UNBLOCK … ERROR
	UnblockRefusal = waiting.UnblockRefusal // a refusal (SlotRefuser)
)

// Blocking returns the item of a command that may wait, such as BLPOP. The origin o identifies the command on all nodes, and the reply goes
// to the Waiter that is registered for o.
func Blocking(o logitem.Origin, db int, args [][]byte) []byte { return waiting.Blocking(o, db, args) }

// BlockingItem is like Blocking, but takes the command's item.
func BlockingItem(o logitem.Origin, item []byte) []byte { return waiting.BlockingItem(o, item) }

// BlockingItemFor is like BlockingItem, but the command gets nothing once the user has lost the right to run it. It needs LevelDefaults.
func BlockingItemFor(user string, o logitem.Origin, item []byte) []byte {
	return waiting.BlockingItemFor(user, o, item)
}

// Unblock returns the item that ends the wait of the command that o identifies. mode is UnblockTimeout, UnblockError or UnblockRefusal.
func Unblock(o logitem.Origin, mode string) []byte { return waiting.Unblock(o, mode) }

// DropWaiting returns the item that ends the waits of all clients of a node. If keepIncarnation is not 0, the clients of that incarnation
// of the node keep waiting. A node gets a new incarnation each time it starts.
func DropWaiting(node string, keepIncarnation uint64) []byte {
	return waiting.DropWaiting(node, keepIncarnation)
}

// NodeAway returns the item that marks a node as unresponsive. Its clients' blocked commands are not served until NodeReturned.
func NodeAway(node string) []byte { return waiting.NodeAway(node) }

// NodeReturned returns the item with which a node announces that it is running, in this incarnation.
func NodeReturned(node string, incarnation uint64) []byte {
	return waiting.NodeReturned(node, incarnation)
}

// NeedsReturn reports whether this incarnation of a node must propose NodeReturned: either its clients' commands are not being served, or
// commands of an earlier incarnation are still waiting.
func (m *Machine) NeedsReturn(node string, incarnation uint64) bool {
	return waiting.NeedsReturn(m.core(), node, incarnation)
}

// Served returns the nodes that have waiting commands and are not marked as away.
func (m *Machine) Served() []string { return waiting.Served(m.core()) }

// Waits reports whether the item DropWaiting(node, keepIncarnation) would end the wait of any command.
func (m *Machine) Waits(node string, keepIncarnation uint64) bool {
	return waiting.Waits(m.core(), node, keepIncarnation)
}

// Deadlines returns how many commands of a node's clients are waiting with a timeout.
func (m *Machine) Deadlines(node string) int { return waiting.Deadlines(m.core(), node) }

// A Waiter is a client of this node that waits for the reply to a blocking command.
type Waiter = waiting.Waiter

// Await registers a waiter. It must be called before the command is proposed, and the caller must call Leave afterwards.
func (m *Machine) Await(w *Waiter) { waiting.Of(m.core()).Await(w) }

// Sent tells the machine that the waiter's command is part of the entry at index, which this node may not have applied yet.
func (m *Machine) Sent(w *Waiter, index uint64) { waiting.Of(m.core()).Sent(w, index) }

// Leave removes a waiter, and reports whether its reply has been written.
func (m *Machine) Leave(w *Waiter) (answered bool) { return waiting.Of(m.core()).Leave(w) }

// OnAway sets the function that is called, under the machine's lock, when the commands of this node's clients are no longer served. The
// node must then propose NodeReturned.
func (m *Machine) OnAway(f func()) { waiting.Of(m.core()).OnAway(f) }

// OnUnawaited sets the function that is called when a command begins to wait and has no Waiter on this node, because its client is on
// another node or has left.
func (m *Machine) OnUnawaited(f func(logitem.Origin)) { waiting.Of(m.core()).OnUnawaited(f) }

// A Tail is a client of this node that waits for new entries of streams with XREAD BLOCK.
type Tail = waiting.Tail

// Follow runs t.Call as Read does. If there is nothing to read and the command may wait, Follow returns true and the timeout in ms, which
// is 0 for no timeout. The machine then writes the reply as soon as there is one, until Unfollow is called.
func (m *Machine) Follow(t *Tail, elapsed int64, seed uint64) (timeout int64, waits bool) {
	return waiting.Of(m.core()).Follow(t, elapsed, seed)
}

// SourceKeys returns the keys for which a blocking command waits.
func SourceKeys(spec *command.Spec, args [][]byte) [][]byte { return waiting.SourceKeys(spec, args) }

// SetAlarm is like Follow, but for any blocking command in database 0, and does not run it. It calls t.Wake when one of its keys has changed
// since the entry at index, and may have something for it. If that is so already, or if t.Call.Refused is set, it returns false instead.
func (m *Machine) SetAlarm(t *Tail, index uint64) (isSet bool) {
	return waiting.Of(m.core()).SetAlarm(t, index)
}

// Unfollow ends the wait of a Tail, and reports whether its reply has been written.
func (m *Machine) Unfollow(t *Tail) (answered bool) { return waiting.Of(m.core()).Unfollow(t) }

// RefuseTails refuses all Tails, as if their slots had moved away. It is for a node that stops using the machine.
func (m *Machine) RefuseTails() { waiting.Of(m.core()).RefuseTails() }

type (
	// A Consumer is a blocking command that may take something from a key.
	Consumer = consumers.Consumer
	// An ItemScan finds out what the items of a proposal mean for blocking commands.
	ItemScan = consumers.Scan
)

// MayBringConsumers reports whether Machine.ScanConsumers might find anything in an item. It is much cheaper.
func MayBringConsumers(item []byte) bool { return consumers.IsNotable(item) }

// ScanConsumers records in s which consumers an item brings. It takes no lock.
func (m *Machine) ScanConsumers(s *ItemScan, item []byte) { s.AddConsumers(m.core(), item) }

// ScanFedKeys records in s to which keys an item may add something. It takes no lock.
func (m *Machine) ScanFedKeys(s *ItemScan, item []byte) { s.AddFedKeys(m.core(), item) }

// Consumers returns the consumers in the state that may be served. It includes those of the given processes even if they are away.
func (m *Machine) Consumers(returning []logitem.Process) []Consumer {
	return consumers.List(m.core(), returning)
}

// Dismissals returns the items after which no consumer in the state takes anything for a client of a process. The result is empty if that is
// so already. A pending pop may begin to wait meanwhile, so the caller must ask again after it has proposed the items.
func (m *Machine) Dismissals(p logitem.Process) [][]byte { return consumers.Dismissals(m.core(), p) }

// PopCancelled is the error with which a pop across groups is answered if it was cancelled. It has had no effect, and may be retried.
const PopCancelled = crossgroup.Cancelled
