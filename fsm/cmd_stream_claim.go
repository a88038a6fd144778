package fsm

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

func streamClaimCommands() []*command.Spec {
	const flags = command.Write | command.Fast
	tips := []string{"nondeterministic_output"}
	return []*command.Spec{
		{Name: "xclaim", Group: "stream", Since: "5.0.0", Complexity: "O(log(N)) for each id, N being pending",
			Usage: "key group consumer min-idle-time:string id [id ...] [IDLE ms] [TIME unix-time-milliseconds] [RETRYCOUNT count] " +
				"[FORCE] [JUSTID] [LASTID id]",
			Summary: "Change the owner of pending entries", Flags: flags, Tips: tips,
			Keys: command.OneKey(command.RW | command.Update), Handler: handler(xclaimCommand), Replicate: replicator(byHandler)},
		{Name: "xautoclaim", Usage: "key group consumer min-idle-time:string start:string [COUNT count] [JUSTID]", Group: "stream",
			Since: "6.2.0", Complexity: "O(log(N)) for each entry looked at of N that are pending",
			Summary: "Change the owner of entries that have been pending for some time", Flags: flags, Tips: tips,
			Keys: command.OneKey(command.RW | command.Delete), Handler: handler(xautoclaimCommand), Replicate: replicator(byHandler),
			Differs: "A large count needs no memory. Redis allocates memory for it, and can reply `ERR Insufficient memory, …`."},
	}
}

// claim is the state of an XCLAIM or XAUTOCLAIM.
type claim struct {
	key    []byte
	stream *stream.Stream
	group  *stream.Group
	name   []byte           // of the consumer
	member *stream.Consumer // nil before the first entry is claimed
	idle   int64            // ms since the last delivery, at least

	delivered int64 // the new time of delivery
	retries   int64 // the new number of deliveries; -1 adds one
	force     bool  // claim entries that are not pending, too
	justID    bool  // answer with ids only, and do not count a delivery

	claimed []stream.Entry
}

// beginClaim looks up the group of the command's first arguments, or answers with an error.
func (ctx *commandContext) beginClaim(c *claim) bool {
	c.key, c.name = ctx.args[1], ctx.args[3]
	s, ok := ctx.sourceStream(c.key)
	if !ok {
		return false
	}
	if s == nil || s.Group(ctx.args[2]) == nil {
		ctx.out.Error(errNoGroup(c.key, ctx.args[2]))
		return false
	}
	c.stream = ctx.writableStream(c.key, s)
	c.group = c.stream.WritableGroup(ctx.db.Memory(), ctx.args[2])
	return true
}

// claimOne claims an entry. If the stream does not have the entry any more, gone is true and the entry is not pending any
// more.
func (ctx *commandContext) claimOne(c *claim, id stream.ID) (gone bool) {
	p, pending := c.group.PendingEntry(id)
	e, there := c.stream.Entry(id)
	switch {
	case !there && pending:
		c.group.Ack(ctx.db.Memory(), id)
		ctx.send("XACK", c.key, ctx.args[2], stream.AppendID(ctx.digits[:0], id))
		ctx.countChange()
		return true
	case !there || !pending && !c.force:
		return false
	case !pending:
		p = stream.Pending{ID: id, DeliveryCount: 1}
	case !ctx.mayClaim(c, &p):
		return false
	}
	if c.member == nil {
		_, c.member = ctx.groupConsumer(c.key, c.stream, ctx.args[2], c.name)
	}
	p.DeliveryTime = c.delivered
	switch {
	case c.retries >= 0:
		p.DeliveryCount = uint64(c.retries)
	case !c.justID:
		p.DeliveryCount++
	}
	c.group.Assign(ctx.db.Memory(), c.member, p)
	ctx.sendPending(c.key, ctx.args[2], c.name, p)
	c.claimed = append(c.claimed, e)
	ctx.countChange()
	return false
}

// mayClaim reports whether the last delivery of an entry was long enough ago.
func (ctx *commandContext) mayClaim(c *claim, p *stream.Pending) bool {
	return c.idle == 0 || ctx.idle(p.DeliveryTime) >= c.idle
}

// answerClaimed answers with the claimed entries.
func (ctx *commandContext) answerClaimed(c *claim) {
	ctx.out.Array(len(c.claimed))
	for i := range c.claimed {
		if c.justID {
			ctx.streamID(c.claimed[i].ID)
		} else {
			ctx.streamEntry(&c.claimed[i])
		}
	}
}

// claimInteger parses an integer, or answers with an error.
func (ctx *commandContext) claimInteger(arg []byte, failure string) (int64, bool) {
	n, ok := number.ParseInt(arg)
	if !ok {
		ctx.out.Error(failure)
	}
	return n, ok
}

