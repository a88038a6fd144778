package server

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func TestScriptErrorIsNoFailure(t *testing.T) {
	t.Parallel()
	origin, _ := startRelay(t)
	for name, c := range map[string]*client{"one group": start(t).dial(), "sharded": startThreeGroups(t).client, "relayed": origin.client} {
		t.Run(name, func(t *testing.T) {
			c.t = t
			for _, script := range []string{
				`EVAL "redis.call('incr', KEYS[1]) return {err = ARGV[1]}"`,
				`EVAL_RO "return {err = ARGV[1]}"`,
			} {
				for _, text := range []string{"ERR own", errs.NoLeader, errs.SlotMoving, errs.Uncertain, errs.OOM, fsm.UploadIncomplete} {
					c.send(fmt.Sprintf("%s 1 foo %q", script, text), "SET {foo}later 1", "SET bar 1")
					c.expectReplies("-"+text, "+OK", "+OK")
				}
			}
			c.expect("GET foo", "6")
		})
	}
}

func TestRelayedScriptGetsFailureOfCluster(t *testing.T) {
	t.Parallel()
	origin, member := startRelay(t)
	const script = `EVAL "return redis.call('incr', KEYS[1])" 1 foo`
	origin.client.expect(script, ":1")
	member.client.expect("CONFIG SET request-timeout 1", "+OK")
	member.groups[2].set(func(f *fakeCluster) { f.propose = &fakeError{} })
	origin.client.send(script, "PING", "SET bar 1")
	origin.client.expectReplies("-"+errs.NoLeader, "+PONG", "-"+errs.NoLeader)
}
