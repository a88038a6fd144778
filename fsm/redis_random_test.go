package fsm

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
)

// command returns a random command. One in four has an error in one place.
func (d *differential) command(specs []*command.Spec) []string {
	rnd := d.commands
	spec := specs[rnd.IntN(len(specs))]
	if strings.HasPrefix(spec.Name, "flush") && rnd.IntN(20) != 0 {
		spec = specs[rnd.IntN(len(specs))]
	}
	args := spec.Random(rnd.IntN, func(a *usage.Argument) []byte {
		if d.with.is86 && spec.Group == "hash" && (a.Type == usage.UnixTime || strings.HasSuffix(a.Name, "seconds")) {
			return farFieldTime(rnd, a.Name)
		}
		return differentialArgument(rnd, spec, a)
	})
	words := make([]string, len(args))
	for i, a := range args {
		words[i] = string(a)
	}
	words = zrangeLine(rnd, words)
	if len(words) > 1 && rnd.IntN(4) == 0 && !strings.HasPrefix(words[1], "lex:") {
		words = corrupt(rnd, words)
	}
	return words
}

// corrupt replaces, repeats, adds or removes a word.
func corrupt(rnd *rand.Rand, words []string) []string {
	i := 1 + rnd.IntN(len(words)-1)
	switch rnd.IntN(8) {
	case 0:
		return append(words[:i:i], words[i-1:]...)
	case 1:
		return append(words[:i:i], words[i+1:]...)
	case 2:
		return append(words, garbage(rnd))
	case 3:
		return append(words, words[i:]...)
	case 4:
		words[i] = strings.ToLower(words[i])
	default:
		words[i] = garbage(rnd)
	}
	return words
}

// garbage returns a word that is rarely a valid number or option. As a time, it is invalid, in the past, or far in
// the future, so that no key expires during the test. Two servers would not notice that at the same time.
func garbage(rnd *rand.Rand) string {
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

// differentialArgument returns a random argument, or nil if Spec.Random should choose one. Relative times differ
// so much that the milliseconds between the two servers do not change their order.
func differentialArgument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	if b := zsetArgument(rnd, spec, a); b != nil {
		return b
	}
	if spec.Group == "stream" {
		if arg := streamArgument(rnd, spec, a); arg != nil {
			return arg
		}
	}
	switch name := a.Name; {
	case a.Type == usage.Key:
		return randomKeyOf(rnd, spec.Group)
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
		return strconv.AppendInt(nil, int64(rnd.IntN(differentialDatabases)), 10)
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
		return randomFloat(rnd)
	case a.Type == usage.Pattern:
		return []byte([]string{"*", "key:*", "*1*", "key:[1-3]?", "f*[^5]", "none", "\\key:1", "*:?"}[rnd.IntN(8)])
	case name == "type":
		return []byte([]string{"string", "hash", "HASH", "list", "set", "none"}[rnd.IntN(6)])
	}
	return randomText(rnd)
}

// farFieldTime returns a random time for a hash field that does not pass during a test. Fields have a lower limit than keys.
func farFieldTime(rnd *rand.Rand, name string) []byte {
	ms := 4e12 + rnd.Int64N(6e13)
	if !strings.HasSuffix(name, "milliseconds") {
		ms /= 1000
	}
	return strconv.AppendInt(nil, ms, 10)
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

// randomKeyOf returns a random key. Usually it is one of those for the types of the command's group.
func randomKeyOf(rnd *rand.Rand, group string) []byte {
	if (isZSetGroup(group) || group == "generic" && rnd.IntN(5) == 0) && rnd.IntN(30) != 0 {
		return randomZSetKey(rnd)
	}
	const each = 8 // keys of a type; what is left is for strings
	types := []string{"hash", "list", "set", "hyperloglog"}
	i := rnd.IntN(differentialKeys)
	switch at := slices.Index(types, group); {
	case rnd.IntN(30) == 0:
	case at >= 0:
		i = at*each + rnd.IntN(each)
	case group == "string", group == "bitmap":
		i = len(types)*each + rnd.IntN(differentialKeys-len(types)*each)
	}
	return fmt.Appendf(nil, "key:%d", i)
}

// randomElement returns a random list element or member. Most are from a small set, so that they repeat.
func randomElement(rnd *rand.Rand) []byte {
	switch rnd.IntN(8) {
	case 0:
		return randomText(rnd)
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

func randomFloat(rnd *rand.Rand) []byte {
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

// randomText returns a random value: a number, a string with a length near that at which the encoding changes, or
// a very long string.
func randomText(rnd *rand.Rand) []byte {
	switch rnd.IntN(8) {
	case 0:
		return randomFloat(rnd)
	case 1, 2:
		return randomInteger(rnd)
	case 3:
		return []byte(garbage(rnd))
	case 4:
		if rnd.IntN(10) == 0 {
			return randomBytes(rnd, rnd.IntN(40000))
		}
		return randomBytes(rnd, 40+rnd.IntN(30))
	}
	return randomBytes(rnd, rnd.IntN(12))
}

func randomBytes(rnd *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(rnd.IntN(256))
		if i%2 == 0 {
			b[i] = 'a' + b[i]%4
		}
	}
	return b
}
