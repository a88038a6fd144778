package server

import (
	"strings"
	"testing"
	"time"
)

// TestDebugData creates, inspects and reloads data with DEBUG.
func TestDebugData(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "enable-debug-command", "yes").dial()
		c.expect("debug populate 1000", "+OK")
		c.expect("debug populate 3 other 20", "+OK")
		c.expect("debug populate -1", "-ERR value is out of range, must be positive")
		c.expect("dbsize", ":1003")
		c.expect("get key:999", "value:999")
		c.expect("strlen other:2", ":20")
		c.expect("set key:999 mine", "+OK")
		c.expect("debug populate 1000", "+OK")
		c.expect("get key:999", "mine")
		digest := c.do("debug digest")
		value := c.do("debug digest-value key:999 none")
		if !strings.Contains(value, strings.Repeat("0", 40)) || strings.Contains(value, digest[1:]) {
			t.Errorf("DEBUG DIGEST-VALUE returned %s, want a digest of one value and zeros", value)
		}
		c.expect("debug reload", "+OK")
		c.expect("debug loadaof", "+OK")
		c.expect("debug digest", digest)
		c.expect("debug digest-value key:999 none", value)
		c.expect("debug object none", "-ERR no such key")
		if text := c.do("debug object key:999"); !strings.Contains(text, "encoding:embstr serializedlength:5") {
			t.Errorf("DEBUG OBJECT: %s", text)
		}
	})
}

// TestReloadDuringSnapshot: DEBUG RELOAD must wait until a running snapshot is complete.
func TestReloadDuringSnapshot(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "enable-debug-command", "yes")
		c := n.dial()
		c.expect("set k v", "+OK")
		_, release, err := n.cluster.m.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		c.send("debug reload", "get k")
		_ = c.conn.SetReadDeadline(time.Now().Add(50 * time.Millisecond))
		if b, err := c.in.Peek(1); err == nil {
			t.Errorf("DEBUG RELOAD replied with %q... during the snapshot", b)
		}
		_ = c.conn.SetReadDeadline(time.Now().Add(20 * time.Second))
		release()
		c.expectReplies("+OK", "v")
	})
}

// TestActiveExpire: without active expiry, DBSIZE must count expired keys until a command accesses them.
func TestActiveExpire(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "enable-debug-command", "yes").dial()
		c.expect("debug set-active-expire 0", "+OK")
		c.expect("set other value", "+OK")
		c.expect("psetex b 1 v", "+OK")
		c.expect("psetex c 1 v", "+OK")
		c.expect("psetex a 1 v", "+OK") // this key expires last
		for c.do("exists a") == ":1" {
			c.do("set other value") // the machine's clock advances with each entry
		}
		c.expect("mget b none", "[(nil) (nil)]")
		if n := c.do("dbsize"); n != ":2" { // the keys c and other
			t.Errorf("DBSIZE is %s, want 2", n)
		}
		c.do("scan 0")
		c.expect("dbsize", ":1")
	})
}

// TestRestoreInvalidPayload: RESTORE with an invalid payload must not be proposed, and must return the same errors as Redis.
func TestRestoreInvalidPayload(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		h := start(t)
		c := h.dial()
		c.expect("set key value", "+OK")
		before := h.applied()
		c.expect("restore key 0 nonsense", "-BUSYKEY Target key name already exists.")
		c.expect("restore other 0 nonsense", "-ERR DUMP payload version or checksum are wrong")
		c.expect("restore key 0 nonsense replace", "-ERR DUMP payload version or checksum are wrong")
		c.expect("get key", "value")
		if h.applied() != before {
			t.Errorf("invalid payloads caused %d entries in the log, want 0", h.applied()-before)
		}
	})
}
