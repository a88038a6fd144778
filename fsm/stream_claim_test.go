package fsm_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// claimed returns the reply to an XREADGROUP with CLAIM that gets the entry 1-0 of a stream.
func claimed(key string, idle, earlier int) string {
	return fmt.Sprintf(`*1 *2 %q *1 *4 "1-0" *2 "f" "v" :%d :%d`, key, idle, earlier)
}

// wantWords is want for a reply whose lines are joined by spaces.
func wantWords(c *machinetest.WaitingClient, answer string) {
	c.Log.T.Helper()
	if got := strings.Join(strings.Fields(c.Out.String()), " "); got != answer || c.Woken != 1 {
		c.Log.T.Fatalf("client %d: got %s after %d calls of Wake, want %s", c.Origin.Session, got, c.Woken, answer)
	}
}

func TestStreamClaimWaitsForIdleEntries(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"7.0", "8.6"} {
		l := machinetest.NewLatestLog(t)
		l.Config(fsm.ParamRedisVersion, version)
		dueAt := func(want int64) {
			t.Helper()
			l.Reload()
			if l.M.Due() != want {
				t.Fatalf("%s: the next entry is due at %d, want %d", version, l.M.Due(), want)
			}
		}
		l.Says("OK", "XGROUP CREATE s g 0 MKSTREAM")
		l.Says("OK", "XGROUP CREATE t g 0 MKSTREAM")
		var c [4]*machinetest.WaitingClient
		for i := range c {
			c[i] = l.NewClient(uint64(i))
			c[i].Ask(strings.Fields("XREADGROUP GROUP g c BLOCK 0 CLAIM 500 STREAMS s t > >")...)
		}
		dueAt(0)
		l.Says("1-0", "XADD t 1 f v")
		wantWords(c[0], claimed("t", 0, 0))
		dueAt(l.Stamp + 500)
		l.Stamp += 499
		l.Apply(nil)
		c[1].Want("")
		l.Stamp++
		l.Apply(nil)
		wantWords(c[1], claimed("t", 500, 1))
		dueAt(l.Stamp + 500)
		l.Says("1-0", "XCLAIM t g d 0 1 IDLE 700")
		wantWords(c[2], claimed("t", 700, 3))
		l.Says(":1", "XDEL t 1")
		l.Stamp += 500
		l.Apply(nil)
		dueAt(0)
		c[3].Want("")
	}
}

// The order of CLAIM comes from an index that a node builds when it needs it.
func TestStreamClaimAfterRestore(t *testing.T) {
	t.Parallel()
	kept, restored := withExtras(machinetest.NewLatestLog(t), "s", 100), withExtras(machinetest.NewLatestLog(t), "s", 100)
	for i := range 60 {
		id := fmt.Sprint(1_700_000_000_000 + i*37%100)
		change := []string{"XACK s g " + id, "XCLAIM s g c 0 " + id + " IDLE 90 FORCE", fmt.Sprint("XGROUP DELCONSUMER s g c", i), "XDEL s " + id}
		written := kept.BeginSnapshot()
		for _, line := range []string{change[i%len(change)], "XREADGROUP GROUP g c COUNT 7 CLAIM 1 STREAMS s >"} {
			if a, b := kept.Ask(strings.Fields(line)...), restored.Ask(strings.Fields(line)...); a != b || kept.Work() != restored.Work() {
				t.Fatalf("%s: got %s for %d units, but %s for %d after a restore", line, a, kept.Work(), b, restored.Work())
			}
		}
		written()
		restored.Reload()
		kept.Stamp++
		restored.Stamp++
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
		both := fsm.Transaction(nil, nil, [][]byte{machine.Item("XADD", "t", "1", "f", "v"), machine.Item("XADD", "s", "1", "f", "v")})
		for i, change := range [][]byte{both, machine.Item("DEL", "t"), machine.Item("SET", "t", "v")} {
			l := machinetest.NewLatestLog(t)
			l.Config(fsm.ParamRedisVersion, version)
			l.Says("OK", "XGROUP CREATE s g 0 MKSTREAM")
			l.Says("OK", "XGROUP CREATE t g 0 MKSTREAM")
			c := l.NewClient(1)
			c.Ask(strings.Fields("XREADGROUP GROUP g c BLOCK 0 STREAMS s t > >")...)
			l.Apply(nil, change)
			wantWords(c, want[i])
		}
	}
}
