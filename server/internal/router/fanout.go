package router

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/coordinator"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// This file splits commands that span several slots of a sharded cluster, as their command.Spread specifies. allkeys.go and flush.go handle
// the commands on all keys.

// SpreadRefusal returns an error text if a sharded cluster does not allow the command in database db, and "" otherwise. queued is set
// inside a transaction. m is the machine of group 0.
func SpreadRefusal(m *fsm.Machine, spec *command.Spec, db int, args [][]byte, queued bool) string {
	switch crosses := spec.Spread.CrossesDatabase0; {
	case queued && usesAllKeys(spec, db):
		return errs.SpreadMulti
	case crosses != nil && crosses(db, args):
		return errs.SpreadDatabase
	}
	if option := spec.DeniedKeysOption(args, m.Dialect().Keys.SortsWithinSlot); option != "" && db == 0 {
		return "ERR " + option + " option of SORT denied in database 0 of a spread cluster"
	}
	return ""
}

// usesAllKeys reports whether a command in the database db uses all keys of database 0.
func usesAllKeys(spec *command.Spec, db int) bool {
	return spec.Spread.Scope == command.ScopeAllDatabases || (spec.Spread.Scope == command.ScopeAllKeys && db == 0)
}

// needsSplit reports whether a call must go to split, which either divides it among groups or rejects it because the cluster is sharded.
func (r *Request) needsSplit(call *Call) bool {
	if call.kind == transactionKind {
		return call.has(crosses) || r.client.needsEveryGroup(call) || r.client.transactionRefusal(call) != ""
	}
	return call.has(crosses) || usesAllKeys(call.Spec, call.DB) || call.gathering != nil || call.usesDocuments() ||
		call.spreadTokenRefusal(r.client.node.Machine) != ""
}

// A fanOut runs one command that spans several groups: it sends a piece to each group, and merges the replies. The goroutine that owns
// the client uses it for one round.
type fanOut struct {
	client *Client
	call   *Call
}

// split divides a call into pieces and runs them as a nested request, or replies that the call cannot be split. If a group cannot serve its
// piece yet, a call on all keys is marked as refused, and continues in the next round.
func (r *Request) split(call *Call) {
	c := r.client
	f := fanOut{client: c, call: call}
	problem := r.splitRefusal(call)
	if call.token != nil {
		call.token.barred = problem != ""
	}
	r.measure(call, func(out *output.Buffer) {
		wasHeld := c.pushes.held
		c.pushes.held = true // until the merged reply has been written
		switch spread := call.Spec.Spread; {
		case problem != "":
			out.Error(problem)
		case call.subscribes():
			c.newCrossing(call).run(out)
		case call.has(watches): // some of its slots have just moved
			c.watch.missed = true
			out.Status("OK")
		case call.has(crosses) && !c.spansGroups():
			f.splitBySlot(out)
		case call.has(crosses) && call.kind == taskKind:
			f.block(out)
		case call.has(crosses):
			c.newCrossing(call).run(out)
		case spread.Join == command.JoinByCursor:
			f.scan(out)
		case call.Spec.IsWrite():
			r.flush(call, out)
		default:
			f.gather(out)
		}
		c.pushes.held = wasHeld
	})
}

// splitRefusal returns the error for a call that cannot be split, or "".
func (r *Request) splitRefusal(call *Call) string {
	c := r.client
	if call.kind == transactionKind {
		return c.transactionRefusal(call)
	}
	if problem := call.spreadTokenRefusal(c.node.Machine); problem != "" {
		return problem
	}
	switch {
	case call.has(crosses) && !c.spansGroups() && (call.token != nil || call.Spec.Spread.Scope != command.ScopeEachSlot):
		return errs.CrossSlot
	case call.has(crosses) && call.Route == commands.OnSession && !call.has(watches):
		return errs.CrossSlot
	case call.token != nil && !call.has(crosses):
		return errs.OnceAllKeys
	}
	return ""
}

