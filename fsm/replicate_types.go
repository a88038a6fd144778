package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// This file has the replicators that rewrite commands, by data type; see replicate.go. Most of them send the result of the command,
// so they do not depend on its conditions and options.

// asSet sends the string at the command's key, with its deadline as an absolute time.
func asSet(ctx *commandContext) {
	key := ctx.args[1]
	switch ref, found := ctx.db.Find(key); {
	case !found:
		ctx.send("DEL", key)
	case ref.Deadline() == 0:
		ctx.send("SET", key, ctx.text(ref))
	default:
		ctx.send("SET", key, ctx.text(ref), []byte("PXAT"), decimal(ref.Deadline()))
	}
}

// asDeadline sends the deadline of the command's key, or that the key was deleted.
func asDeadline(ctx *commandContext) {
	key := ctx.args[1]
	switch ref, found := ctx.db.Find(key); {
	case !found:
		ctx.send("DEL", key)
	case ref.Deadline() == 0:
		ctx.send("PERSIST", key)
	default:
		ctx.send("PEXPIREAT", key, decimal(ref.Deadline()))
	}
}

// asField sends the field that the command names after its key.
func asField(ctx *commandContext) {
	h := ctx.storedHash()
	ctx.sendFieldValues(&h, ctx.args[2:3])
	ctx.sendFieldDeadlines(&h, ctx.args[2:3], false)
}

// asDeletedFields sends HDEL.
func asDeletedFields(ctx *commandContext) {
	h := ctx.storedHash()
	ctx.sendMissingFields(&h, ctx.args[2:])
}

// asFieldDeadlines sends the deadlines of the fields that the command names after FIELDS, or that the fields were deleted.
func asFieldDeadlines(ctx *commandContext) {
	h, fields := ctx.storedHash(), ctx.afterFieldCount()
	ctx.sendFieldDeadlines(&h, fields, true)
	ctx.sendMissingFields(&h, fields)
}

// asFields sends the fields of HSETEX. It sends HSET before HDEL. Otherwise the hash could become empty on the replica, which would delete
// the key and lose its deadline.
func asFields(ctx *commandContext) {
	h, pairs := ctx.storedHash(), ctx.afterFieldCount()
	fields := make([][]byte, len(pairs)/2)
	for i := range fields {
		fields[i] = pairs[2*i]
	}
	ctx.sendFieldValues(&h, fields)
	ctx.sendFieldDeadlines(&h, fields, false)
	ctx.sendMissingFields(&h, fields)
}

// storedHash returns the hash at the command's key as a replica has it: with the fields that have expired and are not deleted yet.
func (ctx *commandContext) storedHash() value.Hash {
	if ref, found := ctx.db.Find(ctx.args[1]); found {
		return ctx.db.HashAt(ref)
	}
	return value.NewHash(ctx.db.Memory())
}

// afterFieldCount returns the arguments after FIELDS and its number. The handler has checked that they are there.
func (ctx *commandContext) afterFieldCount() [][]byte {
	at := 2
	for !command.IsWord(ctx.args[at], "FIELDS") {
		at++
	}
	return ctx.args[at+2:]
}

// sendFieldValues sends HSET for those of the fields that exist. That removes their deadlines.
func (ctx *commandContext) sendFieldValues(h *value.Hash, fields [][]byte) {
	args := [][]byte{ctx.args[1]}
	for _, field := range fields {
		if v, ok := h.Get(field); ok {
			args = append(args, field, v.Bytes(nil))
		}
	}
	if len(args) > 1 {
		ctx.send("HSET", args...)
	}
}

// sendMissingFields sends HDEL for those of the fields that do not exist.
func (ctx *commandContext) sendMissingFields(h *value.Hash, fields [][]byte) {
	args := [][]byte{ctx.args[1]}
	for _, field := range fields {
		if !h.Exists(field) {
			args = append(args, field)
		}
	}
	if len(args) > 1 {
		ctx.send("HDEL", args...)
	}
}

// sendFieldDeadlines sends the deadlines of those of the fields that exist. With persist, it also sends that a field has none.
//
// Below Redis 7.4 the stream has no deadlines of fields, only HDEL when a field has expired. But a replica of a newer version may have got
// a deadline with its full sync. With persist, HSET is sent to remove that deadline.
func (ctx *commandContext) sendFieldDeadlines(h *value.Hash, fields [][]byte, persist bool) {
	if ctx.state.parameters.replicaVersion < redis74 {
		var lost LeftOut
		for _, field := range fields {
			if at, _ := h.Deadline(field); at != 0 {
				lost.FieldDeadlines++
			}
		}
		ctx.machine.reportLeftOut(ctx.state.parameters.streamRDBVersion(), lost)
		if persist {
			ctx.sendFieldValues(h, fields)
		}
		return
	}
	key := ctx.args[1]
	for _, field := range fields {
		switch at, found := h.Deadline(field); {
		case at != 0:
			ctx.send("HPEXPIREAT", key, decimal(at), []byte("FIELDS"), []byte("1"), field)
		case found && persist:
			ctx.sendFieldValues(h, [][]byte{field}) // a replica ignores HPERSIST if the old deadline has passed by its clock
		}
	}
}

