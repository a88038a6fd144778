package crossgroup

import (
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A claimed command is split among the groups of its keys, but one key may decide its reply: the first list of a BLPOP that is not empty,
// or any key of an MSETNX that exists.
//
//  1. Each group sends the others a claim: the position of its first such key in the whole command, if it has one.
//  2. If there is a claim, only the group with the lowest position runs its piece. Otherwise all of them do.

// A claim is what a group has found.
type claim struct {
	position int64  // counted from 1; 0 if the part was cancelled, and noClaim if none of its keys decides the reply
	problem  []byte // the reply, if that is an error
}

const noClaim = math.MaxInt32

func readClaim(b []byte) claim {
	r := wire.NewReader(b)
	return claim{position: readInt(&r), problem: r.Rest()}
}

func (r *runner) sendClaim(s *Step) {
	p := r.part
	var caught reply.ErrorCatcher
	key := -1
	r.ctx.Inspect(p.commands[p.next], &caught, func(ctx *machine.Context) { key = call.GroupHooksOf(ctx.Spec).Decides(&ctx.Context) })
	position := int64(noClaim)
	switch {
	case p.cancelled:
		position = 0
		caught.Caught = Cancelled
	case key >= 0 || caught.Caught != "":
		position = 1 + int64(s.Keys[max(0, key)])
	}
	p.claim = append(appendNumbers(nil, position), caught.Caught...)
	for _, group := range r.others(s) {
		r.send(group, p.claim)
	}
}

func (r *runner) applyClaimed(s *Step, out reply.Sink) {
	own := readClaim(r.part.claim)
	first := own.position
	for _, group := range r.others(s) {
		first = min(first, readClaim(r.take(group)).position)
	}
	switch {
	case own.position != first:
		out.Status(Elsewhere)
	case len(own.problem) > 0:
		out.Error(string(own.problem))
	case first == noClaim:
		r.applyPiece(out)
	default:
		r.apply(r.part.commands[r.part.next], out)
	}
}
