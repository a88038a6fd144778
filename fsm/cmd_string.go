package fsm

import (
	"math"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func stringCommands() []*command.Spec {
	const (
		w  = command.Write | command.DenyOOM
		wf = w | command.Fast
		r  = command.ReadOnly
	)
	read := command.OneKey(command.RO | command.Access)
	modify := command.OneKey(command.RW | command.Access | command.Update)
	replace := command.OneKey(command.OW | command.Update)
	return []*command.Spec{
		{Name: "set", Group: "string", Since: "1.0.0", Complexity: "O(1)", Flags: w, Handler: handler(setCommand),
			Replicate: replicator(asSet),
			Usage:     "key value [NX | XX] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
			Summary:   "Set the string value of a key",
			Keys:      command.SetKey()},
		{Name: "get", Usage: "key", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Return the string value of a key", Flags: r | command.Fast, Keys: read, Handler: handler(getCommand)},
		{Name: "getset", Usage: "key value", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Deprecated: "6.2.0", ReplacedBy: "`SET` with the `!GET` argument",
			Summary: "Set the string value of a key, and return the old one", Flags: wf, Keys: modify, Handler: handler(getsetCommand),
			Replicate: replicator(asSet)},
		{Name: "getdel", Usage: "key", Group: "string", Since: "6.2.0", Complexity: "O(1)",
			Summary: "Return the string value of a key, and delete the key", Flags: command.Write | command.Fast,
			Keys: command.OneKey(command.RW | command.Access | command.Delete), Handler: handler(getdelCommand),
			Replicate: replicator(asDeadline)},
		{Name: "getex", Group: "string", Since: "6.2.0", Complexity: "O(1)",
			Usage:   "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
			Summary: "Return the string value of a key, and set or remove its expiration time", Flags: command.Write | command.Fast,
			Keys: modify, Handler: handler(getexCommand), Replicate: replicator(asDeadline)},
		{Name: "setnx", Usage: "key value", Group: "string", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Set the string value of a key unless the key exists", Flags: wf,
			Keys: command.OneKey(command.OW | command.Insert), Handler: handler(setnxCommand), Replicate: replicator(asIs)},
		{Name: "setex", Usage: "key seconds value", Group: "string", Since: "2.0.0", Complexity: "O(1)",
			Summary: "Set the string value of a key that expires after some seconds", Flags: w, Keys: replace, Handler: handler(setexCommand),
			Replicate: replicator(asSet)},
		{Name: "psetex", Usage: "key milliseconds value", Group: "string", Since: "2.6.0", Complexity: "O(1)",
			Summary: "Set the string value of a key that expires after some milliseconds", Flags: w, Keys: replace, Handler: handler(psetexCommand),
			Replicate: replicator(asSet)},
		{Name: "mget", Usage: "key [key ...]", Group: "string", Since: "1.0.0", Complexity: "O(N) for N keys",
			Summary: "Return the string values of several keys", Flags: r | command.Fast, Tips: []string{"request_policy:multi_shard"},
			Keys: command.KeyRange(1, -1, 1, command.RO|command.Access), Handler: handler(mgetCommand)},
		{Name: "mset", Usage: "key value [key value ...]", Group: "string", Since: "1.0.1", Complexity: "O(N) for N keys",
			Summary: "Set the string values of several keys", Flags: w,
			Tips: []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
			Keys: command.KeyRange(1, -1, 2, command.OW|command.Update), Handler: handler(msetCommand), Replicate: replicator(asIs)},
		{Name: "msetnx", Usage: "key value [key value ...]", Group: "string", Since: "1.0.1", Complexity: "O(N) for N keys",
			Summary: "Set the string values of several keys if none of them exists", Flags: w,
			Tips: []string{"request_policy:multi_shard", "response_policy:agg_min"},
			Keys: command.KeyRange(1, -1, 2, command.OW|command.Insert), Handler: handler(msetnxCommand), Replicate: replicator(asIs)},
		{Name: "strlen", Usage: "key", Group: "string", Since: "2.2.0", Complexity: "O(1)",
			Summary: "Return the length of a string in bytes", Flags: r | command.Fast,
			Keys: command.OneKey(command.RO), Handler: handler(strlenCommand)},
		{Name: "append", Usage: "key value", Group: "string", Since: "2.0.0", Complexity: "O(1) amortized",
			Summary: "Append to a string; a missing key counts as an empty string", Flags: wf,
			Keys: command.OneKey(command.RW | command.Insert), Handler: handler(appendCommand), Replicate: replicator(asIs)},
		{Name: "getrange", Usage: "key start end", Group: "string", Since: "2.4.0", Complexity: "O(N) for N bytes returned",
			Summary: "Return a part of a string", Flags: r, Keys: read, Handler: handler(getrangeCommand)},
		{Name: "substr", Usage: "key start end", Group: "string", Since: "1.0.0", Complexity: "O(N) for N bytes returned",
			Summary: "Return a part of a string", Flags: r, Keys: read,
			Deprecated: "2.0.0", ReplacedBy: "`GETRANGE`", Handler: handler(getrangeCommand)},
		{Name: "setrange", Usage: "key offset value", Group: "string", Since: "2.2.0", Complexity: "O(N) for a string of N bytes",
			Summary: "Overwrite a part of a string", Flags: w,
			Keys: command.OneKey(command.RW | command.Update), Handler: handler(setrangeCommand), Replicate: replicator(asIs)},
	}
}

// setOptions are the options of SET and GETEX.
type setOptions struct {
	nx, xx, get, keepTTL, persist bool
	unit                          string // EX, PX, EXAT or PXAT; empty for none
	time                          []byte
}

// parse parses the options. GETEX has some of those of SET, and PERSIST.
func (o *setOptions) parse(args [][]byte, getex bool) bool {
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case command.IsWord(word, "NX") && !o.xx && !getex:
			o.nx = true
		case command.IsWord(word, "XX") && !o.nx && !getex:
			o.xx = true
		case command.IsWord(word, "GET") && !getex:
			o.get = true
		case command.IsWord(word, "KEEPTTL") && !getex && o.unit == "":
			o.keepTTL = true
		case command.IsWord(word, "PERSIST") && getex && o.unit == "":
			o.persist = true
		default:
			unit := timeUnit(word)
			if unit == "" || o.unit != "" && o.unit != unit || o.keepTTL || o.persist || i+1 == len(args) {
				return false
			}
			i++
			o.unit, o.time = unit, args[i]
		}
	}
	return true
}

