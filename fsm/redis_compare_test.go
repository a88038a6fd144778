package fsm_test

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// compareBeforeNextCommand reports whether a reply must be compared before another command changes the data.
func compareBeforeNextCommand(s *command.Spec) bool {
	switch s.FullName() {
	case "scan", "hscan", "sscan", "randomkey", "hrandfield", "hgetall", "hkeys", "hvals", "srandmember",
		"zscan", "zrandmember", "vrandmember", "object|idletime":
		return true
	}
	return false
}

// compareStep fails the test unless the replies to a command are equivalent.
func (d *differential) compareStep(c *machinetest.RedisClient, s *step) {
	d.lag = max(d.lag, time.Now().UnixMilli()-d.log.Stamp)
	d.Helper()
	if errorLine(s.ours, s.words) == errorLine(s.theirs, s.words) {
		return
	}
	if s.ours[0] != '-' && s.theirs[0] != '-' && d.equivalentReplies(c, s) {
		return
	}
	d.fail(s, "%v: got\n%.1000s\nRedis replies\n%.1000s", s, s.ours, s.theirs)
}

// errorLine returns a reply, or a normalized error. If redis-server repeats one of the words in an error, it leaves out
// what follows a zero byte in that word, and replaces line breaks.
func errorLine(answer string, words []string) string {
	if answer[0] != '-' {
		return answer
	}
	if name := words[0]; strings.Contains(answer, "wrong number of arguments") { // Redis names VSIM and its relatives in upper case
		answer = strings.Replace(answer, strings.ToUpper(name), name, 1)
	}
	for _, word := range words {
		if head, _, found := strings.Cut(word, "\x00"); found {
			answer = strings.ReplaceAll(answer, "'"+word+"'", "'"+head+"'")
		}
	}
	answer, _, _ = strings.Cut(answer, "\x00") // a word without quotes ends the error
	return strings.TrimRight(strings.Map(func(c rune) rune {
		if c == '\r' || c == '\n' {
			return ' '
		}
		return c
	}, answer), " ")
}

// sharedObject is the reply of redis-server to OBJECT REFCOUNT for a small integer. All keys with that value share one object.
const sharedObject = ":2147483647\n"

// equivalentReplies compares replies that may differ between two servers with the same data, such as times and random members.
func (d *differential) equivalentReplies(c *machinetest.RedisClient, s *step) bool {
	tolerance := 10_000 + d.lag // ms
	switch s.spec.FullName() {
	case "ttl", "expiretime":
		return near(s.ours, s.theirs, tolerance/1000)
	case "pttl", "pexpiretime":
		return near(s.ours, s.theirs, tolerance)
	case "httl", "hexpiretime":
		return slices.EqualFunc(strings.Fields(s.ours), strings.Fields(s.theirs), equalOrNear(tolerance/1000))
	case "hpttl", "hpexpiretime":
		return slices.EqualFunc(strings.Fields(s.ours), strings.Fields(s.theirs), equalOrNear(tolerance))
	case "object|idletime":
		// In seconds, by two different clocks. The idle time of a shared object says nothing about the key.
		return near(s.ours, s.theirs, tolerance/1000) || s.ours[0] == ':' && c.Ask("OBJECT", "REFCOUNT", s.words[2]) == sharedObject
	case "object|refcount":
		sharedWithReply := d.with.is86 && s.theirs[0] == ':' // Redis 8.6 does not copy a long string into replies that wait
		return (s.theirs == sharedObject || sharedWithReply) && s.ours == ":1\n"
	case "dump":
		return s.ours[0] == '"' && s.theirs[0] == '"' // TestDumpAndRedis compares the values
	case "memory|usage":
		return s.ours[:2] >= ":1" && s.theirs[:2] >= ":1" // both are numbers above 0
	case "xpending":
		return sameTimes(s.ours, s.theirs, tolerance, beforePendingTime)
	case "xinfo|consumers":
		return sameTimes(s.ours, s.theirs, tolerance, beforeConsumerTime)
	case "xinfo|stream":
		return sameTimes(s.ours, s.theirs, tolerance, nil)
	case "keys", "smembers", "sunion", "sinter", "sdiff":
		return sameSet(s.ours, s.theirs, 1)
	case "hkeys", "hvals":
		return !d.packed(s.words[1]) && sameSet(s.ours, s.theirs, 1)
	case "hgetall":
		return !d.packed(s.words[1]) && sameSet(s.ours, s.theirs, 2)
	case "randomkey":
		key, ok := machinetest.Unquote(s.ours)
		return ok && s.theirs != "_\n" && c.Ask("EXISTS", key) == ":1\n"
	case "scan", "sscan":
		return d.sameScan(c, s, 1)
	case "hscan", "zscan":
		if slices.ContainsFunc(s.words, func(w string) bool { return strings.EqualFold(w, "NOVALUES") }) {
			return d.sameScan(c, s, 1)
		}
		return d.sameScan(c, s, 2)
	case "hrandfield", "zrandmember":
		return d.sameRandomFields(s)
	case "srandmember":
		return d.sameMembers(s, d.log.Ask("SMEMBERS", s.words[1]))
	}
	return s.spec.Group == vectorSetGroup && d.equivalentVectorSetReplies(s)
}

