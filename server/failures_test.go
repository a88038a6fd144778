package server

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// clientsOf returns functions that each start servers and return a client, by the way that its writes take.
func clientsOf(ways ...string) map[string]func(t testing.TB) *client {
	all := map[string]func(t testing.TB) *client{
		"one group": func(t testing.TB) *client { return start(t).dial() },
		"sharded":   func(t testing.TB) *client { return startThreeGroups(t).client },
		"relayed": func(t testing.TB) *client {
			origin, _ := startRelay(t)
			return origin.client
		},
	}
	maps.DeleteFunc(all, func(way string, _ func(testing.TB) *client) bool { return !slices.Contains(ways, way) })
	return all
}

func TestScriptErrorIsNoFailure(t *testing.T) {
	t.Parallel()
	for name, connect := range clientsOf("one group", "sharded", "relayed") {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				c := connect(t)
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
		})
	}
}

// The last item of an upload replies for its script, and also reports missing parts.
func TestErrorOfUploadedScriptIsNoFailure(t *testing.T) {
	t.Parallel()
	const script = "redis.call('incr', KEYS[1]) return {err = ARGV[1]}"
	for name, connect := range clientsOf("one group", "relayed") {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				c := connect(t)
				c.write(request("eval", script, "1", "foo", fsm.UploadIncomplete, largeValue[:1200_000]), request("incr", "foo"))
				c.expectReplies("-"+fsm.UploadIncomplete, ":2")
			})
		})
	}
}

// An uploaded script whose parts are gone has not run, so its error must keep later writes of the pipeline from running.
func TestLostUploadOfScriptIsFailure(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startIntercepted(t, func(_ *node, proposal int, apply func()) error {
			if proposal == 3 { // the last item, which removes the parts
				apply()
			}
			return nil
		})
		c := n.dial()
		c.write(request("eval", "return redis.call('incr', KEYS[1])", "1", "foo", largeValue[:1200_000]), request("incr", "foo"))
		c.expectReplies("-"+fsm.UploadIncomplete, "-"+fsm.UploadIncomplete)
	})
}

// relayingToEarlierVersion is relayingTo with a member that does not mark the errors of scripts. It overwrites the mark with "CL", which
// keeps the length of the message.
type relayingToEarlierVersion struct{ relayingTo }

func (c relayingToEarlierVersion) DialSession(context.Context, string) (net.Conn, error) {
	origin, member := net.Pipe()
	go c.member.HandleSession("n2", unmarking{member})
	return origin, nil
}

type unmarking struct{ net.Conn }

func (c unmarking) Write(b []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(b, output.MarkScriptError([]byte("-")), []byte("-CL")))
}

// Below level 12 a member may not mark the errors of scripts. The first command must not invite a retry of the script behind it.
func TestRelayedScriptWithErrorMayHaveWritten(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		member, spreadMember := startGroupsAtLevel(t, fsm.LevelOnce)
		origin, spreadOrigin := startGroupsAtLevel(t, fsm.LevelOnce)
		spreadMember()
		spreadOrigin()
		setCluster(origin.srv, relayingToEarlierVersion{relayingTo{origin, member.srv}})
		dropDataGroup(origin.srv, 2)
		const source = `"redis.call('incr', KEYS[1]) return {err = ARGV[1]}"`
		origin.client.do("SCRIPT LOAD " + source) // a new script would run alone
		origin.client.expect("CONFIG SET request-timeout 500", "+OK")
		origin.groups[1].failProposals(&clusterError{})
		origin.client.send("SET bar 1", fmt.Sprintf("EVAL %s 1 foo %q", source, strings.TrimPrefix(errs.NoLeader, "CL")))
		origin.client.expectReplies("-"+errs.Failure(errs.NoLeader).NotApplied(), "-"+errs.NoLeader)
		member.client.expect("GET foo", "1")
	})
}

func TestRelayedScriptGetsFailureOfCluster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		origin, member := startRelay(t)
		const script = `EVAL "return redis.call('incr', KEYS[1])" 1 foo`
		origin.client.expect(script, ":1")
		member.client.expect("CONFIG SET request-timeout 1", "+OK")
		member.groups[2].failProposals(&clusterError{})
		origin.client.send(script, "PING", "SET bar 1")
		origin.client.expectReplies("-"+errs.NoLeader, "+PONG", "-"+errs.NoLeader)
	})
}

// The leader replaces the script by an item that answers with the error, because DEL goes into the log.
func TestScriptWithTokenIsRecalledDuringShortage(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for text, begin := range map[string]func(*node){
			errs.OOM:       func(n *node) { n.dial().expect("CONFIG SET maxmemory 1", "+OK") },
			errs.DisksFull: func(n *node) { n.cluster.full.Store(true) },
		} {
			leader := start(t)
			c := leader.follower().dial()
			const script = ` EVAL "return redis.call('incr', KEYS[1])" 1 k`
			c.expect("RAFT ONCE used"+script, ":1")
			begin(leader)
			c.send("RAFT ONCE used"+script, "DEL x", "RAFT ONCE unused"+script, "DEL x", "GET k")
			c.expectReplies(":1", ":0", "-"+text, ":0", "1")
		}
	})
}
