package history

import (
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// script parses events from lines of the form "from-to level command > answer", with times in ms. The answer "?" means that the
// outcome is unknown, and "!" that the command was rejected. A digit at the end of the level selects another connection.
func script(lines string) []*Event {
	var events []*Event
	for line := range strings.SplitSeq(strings.TrimSpace(lines), "\n") {
		asked, answer, _ := strings.Cut(strings.TrimSpace(line), " > ")
		words := strings.Fields(asked)
		from, to, _ := strings.Cut(words[0], "-")
		e := &Event{Level: strings.TrimRight(words[1], "12"), Words: words[2:], Answer: answer, Outcome: Acknowledged}
		e.Conn = len(words[1]) - len(e.Level)
		e.Called, _ = time.ParseDuration(from + "ms")
		e.Returned, _ = time.ParseDuration(to + "ms")
		switch answer {
		case "?":
			e.Outcome = Unknown
			e.Returned = 0
		case "!":
			e.Outcome = NotApplied
		}
		e.AfterExpiry = e.Called >= time.Minute
		events = append(events, e)
	}
	return events
}

// TestModel: the model of a key must accept histories that are possible, and reject all others.
func TestModel(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, lines string
		right       bool
	}{
		{"new value", "1-2 stale SET text:1 5 > OK\n3-4 linearizable GET text:1 > 5", true},
		{"old value", "1-2 stale SET text:1 5 > OK\n3-4 linearizable GET text:1 > nil", false},
		{"old value, at a level that allows it", "1-2 stale SET text:1 5 > OK\n3-4 session GET text:1 > nil", true},
		{"concurrent write", "1-9 stale SET text:1 5 > OK\n3-4 linearizable GET text:1 > nil", true},
		{"value changes back", "1-9 stale SET text:1 5 > OK\n2-3 linearizable GET text:1 > 5\n4-5 linearizable GET text:1 > nil", false},
		{"applied late", "1-0 stale SET text:1 5 > ?\n30-40 linearizable GET text:1 > nil\n50-60 linearizable GET text:1 > 5", true},
		{"applied twice", "1-0 stale INCR text:1 > ?\n30-40 linearizable GET text:1 > 2", false},
		{"rejected but applied", "1-2 stale SET text:1 5 > !\n3-4 linearizable GET text:1 > 5", false},
		{"expired too early", "1-2 stale SET text:1 5 PX 1000 > OK\n800-850 linearizable GET text:1 > nil", false},
		{"expired in time", "1-2 stale SET text:1 5 PX 1000 > OK\n800-1010 linearizable GET text:1 > nil", true},
		{"expired late", "1-2 stale SET text:1 5 PX 1000 > OK\n9000-9001 linearizable GET text:1 > 5", true},
		{"never expired", "1-2 stale SET text:1 5 PX 1000 > OK\n60000-60001 linearizable GET text:1 > 5", false},
		{"expired and returned", "1-2 stale SET text:1 5 PX 10 > OK\n30-31 linearizable GET text:1 > nil\n32-33 linearizable GET text:1 > 5", false},
		{"expired after PERSIST", "1-2 stale SET text:1 5 PX 10 > OK\n3-4 stale GETEX text:1 PERSIST > 5\n60000-60001 linearizable GET text:1 > nil", false},
		{"not a number", "1-2 stale APPEND text:1 a; > 2\n3-4 stale INCR text:1 > ERR value is not an integer or out of range", true},
		{"hash", "1-2 stale HSET hash:1 a 1 > 1\n3-4 stale HINCRBY hash:1 a 1 > 2\n5-6 linearizable HGETALL hash:1 > a=2", true},
		{"lost field", "1-2 stale HSET hash:1 a 1 > 1\n3-4 stale HSET hash:1 b 1 > 1\n5-6 linearizable HLEN hash:1 > 1", false},
	} {
		got := porcupine.CheckOperations(keyModel{normalClocks}.model(), operations(script(c.lines)))
		if got != c.right {
			t.Errorf("%s: the history is accepted: %v, want %v", c.name, got, c.right)
		}
	}
}

// TestGrowing checks histories of values that only grow. It tests the guarantee of each consistency level, and the outcome of
// each write.
func TestGrowing(t *testing.T) {
	t.Parallel()
	const writes = "1-2 stale APPEND log:1 a; > 2\n3-4 stale APPEND log:1 b; > 4\n"
	const pushes = "1-2 stale RPUSH list:1 a; > 1\n3-4 stale RPUSH list:1 b; > 2\n"
	for _, c := range []struct {
		name, lines, final, fault string
	}{
		{"valid", writes + "5-6 linearizable GET log:1 > a;b;", "a;b;", ""},
		{"lost write", writes, "a;", "0 times there"},
		{"applied twice", writes, "a;b;a;", "2 times there"},
		{"wrong order", writes, "b;a;", "it ends at"},
		{"unknown and applied", "1-0 stale APPEND log:1 a; > ?", "a;", ""},
		{"unknown and not applied", "1-0 stale APPEND log:1 a; > ?", "", ""},
		{"unknown and applied twice", "1-0 stale APPEND log:1 a; > ?", "a;a;", "2 times there"},
		{"rejected but applied", "1-2 stale APPEND log:1 a; > !", "a;", "1 times there"},
		{"unknown text", writes, "a;b;c;", "nobody wrote"},
		{"impossible state", writes + "5-6 stale GET log:1 > b;", "a;b;", "what never was"},
		{"old state, linearizable", writes + "5-6 linearizable-strict GET log:1 > a;", "a;b;", "a stale reply"},
		{"old state, bounded", writes + "5-6 bounded:150 GET log:1 > a;", "a;b;", ""},
		{"older than the bound", writes + "200-201 bounded:150 GET log:1 > a;", "a;b;", "a stale reply"},
		{"old state, stale", writes + "9000-9001 stale GET log:1 > nil", "a;b;", ""},
		{"old state, session", writes + "9-10 session2 GET log:1 > a;", "a;b;", ""},
		{"own write missing, session", "1-2 session2 APPEND log:1 a; > 2\n3-4 session2 GET log:1 > nil", "a;", "its own connection"},
		{"list", pushes + "5-6 linearizable LRANGE list:1 0 -1 > a;b;", "a;b;", ""},
		{"lost element", pushes, "a;", "0 times there"},
		{"elements in the wrong order", pushes, "b;a;", "it ends at"},
		{"old list", pushes + "5-6 linearizable LRANGE list:1 0 -1 > a;", "a;b;", "a stale reply"},
		{"counter", "1-2 stale INCR count:1 > 1\n3-4 linearizable GET count:1 > 1", "1", ""},
		{"lost increment", "1-2 stale INCR count:1 > 1\n3-4 stale INCR count:1 > 2", "1", "in the end"},
		{"same result twice", "1-9 stale INCR count:1 > 1\n3-8 stale INCR count:1 > 1", "2", "two increments"},
	} {
		events := script(c.lines)
		faults := (&monotonicValue{key: events[0].key(), events: events, final: c.final}).check()
		if all := strings.Join(faults, "\n"); c.fault == "" && all != "" || !strings.Contains(all, c.fault) {
			t.Errorf("%s: want a violation with %q, got %q", c.name, c.fault, all)
		}
	}
}
