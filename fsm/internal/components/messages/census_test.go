package messages_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

func eval(l *machinetest.Log, source string, args ...string) string {
	return machinetest.Replies(l, [][]byte{fsm.ForScript("default", machine.Item(append([]string{"EVAL", source, "0"}, args...)...))})
}

// TestScriptsCountSubscribers: a script gets the numbers of the census, and not those of the node that runs it.
func TestScriptsCountSubscribers(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.RecordMessages(99)
	expect := func(command, channel, want string) {
		t.Helper()
		if got := eval(l, "return redis.call(ARGV[1], ARGV[2], 'm')", command, channel); got != want+"\n" {
			t.Errorf("%s %s: got %s, want %s", command, channel, got, want)
		}
	}
	expect("PUBLISH", "news", ":0")
	empty := l.DataBytes()

	var census fsm.Census
	census.AddChannel("news", false, 1)
	census.AddChannel("news", true, 10)
	census.AddPattern("n*", 100)
	census.AddPattern("*s", 1000)
	l.Apply(nil, census.Item())
	if err := l.M.Restore(bytes.NewReader(l.Image())); err != nil {
		t.Fatal(err)
	}
	expect("PUBLISH", "news", ":1101")
	expect("SPUBLISH", "news", ":10")
	expect("PUBLISH", "night", ":100")

	census = fsm.Census{}
	census.AddChannel("news", false, 2)
	census.AddPattern("n*", 0)
	l.Apply(nil, census.Item())
	expect("PUBLISH", "news", ":1002")

	l.Apply(nil, (&fsm.Census{Replaces: true}).Item())
	expect("PUBLISH", "news", ":0")
	if l.DataBytes() != empty {
		t.Errorf("an empty census takes %d bytes", l.DataBytes()-empty)
	}
}

// TestCostlyPatterns: only a script that takes the reply to PUBLISH pays for the patterns.
func TestCostlyPatterns(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Config("lua-max-steps", "1000000")
	var census fsm.Census
	census.AddPattern("*"+strings.Repeat("a", 3000)+"b", 1)
	l.Apply(nil, census.Item())
	channel := strings.Repeat("a", 6000)
	if got := eval(l, "redis.call('PUBLISH', ARGV[1], 'm') return 1", channel); got != ":1\n" {
		t.Errorf("a script that ignores the reply: got %s", got)
	}
	if got := eval(l, "local n = redis.call('PUBLISH', ARGV[1], 'm') return n", channel); !strings.HasPrefix(got, "-") {
		t.Errorf("a script that uses the reply: got %s, want an error", got)
	}
}
