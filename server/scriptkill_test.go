package server

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/resp"
)

// slowReply is the sink for a reply that is an integer. It keeps the machine locked until release is closed, like a slow write.
type slowReply struct {
	resp.Writer
	entered, release chan struct{}
	proposed         atomic.Bool
}

func (r *slowReply) Int(int64) {
	close(r.entered)
	<-r.release
}

// beginBeforeScript makes the slow write begin when a script waits for its read level, and is about to run.
func (r *slowReply) beginBeforeScript(c *testCluster) {
	c.onRead(func(ctx context.Context, group int) error {
		if _, ofSession := ctx.(interface{ Began() time.Time }); !ofSession || r.proposed.Load() {
			return nil
		}
		r.proposed.Store(true)
		ctx.Done() // other sessions get their turns
		go func() {
			_, _ = c.Propose(context.Background(), group, [][]byte{itemOfLine("INCR {foo}other")}, []any{r})
		}()
		<-r.entered
		return errReadNow
	})
}

// killWaitingScript sends a script that has to wait behind a slow write at the node n, and kills it there. It must not write afterwards.
func killWaitingScript(t *testing.T, n *node, runs, killer *client, call, kill string) {
	t.Helper()
	killer.expect("CONFIG SET busy-reply-threshold 1", "+OK")
	write := &slowReply{entered: make(chan struct{}), release: make(chan struct{})}
	write.beginBeforeScript(n.cluster)
	runs.send(call)
	redistest.Eventually(t, "the script to be overdue", func() bool { return runningScripts(n.srv).Overdue(time.Millisecond) != nil })
	killer.expect(kill, "+OK")
	close(write.release)
	if got := runs.read(); !strings.HasPrefix(got, "-ERR Script killed by user") {
		t.Errorf("the script returned %s", got)
	}
	killer.expect("EXISTS foo", ":0")
}

// TestKilledScriptDoesNotWrite: the script reaches its first write before it looks whether it was killed.
func TestKilledScriptDoesNotWrite(t *testing.T) {
	t.Parallel()
	const script = `EVAL "return redis.call('incr', KEYS[1])" 1 foo`
	t.Run("script", func(t *testing.T) {
		n := start(t)
		killWaitingScript(t, n, n.dial(), n.dial(), script, "SCRIPT KILL")
	})
	t.Run("function", func(t *testing.T) {
		n := start(t)
		c := n.dial()
		c.expect(`FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function(keys) return redis.call('incr', keys[1]) end)"`, "l")
		killWaitingScript(t, n, c, n.dial(), "FCALL f 1 foo", "FUNCTION KILL")
	})
	t.Run("relayed", func(t *testing.T) {
		origin, member := startRelay(t)
		member.apply(0, fsm.KeepScript([]byte(words(script)[1])))
		killWaitingScript(t, member.node, origin.client, member.client, script, "SCRIPT KILL")
	})
}

// TestKillWithOverdueScriptInLog: the oldest script only waits for one that is part of an entry. That one continues, so the answer is not
// OK.
func TestKillWithOverdueScriptInLog(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "busy-reply-threshold", "1")
		waiting, logged := runningScripts(n.srv).Begin(false, false, nil), runningScripts(n.srv).Begin(false, true, nil)
		defer runningScripts(n.srv).End(waiting)
		defer runningScripts(n.srv).End(logged)
		time.Sleep(2 * time.Millisecond)
		n.dial().expect("SCRIPT KILL", "-"+errs.Unkillable)
	})
}