// timeUnit returns the option EX, PX, EXAT or PXAT in upper case, or an empty string if word is none of them.
func timeUnit(word []byte) string {
	for _, u := range []string{"EX", "PX", "EXAT", "PXAT"} {
		if command.IsWord(word, u) {
			return u
		}
	}
	return ""
}

// deadline returns the deadline that EX, PX, EXAT or PXAT stands for, in ms since the epoch, 0 without one. If the time is
// invalid, it answers with an error.
func (ctx *commandContext) deadline(unit string, text []byte) (at int64, ok bool) {
	if unit == "" {
		return 0, true
	}
	n, ok := ctx.integer(text)
	if !ok {
		return 0, false
	}
	if (unit == "EX" || unit == "EXAT") && n > 0 {
		if n > math.MaxInt64/1000 {
			n = 0
		}
		n *= 1000
	}
	if (unit == "EX" || unit == "PX") && n > 0 {
		if n > math.MaxInt64-ctx.now {
			n = 0
		} else {
			n += ctx.now
		}
	}
	if n <= 0 {
		ctx.out.Error(errExpire(ctx.name()))
		return 0, false
	}
	return n, true
}

func setCommand(ctx *commandContext) {
	var o setOptions
	if len(ctx.args) > 3 && !o.parse(ctx.args[3:], false) {
		ctx.out.Error(errSyntax)
		return
	}
	at, ok := ctx.deadline(o.unit, o.time)
	if !ok {
		return
	}
	key, v := ctx.args[1], ctx.args[2]
	ref, found := ctx.lookupWrite(key)
	if o.get {
		if found && ref.Type() != keyspace.TypeString {
			ctx.out.Error(errWrongType)
			return
		}
		ctx.bulkOrNull(ref, found)
	}
	if o.nx && found || o.xx && !found {
		if !o.get {
			ctx.out.Null()
		}
		return
	}
	if o.keepTTL && found {
		at = ref.Deadline()
	}
	ctx.db.PutString(key, v, at)
	ctx.wasSet(key, o.unit != "")
	if !o.get {
		ctx.out.Status("OK")
	}
}

// wasSet counts and announces that a string was set, with a deadline or without.
func (ctx *commandContext) wasSet(key []byte, deadline bool) {
	ctx.touched(key)
	ctx.event(EventString, "set", key)
	if deadline {
		ctx.event(EventGeneric, "expire", key)
	}
}

// bulkOrNull answers with the string at ref if found is set, and with null otherwise.
func (ctx *commandContext) bulkOrNull(ref keyspace.Ref, found bool) {
	if found {
		text := ctx.text(ref)
		ctx.spendBytes(len(text))
		ctx.out.Bulk(text)
	} else {
		ctx.out.Null()
	}
}

