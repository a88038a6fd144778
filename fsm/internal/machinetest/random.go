package machinetest

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/watch"
)

// ItemWrapper turns random items into blocking commands, scripts and transactions.
type ItemWrapper struct {
	Rand     *rand.Rand
	Log      *Log
	requests uint64
	watched  []byte // keys that were watched some entries ago
}

// Wrap returns the items for an entry. It wraps some of the given items, and sometimes adds an item that a server would create.
func (w *ItemWrapper) Wrap(items [][]byte) [][]byte {
	var out, together [][]byte
	for _, item := range items {
		if w.Rand.IntN(6) == 0 {
			item = w.script(item)
		}
		if w.mayWait(item) && w.Rand.IntN(4) > 0 {
			w.requests++
			o := logitem.Origin{Node: fmt.Sprintf("n%d", w.Rand.IntN(3)), Incarnation: uint64(w.Rand.IntN(2)), Session: 1, Request: w.requests}
			item = logitem.Append(nil, 0, [][]byte{[]byte("redraft-blocking"), o.Append(nil), item})
		} else if w.Rand.IntN(4) == 0 {
			together = append(together, item)
			continue
		}
		out = append(out, item)
	}
	if len(together) > 0 {
		out = append(out, fsm.Transaction(nil, w.watched, together))
	}
	if w.Rand.IntN(3) == 0 {
		var watchers watch.Watchers
		var client watch.Watcher
		for range 1 + w.Rand.IntN(3) {
			key := watch.Key{DB: w.Rand.IntN(3), Name: fmt.Sprintf("key:%d", w.Rand.IntN(300))}
			watchers.Add(&client, key, w.lookup)
		}
		w.watched = client.AppendKeys(nil, w.Log.State().Index, w.lookup)
	}
	switch w.Rand.IntN(40) {
	case 3:
		out = append(out, RandomUserItem(w.Rand))
	case 0:
		out = append(out, fsm.DropWaiting(fmt.Sprintf("n%d", w.Rand.IntN(3)), 1))
	case 4:
		out = append(out, fsm.NodeAway(fmt.Sprintf("n%d", w.Rand.IntN(3))))
	case 5:
		out = append(out, fsm.NodeReturned(fmt.Sprintf("n%d", w.Rand.IntN(3)), uint64(w.Rand.IntN(2))))
	case 6:
		out = append(out, [][]byte{fsm.StartReplication(), fsm.PingReplicas()}[w.Rand.IntN(2)])
	case 1:
		out = append(out, fsm.Unblock(logitem.Origin{Node: "n1", Session: 1, Request: w.requests}, fsm.UnblockTimeout))
	case 2:
		w.Log.Term++
	}
	return out
}

// mayWait reports whether an item holds a blocking write.
func (w *ItemWrapper) mayWait(item []byte) bool {
	spec, _, _, err := w.Log.Core().Catalog().ReadItem(16, item, nil)
	return err == nil && spec.Is(command.Blocking|command.Write)
}

// lookup implements watch.Lookup.
func (w *ItemWrapper) lookup(db int, key []byte) (exists, expired bool) {
	st := w.Log.State()
	if db >= len(st.Databases) {
		return false, false
	}
	ref, exists := st.Databases[db].Find(key)
	return exists, exists && st.HasExpired(ref)
}

// script wraps an item's command in a script. The script is sent with EVAL, or called by its
// digest.
func (w *ItemWrapper) script(item []byte) []byte {
	h, args, err := logitem.Read(item, nil)
	if err != nil {
		w.Log.T.Fatal(err)
	}
	sources := []string{
		"return redis.pcall(unpack(ARGV))",
		"redis.setresp(3) local v = redis.pcall(unpack(ARGV)) return {tostring(v), cjson.encode(ARGV)}",
		"local t = {} for i = 1, #ARGV do t[ARGV[i]] = i end local s = '' for k, v in pairs(t) do s = s .. k .. v end " +
			"redis.call('set', KEYS[1], s) return redis.pcall(unpack(ARGV))",
		"redis.pcall(unpack(ARGV)) return {math.random(1000000), redis.call('time'), tostring({}), collectgarbage('count') * 1024}",
		"redis.pcall(unpack(ARGV)) local s = 'x' while true do s = s .. s end",
		"redis.pcall(unpack(ARGV)) while true do redis.call('incr', KEYS[1]) end",
		"local co = coroutine.wrap(function(...) coroutine.yield(redis.pcall(...)) error('end') end) co(unpack(ARGV)) return co()",
	}
	source := []byte(sources[w.Rand.IntN(len(sources))])
	words := [][]byte{[]byte("eval"), source, []byte("1"), fmt.Appendf(nil, "string:%d", w.Rand.IntN(60))}
	if w.Rand.IntN(3) == 0 {
		words[0], words[1] = []byte("evalsha"), []byte(lua.Digest(source))
	}
	return fsm.ForScript("default", logitem.Append(nil, h.DB, append(words, args...)))
}

