package fsm

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A blocking command either gets its answer at once or waits. Which commands wait is replicated state (package blocked).
//
// The client's node proposes the command as an argument of a redraft-blocking item. The other argument is the origin, which
// identifies the client's request. All nodes apply the item, and the client's node passes the answer to the client: at once, or
// when a key has something for the command, its timeout has passed, or its waiting is ended for another reason. A blocking
// command that is not inside of such an item, as in a transaction, does not wait.
const (
	nameBlocking = "redraft-blocking"
	nameUnblock  = "redraft-unblock"
	nameDrop     = "redraft-drop"
	nameAway     = "redraft-away"
	nameReturn   = "redraft-return"
)

func blockingCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	return []*command.Spec{
		{Name: nameBlocking, Usage: "origin item", Group: "generic",
			Summary: "Apply a command that may wait", Flags: flags, Handler: handler(blockingCommand),
			Hooks: internalHooks{check: (*Machine).checkBlocking, items: func(args [][]byte) [][]byte { return args[2:3] }}},
		{Name: nameUnblock, Usage: "origin how", Group: "generic",
			Summary: "End the waiting of a command", Flags: flags, Handler: handler(unblockCommand),
			Hooks: internalHooks{check: func(_ *Machine, args [][]byte) error { return checkOrigin(args[1]) }}},
		{Name: nameDrop, Usage: "node incarnation", Group: "generic",
			Summary: "End the waiting of a node's commands", Flags: flags, Handler: handler(dropCommand)},
		{Name: nameAway, Usage: "node", Group: "generic", Level: call.LevelFailover,
			Summary: "Serve no commands of a node's clients until it returns", Flags: flags, Handler: handler(awayCommand)},
		{Name: nameReturn, Usage: "node incarnation", Group: "generic", Level: call.LevelFailover,
			Summary: "Serve the commands of a node's clients again", Flags: flags, Handler: handler(returnCommand)},
	}
}

// Blocking returns the item of a command that may wait. It answers OK; the command's answer goes to the Waiter that is
// registered for the origin.
func Blocking(o logitem.Origin, db int, args [][]byte) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameBlocking), o.Append(nil), logitem.Append(nil, db, args)})
}

// The arguments of Unblock: what the command is answered.
const (
	UnblockTimeout = "timeout" // the same as after its timeout
	UnblockError   = "error"   // the error of CLIENT UNBLOCK … ERROR
	UnblockRefusal = "refusal" // a refusal (SlotRefuser); before call.LevelGroups the same as UnblockTimeout
)

// Unblock returns the item that ends the waiting of an origin's command. It answers 1 if the command was waiting, and 0
// otherwise.
func Unblock(o logitem.Origin, how string) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameUnblock), o.Append(nil), []byte(how)})
}

// DropWaiting returns the item that ends the waiting of all commands of a node's clients. If except is not 0,
// commands of this incarnation of the node keep waiting. A node gets a new incarnation whenever it starts.
func DropWaiting(node string, except uint64) []byte {
	return item(nameDrop, node, strconv.FormatUint(except, 10))
}

// NodeAway returns the item that says that a node does not answer. The commands of its clients are not served until NodeReturned,
// and end after ten seconds.
func NodeAway(node string) []byte { return item(nameAway, node) }

// NodeReturned returns the item with which a node says that it is there, in this incarnation. The clients of its other incarnations
// are gone, so their commands end.
func NodeReturned(node string, incarnation uint64) []byte {
	return item(nameReturn, node, strconv.FormatUint(incarnation, 10))
}

// NeedsReturn reports whether NodeReturned is needed for this incarnation of a node: commands of its clients are not served, or commands of an
// earlier incarnation still wait.
func (m *Machine) NeedsReturn(node string, incarnation uint64) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	b := m.state.Blocked
	return m.state.Level >= call.LevelFailover && (b.IsAway(node, incarnation) || b.HasNode(node, incarnation))
}

// Served returns the nodes that have waiting commands and are not marked as away.
func (m *Machine) Served() []string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Blocked.Present()
}

// Waits reports whether there are commands that DropWaiting would end.
func (m *Machine) Waits(node string, except uint64) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.Blocked.HasNode(node, except)
}

// Deadlines returns how many commands of a node's clients wait with a timeout.
func (m *Machine) Deadlines(node string) int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n := 0
	m.state.Blocked.Each(func(c *blocked.Command) bool {
		if c.Deadline != 0 && c.Origin.Node == node {
			n++
		}
		return true
	})
	return n
}

