package router

import (
	"cmp"
	"maps"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/coordinator"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/receipts"
)

// readAttempts is how often a read of several groups is tried without the log. The second attempt knows newer indexes of the groups that this
// node has no copy of.
const readAttempts = 2

// A crossing is one attempt to run a command or a transaction whose keys are in several groups, atomically. It sends each group its part as
// a transaction of a nested request (part.go), and joins the replies.
type crossing struct {
	client     *Client
	call       *Call
	commands   []Call // the call itself, or the commands of a transaction
	clusterMap *clustermap.Map
	plan       *coordinator.Plan
}

func (c *Client) newCrossing(call *Call) *crossing {
	x := &crossing{client: c, call: call, commands: call.Queue, clusterMap: c.node.ClusterMap()}
	if call.kind != transactionKind {
		x.commands = []Call{{Info: call.Info, Args: call.Args, Remember: call.Remember}}
	}
	return x
}

func (x *crossing) watches() bool { return x.call.kind == transactionKind && x.client.watch.active }

// describe returns commands as package coordinator takes them.
func describe(calls []Call) []coordinator.Command {
	commands := make([]coordinator.Command, len(calls))
	for i := range calls {
		commands[i] = coordinator.Command{Spec: calls[i].Spec, Args: calls[i].Args}
	}
	return commands
}

// run writes the reply to out, lets the call fail, or refuses it.
func (x *crossing) run(out *output.Buffer) {
	c := x.client
	var needed []int // the groups that get a part even without a command
	if x.watches() {
		if !c.watchIsIntact(x.clusterMap) || c.WatchedKeyChanged() {
			out.NullArray()
			return
		}
		for _, p := range c.watch.all() {
			needed = append(needed, p.group)
		}
	}
	groupOf := func(slot int) int { return c.router.groups.GroupOf(x.clusterMap, slot) }
	if x.call.subscribes() {
		needed = append(needed, publishingGroups(x.clusterMap)...)
		if spanOf(x.call).others {
			groupOf = func(int) int { return core.RootGroup }
		}
	}
	plan, problem := coordinator.Divide(describe(x.commands), needed, groupOf)
	if problem != "" {
		out.Error(problem)
		return
	}
	x.plan = plan
	x.call.group = plan.Home
	if x.mayReadDirectly() && x.readDirectly(out) {
		return
	}
	// A part that cannot be logged would only make the other groups hold their keys.
	if slices.ContainsFunc(plan.Groups(), func(group int) bool { return c.router.leaders.HasNoLeader(x.clusterMap.Group(group)) }) {
		x.refuse(out, errs.NoLeader)
		return
	}
	parts := x.loggedParts()
	results := x.send(parts)
	if x.pops() {
		x.recoverPops(&parts[0].head, results)
	}
	for _, result := range results {
		result.closeReceipt()
	}
	x.finish(out, results)
}

// mayReadDirectly reports whether the commands only read, and whether the groups can tell if their keys have changed. They cannot tell that
// for the undeclared keys of a script, and for the consumer groups of a stream.
func (x *crossing) mayReadDirectly() bool {
	if x.call.has(writes) || x.watches() || x.call.subscribes() {
		return false
	}
	for _, part := range x.plan.Parts {
		if slices.ContainsFunc(part.Steps, func(s fsm.PartStep) bool { return s.Kind != fsm.StepSplit }) {
			return false
		}
	}
	return x.client.ignoresHolds(x.call) || !slices.ContainsFunc(x.commands, func(c Call) bool { return c.readsUnrecorded() })
}

// readDirectly reads the groups without the log. It returns false if the keys change too often for that.
//
// The indexes are noted before the nested request begins, and its reads see everything that was acknowledged before it began. So if no key
// has changed since those indexes, all the values were current at one moment.
func (x *crossing) readDirectly(out *output.Buffer) (done bool) {
	c := x.client
	for range readAttempts {
		parts := make([]*part, len(x.plan.Parts))
		for i, p := range x.plan.Parts {
			parts[i] = &part{since: c.router.groups.Committed(p.Group)}
		}
		results := x.send(parts)
		mayHaveChanged := slices.ContainsFunc(results, func(r *Call) bool { return r.Refused && r.Failure == errs.SlotMoving })
		if !mayHaveChanged || c.ignoresHolds(x.call) || c.node.ClusterMap() != x.clusterMap {
			x.finish(out, results)
			return true
		}
	}
	return false
}

func (x *crossing) loggedParts() []*part {
	c, call := x.client, x.call
	head := fsm.PartHead{ID: c.router.nextID(call.size), Groups: x.plan.Groups(), Grace: core.TimeFor(call.size).Milliseconds(),
		RESP3: c.Out.RESP3(), Pops: x.pops(), Mark: call.arrival.Mark, GetsEvents: call.has(getsEvents)}
	head.Rehearsed = call.kind == transactionKind && call.has(writes) && c.node.Machine.HasLevel(fsm.LevelDefaults) && x.plan.MayExceedLimits()
	if call.token != nil {
		head.Once.Token = call.token.Token[:]
		head.Once.Home = x.plan.Home
		head.Once.Single = call.kind != transactionKind
	}
	orders := x.orderOfMessages()
	parts := make([]*part, len(x.plan.Parts))
	for i, p := range x.plan.Parts {
		own := head
		own.Steps = p.Steps
		own.Order = orders[p.Group]
		var receipt *receipts.Receipt
		if own.Pops || !c.router.groups.RunsLocally(p.Group) {
			own.Ticket, receipt = c.newTicket(p.Group, 1, false)
		}
		if own.Pops {
			own.Ticket.Issuer = c.issuer()
		}
		if call.token != nil && p.Group == x.plan.Home {
			own.Once.Layout = x.plan.Layout()
		}
		parts[i] = &part{head: own, encoded: own.Append(nil), watches: x.watches(), receipt: receipt}
	}
	return parts
}

