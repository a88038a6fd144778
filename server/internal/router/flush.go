package router

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/seeded"
)

// FlushSlots runs FLUSHDB for the slots of set that are in the client's scope, and returns the reply. e describes FLUSHDB.
func (c *Client) FlushSlots(e *commands.Info, set slots.Set) []byte {
	call := c.NewCall(e, 0, [][]byte{[]byte(e.Name)}, false)
	call.gathering = &gathering{left: set, keepIndexes: true}
	return c.do(rules{}, call).Reply
}

// flush runs one round of FLUSHDB in database 0, of FLUSHALL, or of FT.DROPINDEX DD. It flushes the slots of the client's scope. A flush of
// a plain connection is a transaction (atonce.go). Otherwise each group proceeds by itself.
//
// Slots may move between groups that have been flushed and groups that have not. Each slot must be flushed exactly once: a second flush
// would delete what a client wrote after it saw the effect of the first flush. So each group is told which slots to flush, no slot is
// assigned to two groups at the same time, and each group replies with the slots that it flushed. The remaining slots are assigned again,
// according to a later map.
func (r *Request) flush(call *Call, out *output.Buffer) {
	c := r.client
	f := fanOut{client: c, call: call}
	if call.gathering == nil && c.keepsOrder() && seeded.Bug != seeded.FlushByGroup {
		f.flushAtOnce(out)
		return
	}
	if call.gathering == nil {
		call.gathering = &gathering{left: slots.All(), others: call.Spec.Spread.Scope == command.ScopeAllDatabases && !c.Options.Clustered,
			keepIndexes: c.Options.Clustered && call.is(command.WholeDatabase)} // the other masters keep their keys
	}
	g := call.gathering
	problem := ""
	leftBefore := call.gathering.left
	scope, settled := f.settledScope()
	switch {
	case !settled:
	case call.usesDocuments() || !c.isFormerMaster(true):
		g.left = g.left.Intersect(scope)
		problem = g.flushGroups(f)
	case g.applied:
		problem = errs.Partial + "this node is no longer the master of all its slots"
	default:
		problem = errs.NoMaster
	}
	done := g.left.IsEmpty() && !g.others
	if problem == "" && done && !g.keepIndexes {
		problem = f.dropIndexes()
	}
	switch {
	case problem != "":
		out.Error(problem)
	case done:
		out.Status("OK")
	default:
		out.RefuseSlot()
		if g.applied {
			call.Failure = errs.Partial + cmp.Or(call.Failure, errs.SlotMoving)
		}
		if g.left != leftBefore {
			r.retries.restart()
		}
	}
}

// flushGroups sends a piece to each group that has something left to flush. It returns an error text, or "". If a piece is refused,
// call.Failure says why.
func (g *gathering) flushGroups(f fanOut) string {
	c, call := f.client, f.call
	r := Request{client: c, rules: rules{whole: true, noRetry: true}}
	m := c.node.ClusterMap()
	for i := range m.Groups {
		number, wanted := m.Groups[i].Number, m.Groups[i].Slots.Intersect(g.left)
		if wanted.IsEmpty() && !(number == core.RootGroup && g.others) {
			continue
		}
		args := append(slices.Clone(call.Args), []byte(wanted.String())) // see logitem.Header.Partial
		if number == core.RootGroup && g.reachedRoot && call.is(command.WholeDatabase) {
			args[0] = []byte("FLUSHDB") // the other databases are done
		}
		r.Add(Call{Info: call.Info, Args: args, kind: writeKind, traits: writes | logged | partial, slot: command.NoSlot, group: number})
	}
	pieces := r.do()
	for i := range pieces {
		if problem := output.ErrorText(pieces[i].Reply); fsm.IsIndexBusy(problem) {
			pieces[i].Refused = true
			pieces[i].Failure = errs.Failure(problem)
		}
	}
	if problem := combinedError(pieces, g.applied); problem != "" {
		return problem
	}
	for _, piece := range pieces {
		if piece.Refused {
			call.Failure = piece.Failure
			continue
		}
		encoded, _ := output.BulkIn(piece.Reply)
		flushed, _ := slots.Parse(string(encoded))
		g.left = g.left.Minus(flushed)
		g.applied = true
		if piece.group == core.RootGroup {
			g.others = false
			g.reachedRoot = true
		}
	}
	return ""
}