// ofNode returns a function that selects the origins of a node. If except is not 0, it leaves out those of this incarnation.
func ofNode(node string, except uint64) func(*logitem.Origin) bool {
	return func(o *logitem.Origin) bool { return o.Node == node && (except == 0 || o.Incarnation != except) }
}

func readOrigin(b []byte) (o logitem.Origin, ok bool) {
	r := wire.NewReader(b)
	o = logitem.ReadOrigin(&r)
	return o, r.Done()
}

func checkOrigin(b []byte) error {
	if _, ok := readOrigin(b); !ok {
		return fmt.Errorf("an origin: %w", logitem.ErrFormat)
	}
	return nil
}

// checkBlocking is CheckItem for the arguments of redraft-blocking.
func (m *Machine) checkBlocking(args [][]byte) error {
	if err := checkOrigin(args[1]); err != nil {
		return err
	}
	return m.checkMayWait(m.Databases(), args[2])
}

// checkMayWait returns an error unless an item is that of a command that may wait. Its database must be below databases.
func (m *Machine) checkMayWait(databases int, item []byte) error {
	spec, _, _, err := m.readItemFor(databases, item, nil)
	if err == nil && !spec.Is(command.Blocking|command.Write) {
		err = errNested
	}
	return err
}

// checkBlocked checks the blocked commands of a snapshot. One that cannot be run would stop the node when it is served.
func (m *Machine) checkBlocked(st *state) (err error) {
	st.Blocked.Each(func(c *blocked.Command) bool {
		err = m.checkMayWait(len(st.Databases), c.Item)
		return err == nil
	})
	return err
}

func blockingCommand(ctx *commandContext) {
	origin, _ := readOrigin(ctx.Args[1])
	m := ctx.machine
	m.author = &origin
	ctx.applyInner(ctx.Args[2], uint64(ctx.Random), m.waiters.sink(origin), &origin)
	if c := ctx.state.Blocked.Of(origin); c == nil {
		m.waiters.answered(origin)
	} else if w := m.waiters.byOrigin[origin]; w != nil {
		w.blocked = true
		if c.Deadline != 0 {
			w.timeout = c.Deadline - ctx.Now
		}
	} else if m.waiters.unawaited != nil {
		m.waiters.unawaited(origin)
	}
	ctx.Out.Status("OK")
}

func unblockCommand(ctx *commandContext) {
	origin, _ := readOrigin(ctx.Args[1])
	c := ctx.state.Blocked.Of(origin)
	if c == nil {
		ctx.Out.Int(0)
		return
	}
	switch how := string(ctx.Args[2]); {
	case how == UnblockError:
		ctx.state.Blocked.Remove(c)
		ctx.machine.waiters.sink(origin).Error(errUnblocked)
		ctx.machine.waiters.answered(origin)
	case how == UnblockRefusal && ctx.state.Level >= call.LevelGroups:
		ctx.machine.refuseWaiter(c)
	default:
		ctx.machine.timeOut(c)
	}
	ctx.Out.Int(1)
}

func dropCommand(ctx *commandContext) {
	except, _ := strconv.ParseUint(string(ctx.Args[2]), 10, 64)
	ctx.machine.dropSelected(ofNode(string(ctx.Args[1]), except))
	ctx.Out.Status("OK")
}

func awayCommand(ctx *commandContext) {
	ctx.machine.markAway(string(ctx.Args[1]))
	ctx.Out.Status("OK")
}

func returnCommand(ctx *commandContext) {
	node := string(ctx.Args[1])
	incarnation, _ := strconv.ParseUint(string(ctx.Args[2]), 10, 64)
	ctx.machine.dropSelected(ofNode(node, incarnation))
	ctx.machine.returned(node, incarnation)
	ctx.Out.Status("OK")
}

// drop ends the waiting of a command without an answer.
func (m *Machine) drop(c *blocked.Command) {
	m.state.Blocked.Remove(c)
	m.waiters.lost(c.Origin)
}

// timeOut ends the waiting of a command with the answer to a timeout.
func (m *Machine) timeOut(c *blocked.Command) {
	m.state.Blocked.Remove(c)
	m.waiters.sink(c.Origin).NullArray()
	m.waiters.answered(c.Origin)
}

// refuseWaiter ends the waiting of a command with a refusal.
func (m *Machine) refuseWaiter(c *blocked.Command) {
	m.state.Blocked.Remove(c)
	refuseSlot(m.waiters.sink(c.Origin))
	m.waiters.answered(c.Origin)
}