// splitBySlot runs a command as one command per slot, which is not atomic. It is for a cluster below fsm.LevelProduction. A piece is retried
// only if it was refused, so no piece is applied twice.
func (f fanOut) splitBySlot(out *output.Buffer) {
	c, call := f.client, f.call
	args, pieceOf, problem := call.divide()
	if problem != "" {
		out.Error(problem)
		return
	}
	pieces, problem := c.RunEach(call.Info, 0, args, call.Remember)
	switch {
	case problem != "":
		out.Error(problem)
	case call.Spec.Spread.Join == command.JoinInKeyOrder:
		joinInKeyOrder(out, pieces, pieceOf)
	case call.Spec.Spread.Join == command.JoinSum:
		var sum int64
		for i := range pieces {
			sum += output.IntegerIn(pieces[i].Reply)
		}
		out.Int(sum)
	case call.Spec.Spread.Join == command.JoinSame:
		out.WriteRaw(pieces[0].Reply)
	default:
		out.Status("OK")
	}
}

// divide returns the arguments of one command per slot, and for each key the index of its command. If the call cannot be divided, it
// returns an error text.
func (call *Call) divide() (args [][][]byte, pieceOf []int, problem string) {
	d, problem := coordinator.DivisionOf(call.Spec, call.Args)
	switch {
	case problem != "" || d.Problem != "":
		return nil, nil, cmp.Or(d.Problem, problem)
	case d.Conditional && call.Spec.Spread.Join != command.JoinOK, call.is(command.Blocking): // a condition that can only cause an error may fail in part
		return nil, nil, errs.CrossSlot
	}
	pieceOf = make([]int, 0, len(d.Keys))
	bySlot := map[uint16]int{}
	for key := range slices.Chunk(d.Keys, d.Step) {
		slot := command.Slot(key[0])
		i, found := bySlot[slot]
		if !found {
			i = len(args)
			bySlot[slot] = i
			args = append(args, call.Args[:1:1])
		}
		args[i] = append(args[i], key...)
		pieceOf = append(pieceOf, i)
	}
	if d.Part != nil {
		for i := range args {
			args[i] = d.Part(args[i])
		}
	}
	return args, pieceOf, ""
}

// RunEach runs the command e once for each list of arguments. The keys of each list must be in one slot. It returns the calls with their
// replies, or their combined error.
func (c *Client) RunEach(e *commands.Info, db int, args [][][]byte, remember bool) (pieces []Call, problem string) {
	r := Request{client: c, rules: rules{whole: true}, calls: make([]Call, 0, len(args))}
	for _, a := range args {
		r.Add(c.NewCall(e, db, a, remember))
	}
	pieces = r.do()
	return pieces, combinedError(pieces, false)
}

// combinedError returns the overall error of a split command, or "". All pieces must have their results. The caller sets applied if
// pieces other than these have already succeeded. Every error except UNCERTAIN promises that nothing has changed, so the error of a write
// that partly succeeded is turned into an UNCERTAIN error (errs.Partial).
func combinedError(pieces []Call, applied bool) (problem string) {
	uncertain := false
	for i := range pieces {
		pieceProblem := output.ErrorText(pieces[i].Reply)
		switch {
		case pieces[i].Refused:
		case pieceProblem == "":
			applied = true
		case problem == "" || pieces[i].Failure.IsUncertain():
			problem = pieceProblem
			uncertain = pieces[i].Failure.IsUncertain()
		}
	}
	if problem != "" && applied && pieces[0].has(writes) && !uncertain {
		return errs.Partial + problem
	}
	return problem
}

// joinInKeyOrder merges the array replies of the pieces. pieceOf maps each key to the index of its piece.
func joinInKeyOrder(out *output.Buffer, pieces []Call, pieceOf []int) {
	values := make([][][]byte, len(pieces))
	keyCounts := make([]int, len(pieces))
	for _, i := range pieceOf {
		keyCounts[i]++
	}
	for i := range pieces {
		values[i] = output.ElementsOf(pieces[i].Reply)
		if len(values[i]) != keyCounts[i] {
			out.Error(errs.Uncertain) // the reply is incomplete
			return
		}
	}
	out.Array(len(pieceOf))
	for _, i := range pieceOf {
		out.WriteRaw(values[i][0])
		values[i] = values[i][1:]
	}
}