// send runs the parts, and returns their calls in the order of the plan.
func (x *crossing) send(parts []*part) []*Call {
	c := x.client
	r := Request{client: c, rules: rules{whole: true, noRetry: true, atWatcher: x.watches()}, calls: make([]Call, 0, len(parts))}
	scripts := findQueuedScripts(x.commands)
	arrival := x.call.arrival
	arrival.Mark = 0 // it is in the heads
	for i, p := range x.plan.Parts {
		queue := make([]Call, len(p.Pieces))
		unsent := maps.Clone(scripts)
		for j, piece := range p.Pieces {
			whole := &x.commands[piece.Command]
			queue[j] = Call{Info: whole.Info, Args: piece.Args, Remember: whole.Remember, arrival: arrival}
			if p.Group == core.RootGroup { // data groups have only database 0
				queue[j].DB = whole.DB
			}
			if from, ok := unsent.take(whole, piece.Command); ok {
				queue[j] = *c.asEval(&queue[j], string(x.commands[from].Args[1]))
			}
		}
		call := NewTransaction(c.router.exec, execArgs, queue)
		call.slot = command.NoSlot
		call.group = p.Group
		call.setPart(parts[i])
		r.Add(call)
	}
	calls := r.do()
	results := make([]*Call, len(calls))
	for i := range calls {
		results[i] = &calls[i]
	}
	return results
}

var execArgs = [][]byte{[]byte("EXEC")}

// finish passes on the results of the parts. If one part is known to have had no effect, the same holds for all others.
func (x *crossing) finish(out *output.Buffer, results []*Call) {
	var refusal, failure, uncertain errs.Failure
	failed := false
	replies := make([][]byte, len(results))
	for i, r := range results {
		replies[i] = r.Reply
		problem := cmp.Or(r.Failure, errs.Failure(output.ErrorText(r.Reply)))
		switch {
		case r.Overflowed():
			x.call.failOverLimit()
			return
		case r.Refused:
			refusal = cmp.Or(refusal, problem)
		case problem.IsUncertain():
			uncertain = problem
		case problem != "":
			failure = problem
		case !output.IsArray(r.Reply):
			failed = true
		}
	}
	switch {
	case x.watches() && (failed || (refusal != "" && failure == "")): // a member watches the keys only until the first EXEC
		out.NullArray()
	case failed && x.call.token != nil: // the token has been used, so the recall finds its reply
		x.call.fail(errs.KeysHeld)
		x.call.token.barred = true
	case failure != "":
		x.fail(failure)
	case refusal != "" || failed || (uncertain != "" && !x.call.has(writes)):
		x.refuse(out, cmp.Or(refusal, errs.KeysHeld))
	case uncertain != "":
		x.call.fail(uncertain)
	default:
		x.join(out, results, replies)
	}
}

func (x *crossing) refuse(out *output.Buffer, failure errs.Failure) {
	if failure == errs.SlotMoving && !x.client.ignoresHolds(x.call) {
		failure = errs.KeysHeld
	}
	x.call.Failure = failure
	out.RefuseSlot()
}

// fail answers the call with the reason why a group has not accepted its part.
func (x *crossing) fail(failure errs.Failure) {
	isCommandError := errs.ParseFailure(string(failure)) == "" // such as NOPERM or BUSY, from a member
	if x.call.kind == transactionKind && isCommandError {
		failure = errs.Failure(errs.ExecRefused(string(failure)))
	}
	x.call.fail(failure)
}

func (x *crossing) join(out *output.Buffer, results []*Call, replies [][]byte) {
	if x.call.kind == transactionKind {
		if text := coordinator.AbortIn(replies); text != "" {
			out.Error(text)
			return
		}
		out.Array(len(x.commands))
	}
	if !x.plan.Join(out, replies) {
		x.call.fail(errs.Uncertain)
		return
	}
	for i, p := range x.plan.Parts {
		for j, piece := range p.Pieces {
			x.commands[piece.Command].Took += results[i].Queue[j].Took
		}
	}
}

// joinKept completes the reply to a retry with a token, if the first attempt has spanned groups.
func (c *Call) joinKept(client *Client) {
	if c.token == nil || !c.token.isOwn || !coordinator.IsKept(c.Reply) {
		return
	}
	x := client.newCrossing(c)
	out := client.newOutput()
	if c.kind == transactionKind {
		if text := coordinator.AbortInKept(c.Reply); text != "" {
			out.Error(text)
			c.Reply = out.Buf
			return
		}
		out.Array(len(x.commands))
	}
	if coordinator.JoinKept(out, describe(x.commands), c.Reply) { // otherwise a script has merely returned such an array
		c.Reply = out.Buf
	}
}
