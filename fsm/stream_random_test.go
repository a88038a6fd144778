package fsm

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
)

// TestStreamDifferential is TestDifferential mainly for commands on streams, which grow longer here.
func TestStreamDifferential(t *testing.T) {
	t.Parallel()
	compareWith70(t, mainlyStreams)
}

// TestStreamDifferential86 is TestStreamDifferential for redis-version 8.6 and that server.
func TestStreamDifferential86(t *testing.T) {
	t.Parallel()
	compareWith86(t, mainlyStreams)
}

func mainlyStreams(specs []*command.Spec) []*command.Spec {
	return growStreams(slices.DeleteFunc(specs, func(s *command.Spec) bool {
		return s.Group != "stream" && !slices.Contains([]string{"copy", "rename", "move", "del"}, s.Name)
	}), 4)
}

// growStreams adds the commands that make streams and their pending entries longer several times more, so that
// they run more often.
func growStreams(specs []*command.Spec, times int) []*command.Spec {
	often := map[string]int{"xadd": 15, "xreadgroup": 4, "xgroup|create": 2, "xclaim": 1, "xautoclaim": 1, "xack": 1, "xdel": 1}
	for _, s := range slices.Clone(specs) {
		for range times * often[s.FullName()] {
			specs = append(specs, s)
		}
	}
	return specs
}

// streamArgument returns a random argument of a stream command, or nil if any will do. Keys, groups, consumers and
// IDs are from small sets, so that commands often find one. Times are 0 or so long that the duration of the test
// does not matter.
func streamArgument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	one := func(of ...string) []byte { return []byte(of[rnd.IntN(len(of))]) }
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
		return one("0", "0", "1000000", "1000000000000")
	case "pid", "iid":
		return one("a", "b", "c", "d", "")
	case "duration", "maxsize":
		return one("0", "1", "2", "100", "10001")
	case "ms":
		return one("0", "5000000")
	case "count":
		return one("1", "2", "5", "10", "1000", "0", "-1")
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
	if a.Type != usage.String || a.Name != "start" && a.Name != "end" {
		return nil
	}
	if rnd.IntN(3) == 0 {
		return one("-", "+", "(60", "0")
	}
	return append(one("", "", "("), streamID(rnd, nil)...)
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

// isComparable reports whether two servers reply the same to a stream command. That is not so if an ID depends on
// the time or the command blocks. It also leaves out large counts, for which redis-server would allocate memory.
func isComparable(spec *command.Spec, words []string) bool {
	for i, w := range words {
		switch {
		case spec.Name == "xadd" && w == "*", strings.HasPrefix(spec.Name, "xread") && strings.EqualFold(w, "BLOCK"):
			return false
		case spec.Name == "xautoclaim" && i > 0 && strings.EqualFold(words[i-1], "COUNT") && len(w) > 7:
			return false
		case spec.Name == "xreadgroup" && i > 0 && strings.EqualFold(words[i-1], "CLAIM") && strings.Trim(w, "0123456789") == "":
			return false // the order depends on which deliveries share a millisecond
		case spec.Name == "xidmprecord" && i == 4 && words[2] != "" && words[3] != "":
			return false // the record of an old entry lasts until the server's next round of expiry
		}
	}
	return true
}

// deleteIfDifferent deletes a stream after XSETID if redis-server has kept an empty node that the machine has
// dropped. redis-server would put the next entries into that node or before it, and then find only some of them.
func (d *differential) deleteIfDifferent(c *redisClient, key string) {
	const none = "\"radix-tree-keys\"\n  :0\n"
	ours, theirs := d.log.ask("XINFO", "STREAM", key), c.ask("XINFO", "STREAM", key)
	if strings.Contains(ours, none) && !strings.Contains(theirs, none) {
		d.log.ask("DEL", key)
		c.ask("DEL", key)
	}
}

// sameTimes compares replies that contain times or durations, which may differ by tolerance ms. before matches the
// line in front of such a number. If it is nil, each number from 1e12 on is a time.
func sameTimes(a, b string, tolerance int64, before *regexp.Regexp) bool {
	x, y := strings.Split(a, "\n"), strings.Split(b, "\n")
	if len(x) != len(y) {
		return false
	}
	for i := range x {
		if x[i] == y[i] {
			continue
		}
		m, errM := strconv.ParseInt(strings.TrimLeft(x[i], " :"), 10, 64)
		n, errN := strconv.ParseInt(strings.TrimLeft(y[i], " :"), 10, 64)
		if errM != nil || errN != nil || m-n > tolerance || n-m > tolerance {
			return false
		}
		if before == nil && min(m, n) < 1e12 || before != nil && !before.MatchString(x[i-1]) {
			return false
		}
	}
	return true
}

// These match the line in front of a duration: the name of a consumer in XPENDING, and the word idle in XINFO
// CONSUMERS.
var (
	beforePendingTime  = regexp.MustCompile(`^    "`)
	beforeConsumerTime = regexp.MustCompile(`^    "(idle|inactive)"`)
)
