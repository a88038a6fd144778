package router

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
)

// NewTransaction returns the call for EXEC, which e and args describe. queue holds the transaction's data commands, each with Info, Args,
// DB and Remember. The reply is an array of their replies, an error, or null if a watched key has changed. A client that watches keys must
// use Execute.
func NewTransaction(e *commands.Info, args [][]byte, queue []Call) Call {
	call := Call{Info: e, Args: args, Queue: queue, kind: transactionKind, slot: unknownSlot, size: logitem.Size(args)}
	for i := range queue {
		q := &queue[i]
		call.size += logitem.Size(q.Args)
		call.Remember = call.Remember || q.Remember
		if q.Info.Writes() {
			call.traits = writes | logged
		}
	}
	return call
}

// Execute runs a transaction, and returns it with its result. Afterwards no keys are watched. If the slot of watched keys has moved or
// is moving, the reply is null.
func (c *Client) Execute(transaction Call) *Call {
	c.NoteArrival(&transaction, 0)
	call := c.execute(transaction)
	if call.needsRecall() {
		call.recall(c)
	}
	call.joinKept(c)
	call.addLookups(c)
	return call
}

func (c *Client) execute(transaction Call) *Call {
	defer c.Unwatch()
	switch {
	case c.refusal != "" && transaction.has(writes): // see repeats.go
		transaction.fail(c.refusal)
		return &transaction
	case !c.watch.active:
		return c.do(rules{}, transaction)
	}
	m, places := c.node.ClusterMap(), c.watch.all()
	if m.IsSpread() {
		if problem := c.transactionRefusal(&transaction); problem != "" {
			transaction.fail(errs.Failure(problem))
			return &transaction
		}
		c.lookUpScripts(&transaction)
		if transaction.state == answered {
			return &transaction
		}
		isWatchedGroup := func(slot int) bool { return c.router.groups.GroupOf(m, slot) == places[0].group }
		crosses := c.wholeSpan(&transaction).slot == command.SeveralSlots && (len(places) > 1 || !transaction.everySlot(isWatchedGroup))
		if crosses || c.needsEveryGroup(&transaction) {
			return c.do(rules{}, transaction) // see needsWatchers
		}
	}
	if len(places) > 1 {
		c.watch.missed = true // the slots have been gathered since
	}
	call := c.atWatcher(places[0], transaction)
	if call.Refused {
		call.Refused = false
		call.Failure = ""
		call.Reply = c.nullArray()
		call.state = answered
	}
	return call
}

// needsWatchers reports whether a call is a transaction that must be divided, because only its parts can reach the nodes that watch the
// client's keys.
func (c *Client) needsWatchers(call *Call) bool {
	return call.kind == transactionKind && c.watch.active && (call.slot == unknownSlot || call.slot == command.SeveralSlots)
}

// transactionRefusal returns the error for a transaction that a sharded cluster does not allow, or "". Its commands may have been queued
// before this node learned that the cluster is sharded.
func (c *Client) transactionRefusal(call *Call) string {
	for i := range call.Queue {
		if q := &call.Queue[i]; SpreadRefusal(c.node.Machine, q.Spec, q.DB, q.Args, true) != "" {
			return errs.ExecRefused(SpreadRefusal(c.node.Machine, q.Spec, q.DB, q.Args, true))
		}
	}
	if !c.maySpan(c.wholeSpan(call)) {
		return errs.CrossSlot
	}
	return ""
}

func (c *Client) nullArray() []byte {
	out := c.newOutput()
	out.NullArray()
	return out.Buf
}

// anyCommand reports whether f returns true for the call or, in a transaction, for one of the queued commands.
func (c *Call) anyCommand(f func(*Call) bool) bool {
	for i := range c.Queue {
		if f(&c.Queue[i]) {
			return true
		}
	}
	return f(c)
}

// firstWrite returns the first write of a transaction that contains a write.
func (c *Call) firstWrite() *Call {
	return &c.Queue[slices.IndexFunc(c.Queue, func(q Call) bool { return q.Info.Writes() })]
}

// draftQueue returns what the item of a transaction consists of. If a watched key has changed, it answers the call.
//
// A client cannot retry part of a transaction. So in a data group the item contains the source of each script once, regardless of what the
// group has cached.
func (t *copyTarget) draftQueue(call *Call) (author *logitem.Origin, watched []byte, items []logitem.Draft) {
	c, g := t.client, t.copy
	items = make([]logitem.Draft, len(call.Queue))
	tracked := false
	digests := map[string]bool{}
	for i := range call.Queue {
		q := &call.Queue[i]
		if q.Route == commands.AsScript && !digests[string(q.Args[1])] {
			digests[string(q.Args[1])] = q.Spec.Script == command.ByDigest
			q = scriptCache{c, g}.prepare(q, true)
		}
		h := c.itemHeader(q)
		h.Author = nil
		tracked = tracked || h.Tracked
		items[i] = logitem.Draft{Header: h, Args: q.Args}
		if q.Route == commands.AsScript {
			items[i] = fsm.DraftScript(c.Rights.User, items[i])
		}
		items[i].Header.Arrival = t.arrivalOf(&call.Queue[i]) // set only in a part, which runs after its own entry
	}
	if call.part == nil && len(items) > 0 {
		items[0].Header.Arrival.Mark = t.arrivalOf(call).Mark
	}
	watched, _ = t.vouch(call)
	return c.Author(tracked), watched, items
}