// WriteCommands returns all commands that are logged, except those that empty or swap whole databases. They would run too
// often.
func WriteCommands(table *command.Table) []*command.Spec {
	var out []*command.Spec
	for _, s := range table.Public() {
		if s.IsLogged() && !s.Container() && s.Name != "flushall" && s.Name != "flushdb" && s.Name != "swapdb" {
			out = append(out, s)
		}
	}
	return out
}

// RandomCommand returns a random command with arguments that match its usage line. It uses few keys, so that commands often find an
// existing key.
func RandomCommand(rnd *rand.Rand, specs []*command.Spec) [][]byte {
	if rnd.IntN(2000) == 0 {
		return [][][]byte{{[]byte("swapdb"), []byte("0"), []byte("1")}, {[]byte("flushdb")}}[rnd.IntN(2)]
	}
	spec := specs[rnd.IntN(len(specs))]
	return RandomCall(rnd.IntN, spec, func(a *usage.Argument) []byte {
		if spec.Group == "stream" && rnd.IntN(20) != 0 {
			if arg := StreamArgument(rnd, spec, a); arg != nil {
				return arg
			}
		}
		return RandomArgument(rnd, spec, a)
	})
}

// RandomArgument returns a random argument of a command, or nil if Spec.Random should choose one.
func RandomArgument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	word := func(format string, n int) []byte { return fmt.Appendf(nil, format, rnd.IntN(n)) }
	if spec.InModule() && a.Type != usage.Key {
		return ModuleArgument(rnd.IntN, spec, a)
	}
	switch a.Name {
	case "bit", "operation", "encoding":
		return nil
	case "subcommand":
		return []byte([]string{"GETREG", "DECODE", "ENCODING", "TODENSE"}[rnd.IntN(4)])
	}
	switch a.Type {
	case usage.Key:
		if IsZSetGroup(spec.Group) && rnd.IntN(20) != 0 {
			return word("zset:%d", 60)
		}
		if spec.Group == "generic" || rnd.IntN(20) == 0 {
			return word([]string{"string", "hash", "list", "set", "zset", ModuleGroup(rnd.IntN), ModuleGroup(rnd.IntN)}[rnd.IntN(7)]+":%d", 60)
		}
		return word(spec.Group+":%d", 60)
	case usage.UnixTime, usage.Integer:
		if spec.Group == "hash" && UnknownToRedis70(spec) { // the deadline of fields
			return soonTime(rnd, a.Name)
		}
	}
	switch a.Type {
	case usage.Integer:
		return word("%d", []int{12, 1 << 20}[rnd.IntN(2)])
	case usage.UnixTime:
		return word("17000000%d", 999999)
	}
	if b := zsetArgument(rnd, spec, a); b != nil && !strings.HasPrefix(a.Name, "member") {
		return b
	}
	if a.Name == "field" {
		return word("field:%d", 700)
	}
	if spec.Group == "set" || IsZSetGroup(spec.Group) || a.Name == "pivot" {
		return word([]string{"member:%d", "%d"}[rnd.IntN(2)], 800)
	}
	switch rnd.IntN(8) {
	case 0:
		return bytes.Repeat([]byte{'x'}, rnd.IntN(100))
	case 1:
		return bytes.Repeat([]byte{'y'}, rnd.IntN(40000))
	case 2:
		return fmt.Appendf(nil, "%g", rnd.NormFloat64())
	}
	return word("%d", 1000)
}