// dropSelected drops the commands whose origin a condition selects.
func (m *Machine) dropSelected(selects func(*logitem.Origin) bool) {
	for _, c := range m.state.Blocked.Select(selects) {
		m.drop(c)
	}
}

// setTerm sets the term of the entry that is applied. In a new term, it is not certain which nodes are there, until each of them says
// so. Before call.LevelFailover, all waiting commands end instead.
func (m *Machine) setTerm(term uint64) {
	switch {
	case term == m.state.term:
		return
	case m.state.Level >= call.LevelFailover:
		m.markAway("")
	default:
		m.dropSelected(func(*logitem.Origin) bool { return true })
	}
	m.state.term = term
}

// markAway marks a node as away, or all nodes if node is empty. If this one is among them, it has to say that it is there.
func (m *Machine) markAway(node string) {
	m.state.Blocked.MarkAway(node)
	m.waiters.checkAway(m.state.Blocked)
}

// returned lets the commands of a node's clients be served again.
func (m *Machine) returned(node string, incarnation uint64) {
	for _, c := range m.state.Blocked.Return(node, incarnation) {
		for _, key := range c.Keys {
			m.state.signal(key)
		}
	}
}

// signal marks a key as ready if commands wait for it and it may have something for them. serveReady serves these commands.
func (st *state) signal(key blocked.Key) {
	if !st.Blocked.Awaited(key) {
		return
	}
	ref, found := st.Databases[key.DB].Find([]byte(key.Name))
	if found && canUnblock(ref.Type()) || st.Blocked.Needed(key) {
		st.Blocked.Ready.Add(key)
	}
}

// canUnblock reports whether there are blocking commands for values of a type.
func canUnblock(t keyspace.Type) bool {
	return t == keyspace.TypeList || t == keyspace.TypeZSet || t == keyspace.TypeStream
}

// signalAll is signal for all keys of a database.
func (st *state) signalAll(db int) { st.Blocked.EachKey(db, st.signal) }

// serveReady serves the commands that wait for ready keys, until no key is ready. It takes the keys in the order in which they
// became ready. Of the commands that wait for a key, it serves the one first that has waited for the longest time.
func (m *Machine) serveReady() {
	ready := &m.state.Blocked.Ready
	if ready.Len() > 0 {
		m.inner.Budget = m.state.itemWork() // for all of them together
		m.worked += m.inner.Budget
		for ready.Len() > 0 {
			for _, key := range ready.Take() {
				m.serveKey(key)
			}
		}
		m.worked -= m.inner.Budget
	}
	if m.tails.ready.Len() > 0 {
		m.serveTails()
	}
}

func (m *Machine) serveKey(key blocked.Key) {
	st := m.state
	if !st.parameters.data.Version.Dialect().Collections.LeavesExpired || st.Blocked.Needed(key) {
		m.deleteIfExpired(key)
	}
	for c := st.Blocked.Next(key, nil); c != nil; c = st.Blocked.Next(key, c) {
		ref, found := st.Databases[key.DB].Find([]byte(key.Name))
		found = found && !st.HasExpired(ref)
		if !found && !st.Blocked.Needed(key) {
			return
		}
		if found || c.NeedsKey {
			m.serve(c, key)
		}
	}
}

// deleteIfExpired deletes a ready key that has expired, as Redis does. Below call.LevelMigration it leaves that to active expiry.
func (m *Machine) deleteIfExpired(key blocked.Key) {
	st, name := m.state, []byte(key.Name)
	db := st.Databases[key.DB]
	if ref, found := db.Find(name); found && st.HasExpired(ref) && !db.Paused(ref) && !st.parameters.data.ImportMode &&
		st.Level >= call.LevelMigration && !st.onlySourceMayWrite() {
		m.keyChanged(key.DB, name, call.Expired)
		db.Delete(ref)
		m.worked += st.updateIndexes(roomWithoutLimit)
		endSentItem(m)
	}
}

// serve answers a waiting command if a key has something for it.
func (m *Machine) serve(c *blocked.Command, key blocked.Key) {
	m.author = &c.Origin
	defer func() { m.author = nil }()
	m.inner.Waiting.Retry = 0
	if m.applyReady(c.Item, m.waiters.sink(c.Origin), []byte(key.Name)) {
		m.state.Blocked.Remove(c)
		m.waiters.answered(c.Origin)
	} else {
		m.state.Blocked.RetryBy(c, m.inner.Waiting.Retry)
	}
}