// vouch returns the watched keys for the item of a transaction. If one of them has changed, vouch answers the call.
func (t *copyTarget) vouch(call *Call) (watched []byte, unchanged bool) {
	watched, unchanged = t.copy.Machine.Vouch(t.client.watchedFor(call, t.copy))
	if !unchanged {
		call.answer(t.client.nullArray())
	}
	return watched, unchanged
}

// readTransaction is the Task that runs a transaction without writes, under one lock and at the client's consistency level.
func readTransaction(c *Client, g *groups.Copy, call *Call, out *output.Buffer) {
	wantedTime := c.readTransactionAt(g, call, scriptTime{fromLog: c.takesTimeFromLog(g, c.ReadLevel(g.Leads()))}, out)
	if !wantedTime {
		return
	}
	reserved, ok := c.reserveTime(g, call, out)
	if ok {
		c.readTransactionAt(g, call, reserved, out)
	}
}

// readTransactionAt is one attempt of readTransaction. If one of the scripts needs a time from the log, it writes no reply and returns true.
func (c *Client) readTransactionAt(g *groups.Copy, call *Call, at scriptTime, out *output.Buffer) (wantedTime bool) {
	reads := make([]fsm.Call, len(call.Queue))
	for i := range call.Queue {
		c.setRead(&reads[i], scriptCache{c, g}.prepare(&call.Queue[i], false), out)
	}
	at.giveTo(reads)
	if onRead := c.OnTransactionRead; onRead != nil && len(reads) > 0 {
		then := reads[0].Then
		reads[0].Then = func(read *fsm.Call) {
			onRead()
			if then != nil {
				then(read)
			}
		}
	}
	if len(reads) > 0 || (c.watch.active && c.node.Cluster() != nil) {
		if problem := c.awaitRead(g, c.ReadLevel(g.Leads())); problem != "" {
			out.Error(problem)
			return false
		}
	}
	end := c.beginScripts(reads)
	out.Array(len(reads))
	started := time.Now()
	var unchanged bool
	if call.part != nil && !c.ignoresHolds(call) {
		unchanged = g.Machine.ConsistentSince(c.watchedFor(call, g), call.part.since, rand.Uint64(), reads)
	} else {
		unchanged = g.Machine.Consistent(c.watchedFor(call, g), 0, rand.Uint64(), reads)
	}
	end()
	switch {
	case !unchanged:
		out.Reset()
		out.NullArray()
	case len(reads) > 0 && reads[0].Refused:
		out.RefuseSlot()
	case slices.ContainsFunc(reads, func(read fsm.Call) bool { return read.WantedTime }):
		out.Reset()
		return true
	default:
		call.takeTimes(output.Durations(nil).AppendReads(reads, time.Since(started)), true)
		for i := range reads {
			scriptCache{c, g}.replicate(&reads[i])
			if read := &reads[i]; read.Unfinished && read.Spec.Script == 0 {
				c.proposeUnfinished(g, c.unfinishedItem(read.DB, read.Args))
			}
		}
	}
	return false
}

// beginScripts lets SCRIPT KILL stop the reads of a transaction until the returned function is called, if there is a script among them.
// Other reads do not make the node busy, however long they take.
func (c *Client) beginScripts(reads []fsm.Call) (end func()) {
	if !slices.ContainsFunc(reads, func(read fsm.Call) bool { return read.Spec.Script != 0 }) {
		return func() {}
	}
	running := c.node.Scripts.Begin(false, false, nil)
	for i := range reads {
		reads[i].Interrupted = c.node.Interrupted(running)
	}
	return func() { c.node.Scripts.End(running) }
}

// RefusesWrite returns the error with which this node refuses a write because of replica-writes, or "". If the error would name the leader
// and there is no leader, RefusesWrite waits until one is elected.
func (c *Client) RefusesWrite(e *commands.Info, args [][]byte) string {
	root := c.router.groups.Root
	if root.TakesWrites() {
		return ""
	}
	check := func(_ *Client, _ *groups.Copy, call *Call, out *output.Buffer) {
		call.Failure = errs.Failure(c.WriteRefusal(root, e, args))
		if call.Failure == errs.NoLeader {
			out.RefuseSlot()
		} else if call.Failure != "" {
			call.fail(call.Failure)
		}
	}
	return output.ErrorText(c.do(rules{in: root}, Call{kind: taskKind, task: check}).Reply)
}

// WriteRefusal is like groups.Copy.RefusesWrite, but returns a REDIRECT error to a client that has sent CLIENT CAPA redirect. It does not
// block.
func (c *Client) WriteRefusal(g *groups.Copy, e *commands.Info, args [][]byte) string {
	problem := g.RefusesWrite(e, args)
	if problem == "" || !c.Options.Redirects || c.Options.Clustered {
		return problem
	}
	if addr := c.node.LeaderAddr(); addr != "" {
		return errs.RedirectPrefix + addr
	}
	return errs.NoLeader
}