// Garbage returns a word that is rarely a valid number or option. As a time, it is invalid, in the past, or far in
// the future, so that no key expires during the test. The two servers that a test compares would not expire a key at the same moment.
func Garbage(rnd *rand.Rand) string {
	all := []string{
		"", " ", "\x00", "\xff\xfe", "a b\r\n", "-1", "-0", "0", "00", "-5", "-10", "+1", " 1", "1 ", "0x10", "1.0", "1e3",
		"9223372036854775807", "9223372036854775806", "-9223372036854775808", "-9223372036854775807",
		"9223372036854775808", "-9223372036854775809", "9223372036854775", "9223372036854776", "18446744073709551615",
		"18446744073709551616", "4294967296", "20000000000", "92233720368547758080", "-9223372036854776",
		"nan", "-nan", "inf", "-inf", "Infinity", "1e400", "1e-400", "1e4932", "1e5000", "-1e4931", "3.14", "-.5", "5.", ".",
		"1e", "0x1p3", "0.1", "1e-20", "123456789012345678901234567890", "*", "[", "[^a", "\\", "key:[0-9]", "**", "string", "HASH",
		"NX", "XX", "GT", "LT", "GET", "EX", "PX", "KEEPTTL", "PERSIST", "FIELDS", "FNX", "COUNT", "MATCH", "TYPE", "WITHVALUES", "REPLACE", "DB",
		"ASYNC", "SYNC", "IDX", "LEN", "MINMATCHLEN", "WITHMATCHLEN", "get", "ENCODING",
		"LEFT", "RIGHT", "before", "AFTER", "RANK", "MAXLEN", "LIMIT",
		"CH", "INCR", "WITHSCORES", "BYSCORE", "REV", "WEIGHTS", "AGGREGATE", "MIN", "SUM", "ASC", "ANY", "WITHDIST", "BYBOX",
		"FROMMEMBER", "m",
	}
	return all[rnd.IntN(len(all))]
}

// DifferentialArgument returns a random argument for a test that compares two servers, or nil if Spec.Random should choose one. The TTLs of
// keys are so far apart that a delay of a few milliseconds between the servers does not change the order of the deadlines.
func DifferentialArgument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	if b := zsetArgument(rnd, spec, a); b != nil {
		return b
	}
	if spec.Group == "stream" {
		if arg := StreamArgument(rnd, spec, a); arg != nil {
			return arg
		}
	}
	switch name := a.Name; {
	case a.Type == usage.Key:
		return RandomKeyOf(rnd, spec.Group)
	case spec.Group == "hash" && (a.Type == usage.UnixTime || strings.HasSuffix(name, "seconds")):
		return soonTime(rnd, name)
	case a.Type == usage.UnixTime && strings.HasSuffix(name, "milliseconds"):
		return fmt.Appendf(nil, "%d", 4_000_000_000_000+rnd.Int64N(1e15))
	case a.Type == usage.UnixTime:
		return fmt.Appendf(nil, "%d", 4_000_000_000+rnd.Int64N(1e12))
	case name == "seconds" || name == "milliseconds":
		return fmt.Appendf(nil, "%d", 1_000_000_000+rnd.Int64N(1e13))
	case spec.Group == "list" && (name == "index" || name == "start" || name == "stop" || name == "rank"):
		return fmt.Appendf(nil, "%d", rnd.IntN(60)-30)
	case spec.Group == "list" && (name == "count" || name == "num-matches"):
		return fmt.Appendf(nil, "%d", rnd.IntN(9)-2)
	case name == "db" || name == "destination-db" || strings.HasPrefix(name, "index"):
		return strconv.AppendInt(nil, int64(rnd.IntN(DifferentialDatabases)), 10)
	case name == "field":
		return fmt.Appendf(nil, "field:%d", rnd.IntN(60))
	case name == "element" && spec.Group == "hyperloglog":
		return fmt.Appendf(nil, "%d", rnd.IntN(20000))
	case name == "pivot" || name == "element" || name == "member":
		return randomElement(rnd)
	case name == "count" && (spec.Name == "hrandfield" || spec.Group == "set"):
		return fmt.Appendf(nil, "%d", rnd.IntN(40)-20)
	case spec.Group == "bitmap" && (name == "offset" || name == "start" || name == "end"):
		return fmt.Appendf(nil, []string{"%d", "%d", "#%d", "-%d"}[rnd.IntN(4)], rnd.IntN([]int{30, 400, 50000}[rnd.IntN(3)]))
	case name == "bit", name == "operation", name == "encoding" && rnd.IntN(2) == 0, spec.Name == "setbit" && name == "value":
		return nil
	case name == "subcommand":
		return []byte([]string{"GETREG", "DECODE", "encoding", "ToDense", "none"}[rnd.IntN(5)])
	case name == "encoding":
		return fmt.Appendf(nil, "%c%d", "iu"[rnd.IntN(2)], 1+rnd.IntN(64))
	case name == "offset":
		return fmt.Appendf(nil, "%d", rnd.IntN(100))
	case strings.HasSuffix(name, "-digest") && rnd.IntN(4) > 0:
		return fmt.Appendf(nil, "%016x", rnd.Uint64())
	case name == "cursor":
		return []byte("0")
	case a.Type == usage.Integer:
		return randomInteger(rnd)
	case a.Type == usage.Double:
		return RandomFloat(rnd)
	case a.Type == usage.Pattern:
		return []byte([]string{"*", "key:*", "*1*", "key:[1-3]?", "f*[^5]", "none", "\\key:1", "*:?"}[rnd.IntN(8)])
	case name == "type":
		return []byte([]string{"string", "hash", "HASH", "list", "set", "none"}[rnd.IntN(6)])
	}
	return RandomText(rnd)
}

