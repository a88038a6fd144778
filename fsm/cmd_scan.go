package fsm

import (
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

func scanCommands() []*command.Spec {
	const r = command.ReadOnly
	return []*command.Spec{
		{Name: "scan", Usage: "cursor [MATCH pattern] [COUNT count] [TYPE type]", Group: "generic", Since: "2.8.0",
			Complexity: "O(1) for a call, O(N) for all N keys", Flags: r,
			Summary: "Iterate over the keys of a database",
			Tips:    []string{"nondeterministic_output", "request_policy:special"}, Handler: handler(scanCommand),
			Hooks:   slotHooks{slot: cursorSlot, allKeys: inDatabase0},
			Differs: "Cursors are valid on all nodes, and after a restart. An empty cursor, or one with a sign, is an error: `ERR invalid cursor`."},
		{Name: "keys", Usage: "pattern", Group: "generic", Since: "1.0.0", Complexity: "O(N) for N keys in the database",
			Summary: "Return all keys that match a pattern", Flags: r, Categories: command.CatDangerous,
			Tips: []string{"request_policy:all_shards", "nondeterministic_output_order"}, Handler: handler(keysCommand),
			Hooks: slotHooks{allKeys: inDatabase0}, Differs: "The order is the same on all nodes."},
		{Name: "randomkey", Group: "generic", Since: "1.0.0", Complexity: "O(1)",
			Summary: "Return a random key", Flags: r, Hooks: slotHooks{allKeys: inDatabase0},
			Tips: []string{"request_policy:all_shards", "nondeterministic_output"}, Handler: handler(randomkeyCommand)},
	}
}

// scanOptions are the options of SCAN, SSCAN, HSCAN and ZSCAN.
type scanOptions struct {
	count   int
	pattern []byte // nil for all
	typ     []byte // nil for all; an option of SCAN only
}

// parseScan parses the options, or answers with an error.
func (ctx *commandContext) parseScan(args [][]byte, withType bool) (o scanOptions, ok bool) {
	o.count = 10
	for i := 0; i < len(args); i += 2 {
		switch {
		case i+1 == len(args):
			ctx.out.Error(errSyntax)
			return o, false
		case command.IsWord(args[i], "COUNT"):
			n, ok := ctx.integer(args[i+1])
			if !ok {
				return o, false
			}
			if n < 1 {
				ctx.out.Error(errSyntax)
				return o, false
			}
			o.count = int(n)
		case command.IsWord(args[i], "MATCH"):
			o.pattern = args[i+1]
		case command.IsWord(args[i], "TYPE") && withType:
			o.typ = args[i+1]
		default:
			ctx.out.Error(errSyntax)
			return o, false
		}
	}
	return o, true
}

// matches reports whether a name matches a pattern. It counts the work, which can be the product of their lengths.
func (ctx *commandContext) matches(pattern, name []byte) bool {
	return ctx.spendMatching(func(limit int) (bool, int) { return glob.MatchWithin(pattern, name, limit) })
}

// spendMatching calls match and counts its work. match gives up after limit tries, and returns how many it has made.
func (ctx *commandContext) spendMatching(match func(limit int) (ok bool, tries int)) bool {
	const triesPerUnit = 4
	affordable := min(max(ctx.budget, 0), math.MaxInt/triesPerUnit-1)
	ok, tries := match(triesPerUnit*int(affordable) + triesPerUnit - 1)
	if !ctx.countsAll() {
		ctx.spend(int64(tries / triesPerUnit)) // which does not change the budget if that was more than is left
		return ok
	}
	ctx.overspend(int64(tries / triesPerUnit))
	ctx.spend(0)
	return ok
}

// cursor parses the cursor of a scan, or answers with an error.
func (ctx *commandContext) cursor(arg []byte) (uint64, bool) {
	n, err := strconv.ParseUint(string(arg), 10, 64)
	if err != nil {
		ctx.out.Error(errCursor)
	}
	return n, err == nil
}

// scanner scans a value from a cursor on, over about count positions. It calls show with the parts of the answer for each
// element, first the name that a pattern is compared with. It returns the next cursor, 0 at the end.
type scanner func(cursor uint32, count int, show func(name value.Value, rest ...value.Value)) uint32

// scanValue executes a scan of a value's elements. open looks up the value; its results are like those of typed.
func (ctx *commandContext) scanValue(open func(key []byte) (scan scanner, found, ok bool)) {
	cursor, ok := ctx.cursor(ctx.args[2])
	if !ok {
		return
	}
	scan, there, ok := open(ctx.args[1])
	if !ok {
		return
	}
	var o scanOptions
	if there { // as in Redis, options are not checked for a key that does not exist
		if o, ok = ctx.parseScan(ctx.args[3:], false); !ok {
			return
		}
	}
	var found []value.Value
	next := uint32(0)
	if there && cursor <= math.MaxUint32 {
		next = scan(uint32(cursor), o.count, func(name value.Value, rest ...value.Value) {
			ctx.visit(name)
			if o.pattern == nil || ctx.matches(o.pattern, name.Bytes(ctx.digits[:])) {
				found = append(append(found, name), rest...)
			}
		})
	}
	size := 0
	for _, v := range found {
		size += v.Len()
	}
	ctx.spend(int64(len(found)*workVisit + size/bytesPerUnit))
	ctx.out.Array(2)
	ctx.out.Bulk(strconv.AppendUint(ctx.digits[:0], uint64(next), 10))
	ctx.out.Array(len(found))
	for _, v := range found {
		ctx.out.Bulk(v.Bytes(ctx.digits[:]))
	}
}

// cursorSlot returns the slot that the cursor of a SCAN points into, or command.NoSlot.
func cursorSlot(args [][]byte) int {
	cursor, err := strconv.ParseUint(string(args[1]), 10, 64)
	if err != nil || cursor>>32 >= command.Slots {
		return command.NoSlot
	}
	return int(cursor >> 32)
}

func scanCommand(ctx *commandContext) {
	cursor, ok := ctx.cursor(ctx.args[1])
	if !ok {
		return
	}
	o, ok := ctx.parseScan(ctx.args[2:], true)
	if !ok {
		return
	}
	var keys, due [][]byte
	typ := string(o.typ)        // converted once, because it may be long
	scan := ctx.db.ScanToHidden // the server goes on at the group that owns the next slot
	if ctx.scripted {
		scan = ctx.db.Scan
	}
	next := scan(cursor, o.count, func(ref keyspace.Ref) {
		key := ctx.db.Key(ref)
		ctx.spend(workKey)
		if ctx.hasExpired(ref) {
			due = append(due, key)
			return
		}
		if o.pattern != nil && !ctx.matches(o.pattern, key) || o.typ != nil && !strings.EqualFold(typ, ref.Type().String()) {
			return
		}
		keys = append(keys, key)
	})
	ctx.spendKeys(keys...)
	ctx.out.Array(2)
	ctx.out.Bulk(strconv.AppendUint(ctx.digits[:0], next, 10))
	ctx.bulks(keys)
	for _, key := range due {
		if ref, found := ctx.db.Find(key); found {
			ctx.deleteExpired(ref)
		}
	}
}

// spendKeys counts the bytes of keys before they are returned. The command that added a long key counted them once, but the
// key may be returned any number of times.
func (ctx *commandContext) spendKeys(keys ...[]byte) {
	if !ctx.countsAll() {
		return
	}
	size := 0
	for _, key := range keys {
		size += len(key)
	}
	ctx.spendBytes(size)
}

// bulks answers with an array of strings.
func (ctx *commandContext) bulks(all [][]byte) {
	ctx.out.Array(len(all))
	for _, b := range all {
		ctx.out.Bulk(b)
	}
}

func keysCommand(ctx *commandContext) {
	pattern := ctx.args[1]
	all := string(pattern) == "*"
	var keys [][]byte
	const tables = 1000 // work of looking at every slot
	ctx.spend(tables + int64(ctx.db.Len())*workKey)
	ctx.db.Each(func(ref keyspace.Ref) {
		key := ctx.db.Key(ref)
		if (all || ctx.matches(pattern, key)) && !ctx.hasExpired(ref) {
			keys = append(keys, key)
		}
	})
	ctx.spendKeys(keys...)
	ctx.bulks(keys)
}

func randomkeyCommand(ctx *commandContext) {
	const tries = 100 // in case most keys have expired
	for range tries {
		if ctx.db.Len() == 0 {
			break
		}
		if ref := ctx.db.Nth(ctx.random.IntN(ctx.db.Len())); !ctx.hasExpired(ref) {
			key := ctx.db.Key(ref)
			ctx.spendKeys(key)
			ctx.out.Bulk(key)
			return
		}
	}
	ctx.out.Null()
}
