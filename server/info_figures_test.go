package server

import (
	"io"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

func TestInfoOfSnapshotProgress(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		progress := func(want string) {
			t.Helper()
			f := c.info("persistence")
			if got := f["current_save_keys_processed"] + " " + f["current_save_keys_total"] + " " + f["current_fork_perc"]; got != want {
				t.Errorf("the progress of the snapshot is %s, want %s", got, want)
			}
		}
		c.expect("mset a 1 b 2 c 3", "+OK")
		write, release, err := n.cluster.m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		c.expect("set d 4", "+OK")
		progress("0 3 0.00")
		if err := write(io.Discard); err != nil {
			t.Fatal(err)
		}
		progress("3 3 100.00")
		release()
		progress("0 0 0.00")
	})
}

func TestInfoOfStaleKeys(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "enable-debug-command", "yes").dial()
		for _, line := range []string{"debug set-active-expire 0", "set a 1 px 1", "set b 1 ex 9999", "set c 1 ex 9999", "set d 1 ex 9999"} {
			c.expect(line, "+OK")
		}
		redistest.Eventually(t, "one of four keys to be stale", func() bool {
			c.do("set clock 1")
			return c.info("stats")["expired_stale_perc"] == "25.00"
		})
	})
}

func TestInfoOfPayloads(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.expect("set a 1", "+OK")
		c.expect(`eval "return redis.call('restore', 'b', 0, redis.call('dump', 'a'))" 0`, "+OK")
		for _, want := range []string{"1", "0"} {
			if got := c.info("stats")["dump_payload_sanitizations"]; got != want {
				t.Errorf("dump_payload_sanitizations is %s, want %s", got, want)
			}
			c.expect("config resetstat", "+OK")
		}
	})
}
