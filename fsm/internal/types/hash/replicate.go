package hash

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot"
)

// asField replicates the field that the command names after its key, by sending the field's value and deadline.
func asField(ctx *call.Context) {
	h := storedHash(ctx)
	sendFieldValues(ctx, &h, ctx.Args[2:3])
	sendFieldDeadlines(ctx, &h, ctx.Args[2:3], false)
}

// asDeletedFields replicates HDEL. It sends only those of the named fields that are absent from the hash after the command.
func asDeletedFields(ctx *call.Context) {
	h := storedHash(ctx)
	sendMissingFields(ctx, &h, ctx.Args[2:])
}

// asFieldDeadlines sends the deadlines of the fields that the command names after FIELDS, or their deletion.
func asFieldDeadlines(ctx *call.Context) {
	h := storedHash(ctx)
	fields := afterFieldCount(ctx, 1)
	sendFieldDeadlines(ctx, &h, fields, true)
	sendMissingFields(ctx, &h, fields)
}

// asFields sends the fields of HSETEX. It sends HSET before HDEL. Otherwise the hash could become empty on the replica, which would delete
// the key and lose its deadline.
func asFields(ctx *call.Context) {
	h := storedHash(ctx)
	fields := namesOf(afterFieldCount(ctx, 2))
	sendFieldValues(ctx, &h, fields)
	sendFieldDeadlines(ctx, &h, fields, false)
	sendMissingFields(ctx, &h, fields)
}

// storedHash returns the hash at the command's key as a replica sees it, including fields that have expired but are not deleted yet.
func storedHash(ctx *call.Context) value.Hash {
	if ref, found := ctx.DB.Find(ctx.Args[1]); found {
		return ctx.DB.HashAt(ref)
	}
	return value.NewHash(ctx.DB.Memory())
}

// afterFieldCount returns the arguments that follow FIELDS and its count. Each field takes argsPerField arguments. The handler has already
// validated them.
func afterFieldCount(ctx *call.Context, argsPerField int64) [][]byte {
	at := 2
	for !command.IsWord(ctx.Args[at], "FIELDS") {
		at++
	}
	n, _ := number.ParseInt(ctx.Args[at+1])
	return ctx.Args[at+2:][:n*argsPerField]
}

// sendFieldValues sends HSET for those of the given fields that exist. HSET removes their deadlines on the replica.
func sendFieldValues(ctx *call.Context, h *value.Hash, fields [][]byte) {
	args := [][]byte{ctx.Args[1]}
	for _, field := range fields {
		if v, ok := h.Get(field); ok {
			args = append(args, field, v.Bytes(nil))
		}
	}
	if len(args) > 1 {
		ctx.Send("HSET", args...)
	}
}

// sendMissingFields sends HDEL for the given fields that do not exist.
func sendMissingFields(ctx *call.Context, h *value.Hash, fields [][]byte) {
	args := [][]byte{ctx.Args[1]}
	for _, field := range fields {
		if !h.Exists(field) {
			args = append(args, field)
		}
	}
	if len(args) > 1 {
		ctx.Send("HDEL", args...)
	}
}

// sendFieldDeadlines sends the deadlines of the given fields that exist. With persist, it also removes the deadline from the replica's
// copy of a field that has no deadline here.
//
// For versions below Redis 7.4, the replication stream has no field deadlines, only HDEL when a field has expired. But a replica of a
// newer version may have received a deadline with its full sync. With persist, HSET is sent to remove that deadline.
func sendFieldDeadlines(ctx *call.Context, h *value.Hash, fields [][]byte, persist bool) {
	for version := range ctx.Receivers() {
		sendFieldDeadlinesTo(ctx, version, h, fields, persist)
	}
}

func sendFieldDeadlinesTo(ctx *call.Context, version int, h *value.Hash, fields [][]byte, persist bool) {
	if version < call.Redis74 {
		var lost snapshot.LeftOut
		for _, field := range fields {
			if at, _ := h.Deadline(field); at != 0 {
				lost.FieldDeadlines++
			}
		}
		ctx.Host.ReportLeftOut(ctx.Parameters.StreamRDBVersion(), lost)
		if persist {
			sendFieldValues(ctx, h, fields)
		}
		return
	}
	key := ctx.Args[1]
	for _, field := range fields {
		at, found := h.Deadline(field)
		switch {
		case at != 0:
			// Send the value again, because a Redis server that receives the change late has deleted the field at its old deadline.
			if persist && version == call.ChangeFeed {
				sendFieldValues(ctx, h, [][]byte{field})
			}
			ctx.Send("HPEXPIREAT", key, call.Decimal(at), []byte("FIELDS"), []byte("1"), field)
		case found && persist:
			sendFieldValues(ctx, h, [][]byte{field}) // not HPERSIST, which a replica ignores if the old deadline has passed by its clock
		}
	}
}