// doubleLine matches a line of a recorded reply that contains a double.
var doubleLine = regexp.MustCompile(`^( *),(.*)$`)

// near reports whether both replies are integers from 0 that differ by at most tolerance.
func near(a, b string, tolerance int64) bool {
	x, errX := strconv.ParseInt(strings.Trim(a, ":\n"), 10, 64)
	y, errY := strconv.ParseInt(strings.Trim(b, ":\n"), 10, 64)
	return errX == nil && errY == nil && x >= 0 && y >= 0 && x-y <= tolerance && y-x <= tolerance
}

func equalOrNear(tolerance int64) func(a, b string) bool {
	return func(a, b string) bool { return a == b || near(a, b, tolerance) }
}

// packed reports whether a hash is a listpack, which has a defined order.
func (d *differential) packed(key string) bool {
	return d.log.Ask("OBJECT", "ENCODING", key) == "\"listpack\"\n"
}

// elements returns the lines of a recorded reply except the first, in sorted order. It joins as many lines as
// together says, such as 2 for fields and values.
func elements(answer string, together int) []string {
	lines := strings.Split(strings.TrimSuffix(answer, "\n"), "\n")[1:]
	var out []string
	for part := range slices.Chunk(lines, together) {
		out = append(out, strings.Join(part, "\n"))
	}
	slices.Sort(out)
	return out
}

// sameSet reports whether two recorded replies have the same first line and, in any order, the same elements.
func sameSet(a, b string, together int) bool {
	return strings.SplitN(a, "\n", 2)[0] == strings.SplitN(b, "\n", 2)[0] &&
		slices.Equal(elements(a, together), elements(b, together))
}

// sameScan compares complete scans with the options of a step, from cursor 0 to the end.
func (d *differential) sameScan(c *machinetest.RedisClient, s *step, together int) bool {
	all := func(ask func(words ...string) string) []string {
		words := slices.Clone(s.words)
		at := 1
		if s.spec.Name != "scan" {
			at = 2
		}
		words[at] = "0"
		var found []string
		for {
			answer := ask(words...)
			lines := strings.SplitN(answer, "\n", 3) // *2, the cursor, the rest
			if len(lines) < 3 {
				return []string{answer}
			}
			found = append(found, elements(lines[2], together)...)
			words[at], _ = machinetest.Unquote(lines[1])
			if words[at] == "0" {
				break
			}
		}
		slices.Sort(found)
		return slices.Compact(found)
	}
	return slices.Equal(all(d.log.Ask), all(c.Ask))
}

// sameRandomFields compares replies to HRANDFIELD or ZRANDMEMBER. They must have the same form and number of
// fields. All must exist, and none may be repeated unless the count is negative.
func (d *differential) sameRandomFields(s *step) bool {
	a, b := strings.Split(s.ours, "\n"), strings.Split(s.theirs, "\n")
	if len(a) != len(b) || a[0] != b[0] && len(s.words) > 2 {
		return false
	}
	fields, pairs := d.log.Ask("HKEYS", s.words[1]), d.log.Ask("HGETALL", s.words[1])
	if s.spec.Name == "zrandmember" {
		fields = d.log.Ask("ZRANGE", s.words[1], "0", "-1")
		pairs = d.run([]string{"ZRANGE", s.words[1], "0", "-1", "WITHSCORES"}, false)
		for i, line := range a { // use strings for scores, as in RESP2
			if m := doubleLine.FindStringSubmatch(line); m != nil {
				score, _ := strconv.ParseFloat(m[2], 64)
				a[i] = m[1] + strconv.Quote(string(d.log.M.Dialect().AppendDouble(nil, score)))
			}
		}
	}
	every, indent := 1, "  "
	switch {
	case len(s.words) == 2:
		return strings.Contains(fields, "  "+a[0]+"\n")
	case len(s.words) == 4:
		every = 2
		if strings.HasPrefix(a[1], "  *") { // in RESP3, each pair is an array
			every, indent = 3, "    "
		}
	}
	seen := map[string]bool{}
	for part := range slices.Chunk(a[1:len(a)-1], every) {
		text := strings.Join(part, "\n")
		if every == 3 {
			text = strings.Join(part[1:], "\n")
		}
		text = strings.ReplaceAll(text, indent+`"`, `  "`)
		if !strings.Contains(pairs, text+"\n") || seen[text] && s.words[2][0] != '-' {
			return false
		}
		seen[text] = true
	}
	return true
}

// sameMembers compares replies to SRANDMEMBER or VRANDMEMBER. They must have the same number of members. Each must be in the reply
// all, and none may be repeated unless the count is negative.
func (d *differential) sameMembers(s *step, all string) bool {
	a, b := strings.Split(s.ours, "\n"), strings.Split(s.theirs, "\n")
	if len(a) != len(b) {
		return false
	}
	if len(s.words) == 2 {
		return strings.Contains(all, "  "+a[0]+"\n")
	}
	seen := map[string]bool{}
	for _, line := range a[1 : len(a)-1] {
		if !strings.Contains(all, line+"\n") || seen[line] && s.words[2][0] != '-' {
			return false
		}
		seen[line] = true
	}
	return a[0] == b[0]
}