// soonTime returns a random deadline that is in the past, or soon in the future. It is only for tests without a
// redis-server.
func soonTime(rnd *rand.Rand, name string) []byte {
	n, unit := rnd.Int64N(2_000_000), int64(1000)
	if strings.HasSuffix(name, "milliseconds") {
		unit = 1
	}
	if strings.HasPrefix(name, "unix-time") {
		n += 1_700_000_000_000 - 100_000
	}
	return strconv.AppendInt(nil, n/unit, 10)
}

// RandomKeyOf returns a random key. Usually it is one of the keys that are set aside for the data type of the given command group.
func RandomKeyOf(rnd *rand.Rand, group string) []byte {
	if (IsZSetGroup(group) || (group == "generic" && rnd.IntN(5) == 0)) && rnd.IntN(30) != 0 {
		return randomZSetKey(rnd)
	}
	const keysPerType = 8 // keys per type; the remaining keys are strings
	types := []string{"hash", "list", "set", "hyperloglog"}
	i := rnd.IntN(differentialKeys)
	at := slices.Index(types, group)
	switch {
	case rnd.IntN(30) == 0: // keep a key of any type
	case at >= 0:
		i = at*keysPerType + rnd.IntN(keysPerType)
	case group == "string", group == "bitmap":
		i = len(types)*keysPerType + rnd.IntN(differentialKeys-len(types)*keysPerType)
	}
	return fmt.Appendf(nil, "key:%d", i)
}

// randomElement returns a random list element or member. Most are from a small set, so that they repeat.
func randomElement(rnd *rand.Rand) []byte {
	switch rnd.IntN(8) {
	case 0:
		return RandomText(rnd)
	case 1, 2, 3:
		return fmt.Appendf(nil, "%d", rnd.IntN(40)-10)
	}
	return fmt.Appendf(nil, "element:%d", rnd.IntN(20))
}

func randomInteger(rnd *rand.Rand) []byte {
	switch rnd.IntN(6) {
	case 0:
		return strconv.AppendInt(nil, int64(rnd.Uint64()), 10)
	case 1:
		return strconv.AppendInt(nil, math.MaxInt64-int64(rnd.IntN(3)), 10)
	}
	return strconv.AppendInt(nil, int64(rnd.IntN(200)-100), 10)
}

// RandomFloat returns a random argument for a floating-point number.
func RandomFloat(rnd *rand.Rand) []byte {
	switch rnd.IntN(4) {
	case 0:
		return fmt.Appendf(nil, "%d", rnd.IntN(100))
	case 1:
		return fmt.Appendf(nil, "%.*f", rnd.IntN(20), rnd.NormFloat64()*1000)
	case 2:
		return fmt.Appendf(nil, "%.*e", rnd.IntN(20), rnd.NormFloat64()*math.Pow10(rnd.IntN(60)-30))
	}
	return fmt.Appendf(nil, "%g", rnd.Float64())
}

