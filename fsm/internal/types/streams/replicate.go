package streams

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/idempotence"
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot"
)

// asIsSince70 is like call.AsIs, but for a command with options that Redis 6.2 does not know. A replica of that version is sent the key's
// whole value instead of the command.
func asIsSince70(ctx *call.Context) {
	for version := range ctx.Receivers() {
		if version >= call.Redis70 {
			call.AsIs(ctx)
		} else {
			ctx.SendOwnKey()
		}
	}
}

// sendAdded sends XADD for the newest entry of the stream s. If entries were trimmed, it sends the exact remaining length,
// because the result of an approximate trim depends on the sizes of the stream's nodes.
func sendAdded(ctx *call.Context, key []byte, s *stream.Stream, pairs [][]byte, trimmed bool) {
	if !ctx.State.Sends() {
		return
	}
	args := [][]byte{key}
	if trimmed {
		args = append(args, []byte("MAXLEN"), call.Decimal(s.Len()))
	}
	ctx.Send("XADD", append(append(args, stream.AppendID(nil, s.LastID)), pairs...)...)
}

// sendTrim sends XTRIM with the number of entries that are left. acked lists the entries that a trim with ACKED removed. If that trim kept
// an entry older than one that it removed, a length cannot describe the result. sendTrim then sends XTRIM with MINID and ACKED, or XDEL if
// the receiver is older than Redis 8.6.
func sendTrim(ctx *call.Context, s *stream.Stream, acked []stream.ID) {
	for version := range ctx.Receivers() {
		if len(acked) == 0 || s.Len() == 0 || acked[len(acked)-1].Compare(s.FirstID) < 0 {
			ctx.Send("XTRIM", ctx.Args[1], []byte("MAXLEN"), call.Decimal(s.Len()))
		} else if end, ok := stream.NextID(acked[len(acked)-1]); ok && version >= call.Redis86 {
			ctx.Send("XTRIM", ctx.Args[1], []byte("MINID"), stream.AppendID(nil, end), []byte("ACKED"))
		} else {
			sendDeleted(ctx, acked)
		}
	}
}

// sendDeleted sends XDEL for entries of the command's key.
func sendDeleted(ctx *call.Context, ids []stream.ID) {
	if !ctx.State.Sends() {
		return
	}
	const maxIDs = 1000 // per command; Redis 6.2 limits the number of arguments
	for chunk := range slices.Chunk(ids, maxIDs) {
		args := [][]byte{ctx.Args[1]}
		for _, id := range chunk {
			args = append(args, stream.AppendID(nil, id))
		}
		ctx.Send("XDEL", args...)
	}
}

// sendMessage tells replicas which entry was created for a message of an idempotent producer. XADD with IDMP would not do: a
// replica that still has an expired record for the message would drop the entry.
func sendMessage(ctx *call.Context, m *message, id stream.ID) {
	for version := range ctx.Receivers() {
		switch {
		case version == call.ChangeFeed: // skip: a Redis that applies the feed late still has the expired record, and rejects the new one
		case version >= call.Redis86:
			ctx.Send("XIDMPRECORD", ctx.Args[1], []byte(m.producer), []byte(m.name), stream.AppendID(nil, id))
		default:
			ctx.Host.ReportLeftOut(ctx.Parameters.StreamRDBVersion(), snapshot.LeftOut{Producers: 1})
		}
	}
}

// sendRetention sends XCFGSET to replicas that support it.
func sendRetention(ctx *call.Context, key []byte, r idempotence.Retention) {
	for version := range ctx.Receivers() {
		if version >= call.Redis86 {
			ctx.Send("XCFGSET", key, []byte(optionSeconds), call.Decimal(r.Seconds), []byte(optionRecords), call.Decimal(r.Records))
		}
	}
}

// asGroupChange sends XGROUP CREATE or SETID, followed by any state that a replica could not derive from the command's options.
func asGroupChange(ctx *call.Context) {
	const withoutOptions = 5
	asIsSince70(ctx)
	if len(ctx.Args) == withoutOptions {
		return
	}
	key, name := ctx.Args[2], ctx.Args[3]
	s := streamOfKey(ctx, key)
	if g := s.Group(name); ctx.Dialect().Streams.LimitsEntriesRead && g.EntriesRead == int64(s.EntriesAdded) {
		sendGroupPosition(ctx, key, name, g)
	}
	if r := s.Producers.Retention(); s.EntriesAdded == 0 && !r.IsDefault() { // MKSTREAM may have created the stream
		sendRetention(ctx, key, r)
	}
}

// sendLastID sends XSETID for the stream s. It sends the whole stream instead in two cases: if the stream has no entries, because Redis
// keeps remnants of trimmed entries, and if the new ID is below the greatest deleted ID (belowDeleted), because Redis 7.2 and later reject
// such an XSETID.
func sendLastID(ctx *call.Context, s *stream.Stream, belowDeleted bool) {
	switch {
	case !ctx.State.Sends():
	case s.Len() == 0 || belowDeleted:
		ctx.SendOwnKey()
	default:
		asIsSince70(ctx)
	}
}

// sendPending tells replicas that an entry is pending for a consumer, with the time and the number of its deliveries.
func sendPending(ctx *call.Context, key, group, consumer []byte, p stream.Pending) {
	if ctx.State.Sends() {
		ctx.Send("XCLAIM", key, group, consumer, []byte("0"), stream.AppendID(nil, p.ID), []byte("TIME"), call.Decimal(p.DeliveryTime),
			[]byte("RETRYCOUNT"), call.Decimal(int64(p.DeliveryCount)), []byte("FORCE"), []byte("JUSTID"))
	}
}

// sendGroupPosition sends how far the group g, which has the given name, has read.
func sendGroupPosition(ctx *call.Context, key, name []byte, g *stream.Group) {
	for version := range ctx.Receivers() {
		args := [][]byte{[]byte("SETID"), key, name, stream.AppendID(nil, g.LastID)}
		if version >= call.Redis70 {
			args = append(args, []byte("ENTRIESREAD"), call.Decimal(max(g.EntriesRead, stream.ReadUnknown)))
		}
		ctx.Send("XGROUP", args...)
	}
}
