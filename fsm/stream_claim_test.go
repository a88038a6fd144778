package fsm

import (
	"fmt"
	"strings"
	"testing"
)

// claimed returns the reply to an XREADGROUP with CLAIM that gets the entry 1-0 of a stream.
func claimed(key string, idle, earlier int) string {
	return fmt.Sprintf(`*1 *2 %q *1 *4 "1-0" *2 "f" "v" :%d :%d`, key, idle, earlier)
}

// wantWords is want for a reply whose lines are joined by spaces.
func (c *waitingClient) wantWords(answer string) {
	c.l.t.Helper()
	if got := strings.Join(strings.Fields(c.out.String()), " "); got != answer || c.woken != 1 {
		c.l.t.Fatalf("client %d: got %s after %d calls of Wake, want %s", c.origin.Session, got, c.woken, answer)
	}
}

func TestStreamClaimWaitsForIdleEntries(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"7.0", "8.6"} {
		l := newPartsLog(t)
		l.config(ParamRedisVersion, version)
		dueAt := func(want int64) {
			t.Helper()
			l.reload()
			if l.m.state.nextDue() != want {
				t.Fatalf("%s: the next entry is due at %d, want %d", version, l.m.state.nextDue(), want)
			}
		}
		l.says("OK", "XGROUP CREATE s g 0 MKSTREAM")
		l.says("OK", "XGROUP CREATE t g 0 MKSTREAM")
		var c [4]*waitingClient
		for i := range c {
			c[i] = l.client(uint64(i))
			c[i].ask(strings.Fields("XREADGROUP GROUP g c BLOCK 0 CLAIM 500 STREAMS s t > >")...)
		}
		dueAt(0)
		l.says("1-0", "XADD t 1 f v")
		c[0].wantWords(claimed("t", 0, 0))
		dueAt(l.stamp + 500)
		l.stamp += 499
		l.apply(nil)
		c[1].want("")
		l.stamp++
		l.apply(nil)
		c[1].wantWords(claimed("t", 500, 1))
		dueAt(l.stamp + 500)
		l.says("1-0", "XCLAIM t g d 0 1 IDLE 700")
		c[2].wantWords(claimed("t", 700, 3))
		l.says(":1", "XDEL t 1")
		l.stamp += 500
		l.apply(nil)
		dueAt(0)
		c[3].want("")
	}
}

// The order of CLAIM comes from an index that a node builds when it needs it.
func TestStreamClaimAfterRestore(t *testing.T) {
	t.Parallel()
	kept, restored := newPartsLog(t).withExtras("s", 100), newPartsLog(t).withExtras("s", 100)
	for i := range 60 {
		id := fmt.Sprint(1_700_000_000_000 + i*37%100)
		change := []string{"XACK s g " + id, "XCLAIM s g c 0 " + id + " IDLE 90 FORCE", fmt.Sprint("XGROUP DELCONSUMER s g c", i), "XDEL s " + id}
		written := kept.view()
		for _, line := range []string{change[i%len(change)], "XREADGROUP GROUP g c COUNT 7 CLAIM 1 STREAMS s >"} {
			if a, b := kept.ask(strings.Fields(line)...), restored.ask(strings.Fields(line)...); a != b || kept.m.worked != restored.m.worked {
				t.Fatalf("%s: got %s for %d units, but %s for %d after a restore", line, a, kept.m.worked, b, restored.m.worked)
			}
		}
		written()
		restored.reload()
		kept.stamp++
		restored.stamp++
	}
}

func TestStreamReaderThatHasWaited(t *testing.T) {
	t.Parallel()
	const entry = ` *1 *2 "1-0" *2 "f" "v"`
	for version, want := range map[string][3]string{
		"7.0": {`*1 *2 "t"` + entry, "-UNBLOCKED the stream key no longer exists", "-UNBLOCKED the stream key no longer exists"},
		"8.6": {`*2 *2 "s"` + entry + ` *2 "t"` + entry, "-NOGROUP No such key 't' or consumer group 'g' in XREADGROUP with GROUP option",
			"-WRONGTYPE Operation against a key holding the wrong kind of value"},
	} {
		both := Transaction(nil, nil, [][]byte{item("XADD", "t", "1", "f", "v"), item("XADD", "s", "1", "f", "v")})
		for i, change := range [][]byte{both, item("DEL", "t"), item("SET", "t", "v")} {
			l := newPartsLog(t)
			l.config(ParamRedisVersion, version)
			l.says("OK", "XGROUP CREATE s g 0 MKSTREAM")
			l.says("OK", "XGROUP CREATE t g 0 MKSTREAM")
			c := l.client(1)
			c.ask(strings.Fields("XREADGROUP GROUP g c BLOCK 0 STREAMS s t > >")...)
			l.apply(nil, change)
			c.wantWords(want[i])
		}
	}
}