// RandomText returns a random value: a number, a string whose length is near an encoding's limit, or
// a very long string.
func RandomText(rnd *rand.Rand) []byte {
	switch rnd.IntN(8) {
	case 0:
		return RandomFloat(rnd)
	case 1, 2:
		return randomInteger(rnd)
	case 3:
		return []byte(Garbage(rnd))
	case 4:
		if rnd.IntN(10) == 0 {
			return RandomBytes(rnd, rnd.IntN(40000))
		}
		return RandomBytes(rnd, 40+rnd.IntN(30))
	}
	return RandomBytes(rnd, rnd.IntN(12))
}

// RandomBytes returns n random bytes. Every other byte is a letter from a to d.
func RandomBytes(rnd *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rnd.IntN(256))
		if i%2 == 0 {
			b[i] = 'a' + b[i]%4
		}
	}
	return b
}

// The number of databases that random commands use, and the total number of keys named key:N.
const (
	DifferentialDatabases = 3
	differentialKeys      = 40
)

// UnknownToRedis70 reports whether redis-server 7.0.15 lacks a command.
func UnknownToRedis70(s *command.Spec) bool {
	if s.Is(command.Own) {
		return true
	}
	major, minor, _ := strings.Cut(s.Since, ".")
	return len(major) > 1 || major > "7" || (major == "7" && !strings.HasPrefix(minor, "0."))
}

// RandomEncodings returns an item that sets redis-version, and the limits on which the encodings of lists and sets depend.
func RandomEncodings(rnd *rand.Rand) []byte {
	oneOf := func(name string, values ...string) fsm.Setting {
		return fsm.Setting{Name: name, Value: values[rnd.IntN(len(values))]}
	}
	return fsm.SetParameters(oneOf(fsm.ParamRedisVersion, "7.0", "8.6", "8.6"), oneOf("list-max-listpack-size", "-1", "-4", "1", "4", "128"),
		oneOf("set-max-intset-entries", "0", "3", "512"), oneOf("set-max-listpack-entries", "0", "4", "128", "128"),
		oneOf("set-max-listpack-value", "2", "64", "999", "999"))
}

// CollectionCommand returns a random write to the lists and sets that FillSlot creates. These values stay near the limits that
// RandomEncodings sets, and are often large enough for a slot move to send their changes as effects.
func CollectionCommand(rnd *rand.Rand, tag string) []string {
	forms := []string{
		"RPUSH l e e e", "LPUSH l e", "LPOP l n", "RPOP l", "LSET l n e", "LINSERT l AFTER e e", "LREM l n e", "LTRIM l n -1",
		"LMOVE l l LEFT RIGHT", "SADD s e", "SADD s n", "SADD s e e e e e", "SREM s e e", "SPOP s", "SPOP s n", "SMOVE s s e",
		"SINTERSTORE s s s", "SUNIONSTORE s s s", "SDIFFSTORE s s s s s",
	}
	words := strings.Fields(forms[rnd.IntN(len(forms))])
	for i, word := range words {
		switch word {
		case "l":
			words[i] = fmt.Sprintf("{%s}list:%d", tag, rnd.IntN(2))
		case "s":
			words[i] = fmt.Sprintf("{%s}set:%d", tag, rnd.IntN(2))
		case "n":
			words[i] = strconv.Itoa(rnd.IntN(6))
		case "e":
			words[i] = strings.Repeat("v", []int{0, 1, 700}[rnd.IntN(3)]) + strconv.Itoa(rnd.IntN(5))
		}
	}
	return words
}

// GrowStreams appends extra copies of the commands that add stream entries and pending entries, so that they are chosen more often.
func GrowStreams(specs []*command.Spec, times int) []*command.Spec {
	weights := map[string]int{"xadd": 15, "xreadgroup": 4, "xgroup|create": 2, "xclaim": 1, "xautoclaim": 1, "xack": 1, "xdel": 1}
	for _, s := range slices.Clone(specs) {
		for range times * weights[s.FullName()] {
			specs = append(specs, s)
		}
	}
	return specs
}

