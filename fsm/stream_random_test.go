package fsm_test

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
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
	return machinetest.GrowStreams(slices.DeleteFunc(specs, func(s *command.Spec) bool {
		return s.Group != "stream" && !slices.Contains([]string{"copy", "rename", "move", "del"}, s.Name)
	}), 4)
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
func (d *differential) deleteIfDifferent(c *machinetest.RedisClient, key string) {
	const none = "\"radix-tree-keys\"\n  :0\n"
	ours, theirs := d.log.Ask("XINFO", "STREAM", key), c.Ask("XINFO", "STREAM", key)
	if strings.Contains(ours, none) && !strings.Contains(theirs, none) {
		d.log.Ask("DEL", key)
		c.Ask("DEL", key)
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