func getCommand(ctx *commandContext) {
	if ref, found, ok := ctx.lookupTyped(ctx.args[1], keyspace.TypeString); ok {
		ctx.bulkOrNull(ref, found)
	}
}

func getsetCommand(ctx *commandContext) {
	ref, found, ok := ctx.lookupTypedForRead(ctx.args[1], keyspace.TypeString)
	if !ok {
		return
	}
	ctx.bulkOrNull(ref, found)
	ctx.db.PutString(ctx.args[1], ctx.args[2], 0)
	ctx.wasSet(ctx.args[1], false)
}

func getdelCommand(ctx *commandContext) {
	ref, found, ok := ctx.lookupTypedForRead(ctx.args[1], keyspace.TypeString) // as Redis does: it counts as a hit or a miss
	if !ok {
		return
	}
	ctx.bulkOrNull(ref, found)
	if found {
		ctx.db.Delete(ref)
		ctx.touched(ctx.args[1])
		ctx.event(EventGeneric, "del", ctx.args[1])
	}
}

func getexCommand(ctx *commandContext) {
	var o setOptions
	if !o.parse(ctx.args[2:], true) {
		ctx.out.Error(errSyntax)
		return
	}
	ref, found, ok := ctx.lookupTyped(ctx.args[1], keyspace.TypeString)
	if !ok {
		return
	}
	if !found {
		ctx.out.Null()
		return
	}
	at, ok := ctx.deadline(o.unit, o.time)
	if !ok {
		return
	}
	ctx.bulkOrNull(ref, found)
	event := "expire"
	switch {
	case at != 0 && ctx.hasPassed(at):
		event = "del"
		ctx.db.Delete(ref)
	case at != 0:
		ctx.db.SetDeadline(ref, at)
	case o.persist && ref.Deadline() != 0:
		event = "persist"
		ctx.db.SetDeadline(ref, 0)
	default:
		return
	}
	ctx.touched(ctx.args[1])
	ctx.event(EventGeneric, event, ctx.args[1])
}

func setnxCommand(ctx *commandContext) {
	if _, found := ctx.lookupWrite(ctx.args[1]); found {
		ctx.out.Int(0)
		return
	}
	ctx.db.PutString(ctx.args[1], ctx.args[2], 0)
	ctx.wasSet(ctx.args[1], false)
	ctx.out.Int(1)
}

func setexCommand(ctx *commandContext)  { ctx.setFor("EX") }
func psetexCommand(ctx *commandContext) { ctx.setFor("PX") }

// setFor executes SETEX and PSETEX.
func (ctx *commandContext) setFor(unit string) {
	at, ok := ctx.deadline(unit, ctx.args[2])
	if !ok {
		return
	}
	ctx.touchReplaced(ctx.args[1])
	ctx.db.PutString(ctx.args[1], ctx.args[3], at)
	ctx.wasSet(ctx.args[1], true)
	ctx.out.Status("OK")
}

func mgetCommand(ctx *commandContext) {
	ctx.parts = ctx.parts[:0]
	for _, key := range ctx.args[1:] {
		var p part
		if ref, found := ctx.lookup(key); found && ref.Type() == keyspace.TypeString {
			p = part{ctx.db.ValueAt(ref), true}
		}
		ctx.parts = append(ctx.parts, p)
	}
	ctx.answerParts()
}

// part is one element of an answer, or null.
type part struct {
	value.Value
	there bool
}

// answerParts answers with an array of ctx.parts. The answer begins when all of them are known, so their size can be
// counted first.
func (ctx *commandContext) answerParts() {
	size := 0
	for i := range ctx.parts {
		size += ctx.parts[i].Len()
	}
	ctx.spendBytes(size)
	ctx.out.Array(len(ctx.parts))
	for i := range ctx.parts {
		if p := &ctx.parts[i]; p.there {
			ctx.out.Bulk(p.Bytes(ctx.digits[:]))
		} else {
			ctx.out.Null()
		}
	}
}

func msetCommand(ctx *commandContext) {
	if len(ctx.args)%2 == 0 {
		ctx.out.Error(errArity("mset"))
		return
	}
	ctx.setPairs()
	ctx.out.Status("OK")
}

func msetnxCommand(ctx *commandContext) {
	if len(ctx.args)%2 == 0 {
		ctx.out.Error(errArity("msetnx"))
		return
	}
	for i := 1; i < len(ctx.args); i += 2 {
		if _, found := ctx.lookupWrite(ctx.args[i]); found {
			ctx.out.Int(0)
			return
		}
	}
	ctx.setPairs()
	ctx.out.Int(1)
}