// StreamArgument returns a random argument of a stream command, or nil if any will do. Keys, groups, consumers and
// IDs come from small sets, so that commands often refer to existing ones. Times are 0 or so long that the duration of the test
// does not matter.
func StreamArgument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	pick := func(of ...string) []byte { return []byte(of[rnd.IntN(len(of))]) }
	switch a.Name {
	case "group", "groupname":
		return fmt.Appendf(nil, "g%d", rnd.IntN(2))
	case "consumer", "consumername":
		return fmt.Appendf(nil, "c%d", rnd.IntN(3))
	case "value":
		if rnd.IntN(8) != 0 {
			return fmt.Appendf(nil, "%d", rnd.IntN(100000)-100)
		}
	case "field":
		return fmt.Appendf(nil, "f%d", rnd.IntN(4)/3)
	case "min-idle-time":
		return pick("0", "0", "1000000", "1000000000000")
	case "pid", "iid":
		return pick("a", "b", "c", "d", "")
	case "duration", "maxsize":
		return pick("0", "1", "2", "100", "10001")
	case "ms":
		return pick("0", "5000000")
	case "count":
		return pick("1", "2", "5", "10", "1000", "0", "-1")
	case "entries_read", "entries_added":
		return fmt.Appendf(nil, "%d", rnd.IntN(300)-1)
	case "max_deleted_entry_id", "last-id", "id", "stream-id":
		return streamID(rnd, spec)
	case "threshold":
		if rnd.IntN(2) == 0 {
			return fmt.Appendf(nil, "%d", 20+rnd.IntN(300))
		}
		return fmt.Appendf(nil, "60-%d", rnd.IntN(40))
	}
	if a.Type == usage.Key {
		return fmt.Appendf(nil, "stream:%d", rnd.IntN(6))
	}
	if a.Type != usage.String || (a.Name != "start" && a.Name != "end") {
		return nil
	}
	if rnd.IntN(3) == 0 {
		return pick("-", "+", "(60", "0")
	}
	return append(pick("", "", "("), streamID(rnd, nil)...)
}

// streamID returns a random ID. For XADD, it is usually greater than all others.
func streamID(rnd *rand.Rand, spec *command.Spec) []byte {
	switch {
	case spec != nil && spec.Name == "xadd" && rnd.IntN(10) != 0:
		return []byte("60-*")
	case spec != nil && spec.Name == "xsetid" && rnd.IntN(4) != 0:
		return fmt.Appendf(nil, "60-%d", 100+rnd.IntN(100))
	case spec != nil && strings.HasPrefix(spec.Name, "xread") && rnd.IntN(2) == 0:
		return []byte(map[string]string{"xread": "$", "xreadgroup": ">"}[spec.Name])
	case rnd.IntN(500) == 0:
		return []byte("18446744073709551615-18446744073709551615")
	case rnd.IntN(30) == 0:
		return fmt.Appendf(nil, "%d-%d", rnd.IntN(61), rnd.IntN(3))
	case rnd.IntN(10) == 0:
		return fmt.Appendf(nil, "%d", 58+rnd.IntN(3))
	}
	return fmt.Appendf(nil, "60-%d", rnd.IntN(130))
}

// randomZSetKey returns a random key of a sorted set.
func randomZSetKey(rnd *rand.Rand) []byte { return fmt.Appendf(nil, "zset:%d", rnd.IntN(8)) }

// IsZSetGroup reports whether a group of commands is about sorted sets.
func IsZSetGroup(group string) bool { return group == "sorted-set" || group == "geo" }

// zsetArgument returns a random argument of a command on sorted sets, or nil if any will do.
func zsetArgument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	if !IsZSetGroup(spec.Group) {
		return nil
	}
	switch name := a.Name; {
	case a.Type == usage.Key:
		if a.Multiple && rnd.IntN(5) == 0 {
			return RandomKeyOf(rnd, "set") // an input may be a set
		}
		return nil
	case strings.HasPrefix(name, "member"):
		return RandomMember(rnd)
	case name == "score" || name == "increment" || name == "weight":
		return randomScore(rnd)
	case name == "min" || name == "max" || name == "start" || name == "stop":
		switch {
		case a.Type == usage.Double:
			return RandomScoreBound(rnd)
		case strings.HasSuffix(spec.Name, "lex"):
			return RandomLexBound(rnd)
		}
		return strconv.AppendInt(nil, int64(rnd.IntN(40)-20), 10)
	case name == "offset" || name == "count":
		return strconv.AppendInt(nil, int64(rnd.IntN(24)-4), 10)
	case name == "longitude":
		return fmt.Appendf(nil, "%.*f", rnd.IntN(18), rnd.Float64()*40-20)
	case name == "latitude":
		return fmt.Appendf(nil, "%.*f", rnd.IntN(18), rnd.Float64()*40-20)
	case name == "radius" || name == "width" || name == "height":
		return fmt.Appendf(nil, "%.*f", rnd.IntN(4), rnd.Float64()*math.Pow10(rnd.IntN(8)))
	}
	return nil
}

