package streams

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// asIsSince70 is call.AsIs for a command with options that Redis 6.2 does not know. For that version, the value of its key is sent instead.
func asIsSince70(ctx *call.Context) {
	if ctx.Parameters.ReplicaVersion >= call.Redis70 {
		call.AsIs(ctx)
		return
	}
	ctx.SendOwnKey()
}

// sendAdded sends XADD for the newest entry of the stream s. If entries were trimmed, it names the number that is left:
// how many an approximate limit removes depends on the sizes of nodes.
func sendAdded(ctx *call.Context, key []byte, s *stream.Stream, pairs [][]byte, trimmed bool) {
	if !ctx.State.Replicating() {
		return
	}
	args := [][]byte{key}
	if trimmed {
		args = append(args, []byte("MAXLEN"), call.Decimal(s.Len()))
	}
	ctx.Send("XADD", append(append(args, stream.AppendID(nil, s.LastID)), pairs...)...)
}

// asTrim sends XTRIM with the number of entries that are left.
func asTrim(ctx *call.Context) {
	ref, _ := ctx.DB.Find(ctx.Args[1])
	ctx.Send("XTRIM", ctx.Args[1], []byte("MAXLEN"), call.Decimal(ctx.DB.StreamAt(ref).Len()))
}

// sendLastID sends XSETID for the stream s. The stream is sent as a whole if it has no entries, because Redis keeps what is left of its
// trimmed ones. It is also sent as a whole if the id is below the newest deleted id, because Redis 7.2 and later refuse such an XSETID.
func sendLastID(ctx *call.Context, s *stream.Stream, belowDeleted bool) {
	switch {
	case !ctx.State.Replicating():
	case s.Len() == 0 || belowDeleted:
		ctx.SendOwnKey()
	default:
		asIsSince70(ctx)
	}
}

// sendPending sends that an entry is pending for a consumer, with the time and the number of its deliveries.
func sendPending(ctx *call.Context, key, group, consumer []byte, p stream.Pending) {
	if ctx.State.Replicating() {
		ctx.Send("XCLAIM", key, group, consumer, []byte("0"), stream.AppendID(nil, p.ID), []byte("TIME"), call.Decimal(p.DeliveryTime),
			[]byte("RETRYCOUNT"), call.Decimal(int64(p.DeliveryCount)), []byte("FORCE"), []byte("JUSTID"))
	}
}

// sendGroupPosition sends how far the group g, which has the given name, has read.
func sendGroupPosition(ctx *call.Context, key, name []byte, g *stream.Group) {
	if !ctx.State.Replicating() {
		return
	}
	args := [][]byte{[]byte("SETID"), key, name, stream.AppendID(nil, g.LastID)}
	if ctx.Parameters.ReplicaVersion >= call.Redis70 {
		args = append(args, []byte("ENTRIESREAD"), call.Decimal(max(g.EntriesRead, stream.ReadUnknown)))
	}
	ctx.Send("XGROUP", args...)
}