func (ctx *commandContext) setPairs() {
	for i := 1; i < len(ctx.args); i += 2 {
		ctx.touchReplaced(ctx.args[i])
		ctx.db.PutString(ctx.args[i], ctx.args[i+1], 0)
		ctx.wasSet(ctx.args[i], false)
	}
}

func strlenCommand(ctx *commandContext) {
	ref, found, ok := ctx.lookupTyped(ctx.args[1], keyspace.TypeString)
	switch {
	case !ok:
	case !found:
		ctx.out.Int(0)
	default:
		ctx.out.Int(int64(len(ctx.text(ref))))
	}
}

func appendCommand(ctx *commandContext) {
	key, tail := ctx.args[1], ctx.args[2]
	ref, found, ok := ctx.lookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	if !found {
		ctx.db.PutString(key, tail, 0)
		ctx.touched(key)
		ctx.event(EventString, "append", key)
		ctx.out.Int(int64(len(tail)))
		return
	}
	old := ctx.text(ref)
	if !ctx.lengthAllowed(int64(len(old)), int64(len(tail))) {
		return
	}
	ctx.out.Int(int64(len(old) + len(tail)))
	ctx.splice(ref, key, old, len(old), tail)
	ctx.touched(key)
	ctx.event(EventString, "append", key)
}

// lengthAllowed reports whether a string may have a+b bytes. If not, it answers with an error.
func (ctx *commandContext) lengthAllowed(a, b int64) bool {
	if a > math.MaxInt64-b || a+b > ctx.state.parameters.protoMaxBulk {
		ctx.out.Error(errTooLong)
		return false
	}
	return true
}

// splice writes v into the string at key, beginning at offset. old is the present value. A gap is filled with zero bytes.
func (ctx *commandContext) splice(ref keyspace.Ref, key, old []byte, offset int, v []byte) {
	if ctx.db.Splice(ref, offset, v) {
		return
	}
	ctx.scratch = value.Splice(append(ctx.scratch[:0], old...), offset, v)
	ctx.db.PutRaw(key, ctx.scratch, ref.Deadline())
}

// spendGrowth counts the work of making a string longer. New memory costs several times as much as a copy.
func (ctx *commandContext) spendGrowth(from, to int) { ctx.spendBytes(8 * max(0, to-from)) }

func setrangeCommand(ctx *commandContext) {
	key, v := ctx.args[1], ctx.args[3]
	offset, ok := ctx.integer(ctx.args[2])
	if !ok {
		return
	}
	if offset < 0 {
		ctx.out.Error(errOffset)
		return
	}
	ref, found, ok := ctx.lookupTyped(key, keyspace.TypeString)
	if !ok {
		return
	}
	var old []byte
	if found {
		old = ctx.text(ref)
	}
	if len(v) == 0 {
		ctx.out.Int(int64(len(old)))
		return
	}
	if !ctx.lengthAllowed(offset, int64(len(v))) {
		return
	}
	ctx.spendGrowth(len(old), int(offset)+len(v))
	ctx.out.Int(max(int64(len(old)), offset+int64(len(v))))
	if found {
		ctx.splice(ref, key, old, int(offset), v)
	} else {
		ctx.db.PutRaw(key, value.Splice(nil, int(offset), v), 0)
	}
	ctx.touched(key)
	ctx.event(EventString, "setrange", key)
}

func getrangeCommand(ctx *commandContext) {
	start, ok := ctx.integer(ctx.args[2])
	if !ok {
		return
	}
	end, ok := ctx.integer(ctx.args[3])
	if !ok {
		return
	}
	ref, found, ok := ctx.lookupTyped(ctx.args[1], keyspace.TypeString)
	if !ok {
		return
	}
	if !found {
		ctx.out.Text("")
		return
	}
	s := substring(ctx.text(ref), start, end)
	ctx.spendBytes(len(s))
	ctx.out.Bulk(s)
}

// substring returns the part of s between two indexes, both included. Negative ones count from the end.
func substring(s []byte, start, end int64) []byte {
	n := int64(len(s))
	if start < 0 && end < 0 && start > end {
		return nil
	}
	if start < 0 {
		start = max(0, n+start)
	}
	if end < 0 {
		end = max(0, n+end)
	}
	end = min(end, n-1)
	if start > end || n == 0 {
		return nil
	}
	return s[start : end+1]
}

// integer parses an integer argument, or answers with an error.
func (ctx *commandContext) integer(arg []byte) (int64, bool) {
	n, ok := number.ParseInt(arg)
	if !ok {
		ctx.out.Error(errNotInteger)
	}
	return n, ok
}
