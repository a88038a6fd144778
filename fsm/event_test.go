package fsm_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/transcript"
)

// TestEvents runs transcripts on redis-server and on a machine, and compares the keyspace events of each command.
func TestEvents(t *testing.T) {
	t.Parallel()
	socket := machinetest.StartRedis(t, t.TempDir())
	c, subscriber := machinetest.DialRedis(t, socket), machinetest.DialRedis(t, socket)
	c.Ask("CONFIG", "SET", "notify-keyspace-events", "KEAnm")
	subscriber.Ask("PSUBSCRIBE", "__keyevent@*__:*", "end")
	for _, family := range []string{"list", "set", "zset", "geo", "hash", "string", "generic", "bitmap", "hyperloglog", "stream", "dump", "sort"} {
		t.Run(family, func(t *testing.T) {
			f, err := os.Open("testdata/" + family + ".txt")
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			steps, err := transcript.Parse(f)
			if err != nil {
				t.Fatal(err)
			}
			c.Ask("FLUSHALL")
			l, ours := machinetest.NewLog(t), ""
			l.M.Observe(machinetest.ObserveAll(func(class fsm.EventClass, event string, db int, key []byte) {
				if class != fsm.EventOverwritten && class != fsm.EventTypeChanged { // Redis 7.0 lacks them
					ours += fmt.Sprintf("__keyevent@%d__:%s %s\n", db, event, key)
				}
			}))
			for _, s := range steps {
				if s.Advance > 0 { // on both sides, or it depends on the speed of the test whether a key has expired in Redis
					time.Sleep(s.Advance)
					l.Stamp += s.Advance.Milliseconds()
					l.Apply(nil)
				}
				if s.Args == nil {
					continue
				}
				ours = ""
				l.Ask(s.Args...)
				askAll(c, [][]string{s.Args, {"PUBLISH", "end", ""}})
				theirs := events(subscriber)
				if strings.EqualFold(s.Args[0], "XREAD") { // Redis looks up a missing key twice, which gives two keymiss events
					theirs = strings.Join(slices.Compact(strings.SplitAfter(theirs, "\n")), "")
				}
				if groupOf(l, s.Args) == groupOfTranscript(family) && ours != theirs {
					t.Errorf("line %d, %q: Redis has the events\n%sgot\n%s", s.Line, s.Args, theirs, ours)
				}
			}
		})
	}
}

// groupOf returns the group of a command.
func groupOf(l *machinetest.Log, words []string) string {
	spec, _ := l.Commands().Lookup([][]byte{[]byte(words[0]), nil})
	return spec.Group
}

// groupOfTranscript returns the group of the commands that a transcript tests.
func groupOfTranscript(family string) string {
	switch family {
	case "zset":
		return "sorted-set"
	case "dump", "sort":
		return "generic"
	}
	return family
}

// events returns the events that a subscriber receives before the message on the channel "end".
func events(r *machinetest.RedisClient) (all string) {
	r.T.Helper()
	for {
		var out reply.Recorder
		r.Receive(&out)
		lines := strings.Split(out.String(), "\n")
		if len(lines) < 5 || !strings.Contains(lines[1], "pmessage") {
			continue // the reply to PSUBSCRIBE
		}
		channel, _ := machinetest.Unquote(lines[3])
		if channel == "end" {
			return all
		}
		if strings.HasSuffix(channel, "__:expired") {
			continue // its time depends on the clock of redis-server; see TestEventsWithoutCommand
		}
		key, _ := machinetest.Unquote(lines[4])
		all += channel + " " + key + "\n"
	}
}

// TestEventsWithoutCommand checks the events of changes that no command makes directly: keys that expire, and
// elements that are moved to blocked clients.
func TestEventsWithoutCommand(t *testing.T) {
	t.Parallel()
	l, events := machinetest.NewLog(t), ""
	l.M.Observe(machinetest.ObserveAll(func(class fsm.EventClass, event string, db int, key []byte) {
		events += fmt.Sprintf("%c %s %d %s\n", class, event, db, key)
	}))
	expect := func(want string) {
		t.Helper()
		if events != want {
			t.Errorf("got events\n%swant\n%s", events, want)
		}
		events = ""
	}
	l.DB = 2
	l.Ask("SET", "k", "v", "PX", "10")
	expect("n new 2 k\n$ set 2 k\ng expire 2 k\n")
	l.Stamp += 10
	l.Apply(nil)
	expect("x expired 2 k\n")
	l.Ask("SET", "k", "v")
	l.Ask("MOVE", "k", "3")
	expect("n new 2 k\n$ set 2 k\nn new 3 k\ng move_from 2 k\ng move_to 3 k\n")
	l.NewClient(1).Ask("BLPOP", "list", "0")
	l.NewClient(2).Ask("BLMOVE", "list", "other", "LEFT", "RIGHT", "0")
	l.Ask("RPUSH", "list", "1", "2")
	expect("n new 2 list\nl rpush 2 list\nl lpop 2 list\nn new 2 other\nl rpush 2 other\nl lpop 2 list\ng del 2 list\n")
}
