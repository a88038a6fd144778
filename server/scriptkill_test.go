package server

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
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

// lateScript is a cluster in which a slow write begins when a script has waited for its read level, and is about to run.
type lateScript struct {
	Cluster
	write *slowReply
}

func (c lateScript) WaitLinearizable(ctx context.Context, group int, strict bool) error {
	if _, ofSession := ctx.(interface{ Began() time.Time }); !ofSession || c.write.proposed.Swap(true) {
		return c.Cluster.WaitLinearizable(ctx, group, strict)
	}
	ctx.Done() // other sessions get their turns
	item := logitem.Append(nil, 0, [][]byte{[]byte("INCR"), []byte("{foo}other")})
	go func() { _, _ = c.Propose(context.Background(), group, [][]byte{item}, []any{c.write}) }()
	<-c.write.entered
	return nil
}

// killWaitingScript sends a script that has to wait behind a slow write at the node srv, and kills it there. It must not write afterwards.
func killWaitingScript(t *testing.T, srv *Server, c Cluster, runs, killer *client, call, kill string) {
	t.Helper()
	killer.expect("CONFIG SET busy-reply-threshold 1", "+OK")
	write := &slowReply{entered: make(chan struct{}), release: make(chan struct{})}
	setCluster(srv, lateScript{c, write})
	runs.send(call)
	redistest.Eventually(t, "the script to be overdue", func() bool { return runningScripts(srv).Overdue(time.Millisecond) != nil })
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
		killWaitingScript(t, n.srv, n.cluster, n.dial(), n.dial(), script, "SCRIPT KILL")
	})
	t.Run("function", func(t *testing.T) {
		n := start(t)
		c := n.dial()
		c.expect(`FUNCTION LOAD "#!lua name=l\nredis.register_function('f', function(keys) return redis.call('incr', keys[1]) end)"`, "l")
		killWaitingScript(t, n.srv, n.cluster, c, n.dial(), "FCALL f 1 foo", "FUNCTION KILL")
	})
	t.Run("relayed", func(t *testing.T) {
		origin, member := startRelay(t)
		member.apply(0, fsm.KeepScript([]byte(words(script)[1])))
		killWaitingScript(t, member.srv, member, origin.client, member.client, script, "SCRIPT KILL")
	})
}

// TestKillWithOverdueScriptInLog: the oldest script only waits for one that is part of an entry. That one goes on, so the answer is not OK.
func TestKillWithOverdueScriptInLog(t *testing.T) {
	t.Parallel()
	n := start(t, "busy-reply-threshold", "1")
	waiting, logged := runningScripts(n.srv).Begin(false, false, nil), runningScripts(n.srv).Begin(false, true, nil)
	defer runningScripts(n.srv).End(waiting)
	defer runningScripts(n.srv).End(logged)
	time.Sleep(2 * time.Millisecond)
	n.dial().expect("SCRIPT KILL", "-"+errs.Unkillable)
}