// RandomMember returns a random member of a sorted set.
func RandomMember(rnd *rand.Rand) []byte {
	switch rnd.IntN(20) {
	case 0:
		return RandomText(rnd)
	case 1, 2, 3, 4, 5, 6:
		return strconv.AppendInt(nil, int64(rnd.IntN(60)-30), 10)
	}
	return fmt.Appendf(nil, "member:%d", rnd.IntN(40))
}

func randomScore(rnd *rand.Rand) []byte {
	switch rnd.IntN(10) {
	case 0:
		return []byte([]string{"inf", "-inf", "+inf", "-0", "1e300", "0x1p3", "Infinity", "1e-310"}[rnd.IntN(8)])
	case 1, 2, 3:
		return RandomFloat(rnd)
	}
	return strconv.AppendInt(nil, int64(rnd.IntN(30)-10), 10)
}

// RandomScoreBound returns a random bound of a range of scores.
func RandomScoreBound(rnd *rand.Rand) []byte {
	b := randomScore(rnd)
	switch rnd.IntN(8) {
	case 0:
		return []byte([]string{"", "(", " 1", "1 ", "nan", "(inf", "1e999", "\x00", "1\x00x", "((1"}[rnd.IntN(10)])
	case 1, 2, 3:
		return append([]byte{'('}, b...)
	}
	return b
}

// RandomLexBound returns a random bound of a lexicographical range.
func RandomLexBound(rnd *rand.Rand) []byte {
	switch rnd.IntN(8) {
	case 0:
		return []byte([]string{"", "+x", "-\x00", "a", "[", "(", "[\xff"}[rnd.IntN(7)])
	case 1, 2:
		return []byte("-")
	case 3, 4:
		return []byte("+")
	}
	return append([]byte{"[("[rnd.IntN(2)]}, RandomMember(rnd)...)
}

// RandomUserItem returns an item that changes users or the parameters that affect them. Some of the items contain errors.
func RandomUserItem(rnd *rand.Rand) []byte {
	words := []string{"on", "off", "nopass", "resetpass", "#" + strings.Repeat("a", 64), "!" + strings.Repeat("a", 64), "~k*", "%R~*",
		"%RW~*", "allkeys", "resetkeys", "&c", "allchannels", "resetchannels", "+@all", "-@all", "+get", "-get", "+config|get", "+select|0",
		"-@read", "+@unheard", "clearselectors", "reset", "sanitize-payload", "skip-sanitize-payload"}
	names := []string{acl.Default, "a", "b", "c"}
	name := names[rnd.IntN(len(names))]
	var rules []string
	for range rnd.IntN(5) {
		if w := words[rnd.IntN(len(words))]; rnd.IntN(6) == 0 && strings.ContainsAny(w[:1], "~%&+-") {
			rules = append(rules, "(", w, ")")
		} else {
			rules = append(rules, w)
		}
	}
	switch rnd.IntN(8) {
	case 0:
		return fsm.DeleteUsers(names[1+rnd.IntN(3)], "a")
	case 1:
		return fsm.SetParameters(fsm.Setting{Name: fsm.ParamRequirePass, Value: []string{"", "secret"}[rnd.IntN(2)]},
			fsm.Setting{Name: fsm.ParamChannels, Value: []string{"allchannels", "resetchannels"}[rnd.IntN(2)]})
	case 2:
		users := acl.New()
		if u, err := acl.NewUser(name, 0, false).Change(rules, false); err == nil {
			users = users.With(u)
		}
		return fsm.ReplaceUsers(users)
	}
	return fsm.SetUser(name, rules)
}
