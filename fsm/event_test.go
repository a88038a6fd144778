package fsm

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/transcript"
)

// TestEvents runs transcripts on redis-server and on a machine, and compares the keyspace events of each command.
func TestEvents(t *testing.T) {
	t.Parallel()
	socket := startRedis(t, t.TempDir())
	c, subscriber := dialRedis(t, socket), dialRedis(t, socket)
	c.ask("CONFIG", "SET", "notify-keyspace-events", "KEAnm")
	subscriber.ask("PSUBSCRIBE", "__keyevent@*__:*", "end")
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
			c.ask("FLUSHALL")
			l, ours := newLog(t), ""
			l.m.Observe(always(func(class EventClass, event string, db int, key []byte) {
				if class != EventOverwritten && class != EventTypeChanged { // Redis 7.0 lacks them
					ours += fmt.Sprintf("__keyevent@%d__:%s %s\n", db, event, key)
				}
			}))
			for _, s := range steps {
				if s.Advance > 0 { // on both sides, or it depends on the speed of the test whether a key has expired in Redis
					time.Sleep(s.Advance)
					l.stamp += s.Advance.Milliseconds()
					l.apply(nil)
				}
				if s.Args == nil {
					continue
				}
				ours = ""
				l.ask(s.Args...)
				c.askAll([][]string{s.Args, {"PUBLISH", "end", ""}})
				theirs := subscriber.events()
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
func groupOf(l *testLog, words []string) string {
	spec, _ := l.m.table.Lookup([][]byte{[]byte(words[0]), nil})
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
func (r *redisClient) events() (all string) {
	r.t.Helper()
	for {
		var out reply.Recorder
		r.receive(&out)
		lines := strings.Split(out.String(), "\n")
		if len(lines) < 5 || !strings.Contains(lines[1], "pmessage") {
			continue // the reply to PSUBSCRIBE
		}
		channel, _ := unquote(lines[3])
		if channel == "end" {
			return all
		}
		if strings.HasSuffix(channel, "__:expired") {
			continue // its time depends on the clock of redis-server; see TestEventsWithoutCommand
		}
		key, _ := unquote(lines[4])
		all += channel + " " + key + "\n"
	}
}

// TestEventsWithoutCommand checks the events of changes that no command makes directly: keys that expire, and
// elements that are moved to blocked clients.
func TestEventsWithoutCommand(t *testing.T) {
	t.Parallel()
	l, events := newLog(t), ""
	l.m.Observe(always(func(class EventClass, event string, db int, key []byte) {
		events += fmt.Sprintf("%c %s %d %s\n", class, event, db, key)
	}))
	expect := func(want string) {
		t.Helper()
		if events != want {
			t.Errorf("got events\n%swant\n%s", events, want)
		}
		events = ""
	}
	l.db = 2
	l.ask("SET", "k", "v", "PX", "10")
	expect("n new 2 k\n$ set 2 k\ng expire 2 k\n")
	l.stamp += 10
	l.apply(nil)
	expect("x expired 2 k\n")
	l.ask("SET", "k", "v")
	l.ask("MOVE", "k", "3")
	expect("n new 2 k\n$ set 2 k\nn new 3 k\ng move_from 2 k\ng move_to 3 k\n")
	l.client(1).ask("BLPOP", "list", "0")
	l.client(2).ask("BLMOVE", "list", "other", "LEFT", "RIGHT", "0")
	l.ask("RPUSH", "list", "1", "2")
	expect("n new 2 list\nl rpush 2 list\nl lpop 2 list\nn new 2 other\nl rpush 2 other\nl lpop 2 list\ng del 2 list\n")
}