// sendExpiredFields sends HDEL for fields that have expired, in place of the whole hash.
func (m *Machine) sendExpiredFields(db int, key []byte, fields [][]byte) {
	if m.state.replicating() {
		m.state.replication.Command(db, "HDEL", append([][]byte{key}, fields...)...)
		m.state.replication.EndItem()
		m.unsent.clear()
	}
}

// asPop returns a replicator for a command that pops from the first of several keys that has elements. It sends the command with the
// given name for that key.
func asPop(name string) replicator {
	return func(ctx *commandContext) { ctx.send(name, ctx.machine.unsent.keys[0].name) }
}

// asMultiPop is asPop for a command that has a count, and says at which end it pops: LMPOP, ZMPOP, and their blocking forms.
func asMultiPop(ctx *commandContext) {
	end := ctx.args[len(ctx.args)-1]
	if last := end[len(end)-1]; '0' <= last && last <= '9' {
		end = ctx.args[len(ctx.args)-3] // COUNT and a number follow it
	}
	for _, pop := range [][2]string{{"LEFT", "LPOP"}, {"RIGHT", "RPOP"}, {"MIN", "ZPOPMIN"}, {"MAX", "ZPOPMAX"}} {
		if command.IsWord(end, pop[0]) {
			ctx.send(pop[1], ctx.machine.unsent.keys[0].name, decimal(int(ctx.changes)))
		}
	}
}

// withoutTimeout returns a replicator for a blocking command whose last argument is the timeout. It sends the command with the given
// name and the other arguments.
func withoutTimeout(name string) replicator {
	return func(ctx *commandContext) { ctx.send(name, ctx.args[1:len(ctx.args)-1]...) }
}

// sendRemoved sends SREM for members of the set at key.
func (ctx *commandContext) sendRemoved(key []byte, members ...value.Value) {
	if s := &ctx.state.replication; s.Open() {
		s.Begin(ctx.number, "SREM", 1+len(members))
		s.Argument(key)
		for _, v := range members {
			s.Argument(v.Bytes(ctx.digits[:]))
		}
	}
}

// sendRemovedRanks sends ZREMRANGEBYRANK for the ranks in [from, to).
func (ctx *commandContext) sendRemovedRanks(key []byte, from, to int) {
	if ctx.state.replicating() && to > from {
		ctx.send("ZREMRANGEBYRANK", key, decimal(from), decimal(to-1))
	}
}

// sendAdded sends XADD for the newest entry of the stream s. If entries were trimmed, it names the number that is left:
// how many an approximate limit removes depends on the sizes of nodes.
func (ctx *commandContext) sendAdded(key []byte, s *stream.Stream, pairs [][]byte, trimmed bool) {
	if !ctx.state.replicating() {
		return
	}
	args := [][]byte{key}
	if trimmed {
		args = append(args, []byte("MAXLEN"), decimal(s.Len()))
	}
	ctx.send("XADD", append(append(args, stream.AppendID(nil, s.LastID)), pairs...)...)
}

// asTrim sends XTRIM with the number of entries that are left.
func asTrim(ctx *commandContext) {
	ref, _ := ctx.db.Find(ctx.args[1])
	ctx.send("XTRIM", ctx.args[1], []byte("MAXLEN"), decimal(ctx.db.StreamAt(ref).Len()))
}

// sendLastID sends XSETID for the stream s. The stream is sent as a whole if it has no entries, because Redis keeps what is left of its
// trimmed ones. It is also sent as a whole if the id is below the newest deleted id, because Redis 7.2 and later refuse such an XSETID.
func (ctx *commandContext) sendLastID(s *stream.Stream, belowDeleted bool) {
	switch {
	case !ctx.state.replicating():
	case s.Len() == 0 || belowDeleted:
		ctx.sendOwnKey()
	default:
		asIsSince70(ctx)
	}
}

// sendPending sends that an entry is pending for a consumer, with the time and the number of its deliveries.
func (ctx *commandContext) sendPending(key, group, consumer []byte, p stream.Pending) {
	if ctx.state.replicating() {
		ctx.send("XCLAIM", key, group, consumer, []byte("0"), stream.AppendID(nil, p.ID), []byte("TIME"), decimal(p.DeliveryTime),
			[]byte("RETRYCOUNT"), decimal(int64(p.DeliveryCount)), []byte("FORCE"), []byte("JUSTID"))
	}
}

// sendGroupPosition sends how far the group g, which has the given name, has read.
func (ctx *commandContext) sendGroupPosition(key, name []byte, g *stream.Group) {
	if !ctx.state.replicating() {
		return
	}
	args := [][]byte{[]byte("SETID"), key, name, stream.AppendID(nil, g.LastID)}
	if ctx.state.parameters.replicaVersion >= redis70 {
		args = append(args, []byte("ENTRIESREAD"), decimal(max(g.EntriesRead, stream.ReadUnknown)))
	}
	ctx.send("XGROUP", args...)
}
