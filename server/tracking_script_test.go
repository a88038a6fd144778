package server

import (
	"strings"
	"testing"
)

// TestTrackingScriptOnView: a large script reads an old state. Its declared keys are tracked from the moment of that state. Other keys
// may have changed before it reads them, so they are invalidated once, behind the reply.
func TestTrackingScriptOnView(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		const script = `eval_ro "redis.call('lcs', KEYS[1], KEYS[1], 'len') for i = 1, 3 do redis.call('mget', KEYS[2], ARGV[1]) end return 1" 2 `
		n := start(t)
		other := n.dial()
		other.expect("config set redis-version 8.6", "+OK")
		other.expect("setrange long 5999 x", ":6000")
		for key, want := range map[string]string{"k": "[k]", strings.Repeat("k", 20_000): "(nil)"} {
			c := n.tracker("")
			c.expect(script+"long declared "+key, ":1")
			c.expectPushes(">[invalidate " + want + "]")
			other.expect("set declared 1", "+OK")
			c.expectPushes(">[invalidate [declared]]")
		}
	})
}

// TestTrackingBeginsBeforeScript: CLIENT TRACKING in a transaction runs after the script, when its keys are no longer known.
func TestTrackingBeginsBeforeScript(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t).dial()
		c.expect("config set redis-version 8.6", "+OK")
		c.do("hello 3")
		c.send("multi", "client tracking on", `eval "return redis.call('exists', 'k')" 0`, "exec")
		c.expectReplies("+OK", "+QUEUED", "+QUEUED", "[+OK :0]")
		c.expectPushes(">[invalidate (nil)]")
	})
}