func xclaimCommand(ctx *commandContext) {
	c := claim{delivered: ctx.now, retries: -1}
	if !ctx.beginClaim(&c) {
		return
	}
	idle, ok := ctx.claimInteger(ctx.args[4], errClaimIdle)
	if !ok {
		return
	}
	c.idle = max(idle, 0)
	var ids []stream.ID
	at := 5
	for ; at < len(ctx.args); at++ {
		id, ok := stream.ParseID(ctx.args[at], 0, nil)
		if !ok {
			break
		}
		ids = append(ids, id)
	}
	last, ok := ctx.parseClaim(&c, ctx.args[at:])
	if !ok {
		return
	}
	ctx.spendEntries(c.stream, ids, workDeliver)
	moved, before := last.Compare(c.group.LastID) > 0, ctx.changes
	if moved {
		c.group.LastID = last
		ctx.sendGroupPosition(c.key, ctx.args[2], c.group)
	}
	for _, id := range ids {
		ctx.claimOne(&c, id)
	}
	if moved && ctx.changes == before {
		ctx.countChange()
	}
	ctx.answerClaimed(&c)
}

// parseClaim parses the options of XCLAIM, or answers with an error. LASTID takes effect here.
func (ctx *commandContext) parseClaim(c *claim, args [][]byte) (last stream.ID, ok bool) {
	for ; len(args) > 0; args = args[1:] {
		ok = true
		more := len(args) > 1
		switch {
		case command.IsWord(args[0], "FORCE"):
			c.force = true
		case command.IsWord(args[0], "JUSTID"):
			c.justID = true
		case command.IsWord(args[0], "IDLE") && more:
			args = args[1:]
			c.delivered, ok = ctx.claimInteger(args[0], errClaimIdleOption)
			c.delivered = ctx.now - c.delivered
		case command.IsWord(args[0], "TIME") && more:
			args = args[1:]
			c.delivered, ok = ctx.claimInteger(args[0], errClaimTimeOption)
		case command.IsWord(args[0], "RETRYCOUNT") && more:
			args = args[1:]
			c.retries, ok = ctx.claimInteger(args[0], errClaimRetryOption)
		case command.IsWord(args[0], "LASTID") && more:
			args = args[1:]
			last, ok = ctx.parseID(args[0])
		default:
			ctx.out.Error(errClaimOption(args[0]))
			ok = false
		}
		if !ok {
			return last, false
		}
	}
	if c.delivered < 0 || c.delivered > ctx.now && !ctx.state.foreign { // the clock of another server may be ahead
		c.delivered = ctx.now
	}
	return last, true
}

func xautoclaimCommand(ctx *commandContext) {
	c := claim{delivered: ctx.now, retries: -1}
	idle, ok := ctx.claimInteger(ctx.args[4], errAutoclaimIdle)
	if !ok {
		return
	}
	c.idle = max(idle, 0)
	from, ok := ctx.parseBound(ctx.args[5], false)
	if !ok {
		return
	}
	count, ok := ctx.parseAutoclaim(&c)
	if !ok || !ctx.beginClaim(&c) {
		return
	}
	const tries = 10 // pending entries to look at for each that may be returned
	attempts := count * tries
	ctx.spendAutoclaim(&c, from, attempts, count)
	var missing []stream.ID
	p, more := c.group.NextPending(from)
	for ; more && attempts > 0 && count > 0; attempts-- {
		claimed := len(c.claimed)
		if ctx.claimOne(&c, p.ID) {
			missing = append(missing, p.ID)
			count--
		}
		count -= int64(len(c.claimed) - claimed)
		if from, more = stream.NextID(p.ID); more {
			p, more = c.group.NextPending(from)
		}
	}
	if !more {
		p.ID = stream.ID{}
	}
	ctx.out.Array(3)
	ctx.streamID(p.ID)
	ctx.answerClaimed(&c)
	ctx.out.Array(len(missing))
	for _, id := range missing {
		ctx.streamID(id)
	}
}

// parseAutoclaim parses the options of XAUTOCLAIM, or answers with an error.
func (ctx *commandContext) parseAutoclaim(c *claim) (count int64, ok bool) {
	const most = math.MaxInt64 / 16
	count = 100
	for i := 6; i < len(ctx.args); i++ {
		switch {
		case command.IsWord(ctx.args[i], "COUNT") && i+1 < len(ctx.args):
			i++
			if count, ok = ctx.claimInteger(ctx.args[i], errAutoclaimCount); !ok {
				return 0, false
			}
			if count < 1 || count > most {
				ctx.out.Error(errAutoclaimCount)
				return 0, false
			}
		case command.IsWord(ctx.args[i], "JUSTID"):
			c.justID = true
		default:
			ctx.out.Error(errSyntax)
			return 0, false
		}
	}
	return count, true
}
