package server

import (
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A group that does not have the keys refuses these commands, although their arguments are invalid.
func TestInvalidCommandsReachTheirGroup(t *testing.T) {
	c, single := startThreeGroups(t), start(t).dial()
	for _, line := range []string{
		"ZUNIONSTORE foo 5 {foo}a", "XREAD STREAMS foo {foo}a 0", "XREAD BLOCK 1 STREAMS foo {foo}a 0",
		"XREADGROUP GROUP g c STREAMS foo {foo}a >", "MULTI", "ZINTERSTORE foo 0 {foo}a", "EXEC",
	} {
		c.client.expect(line, single.do(line))
	}
}

func TestUnblockInDataGroup(t *testing.T) {
	c := startThreeGroups(t)
	waiter := dialAddr(t, c.client.conn.RemoteAddr().String())
	id := strings.TrimPrefix(waiter.do("CLIENT ID"), ":")
	waiter.send("BLPOP foo 0")
	eventually(t, "the client waits", func() bool { return c.srv.blocked.Load() == 1 })
	c.client.expect("CLIENT UNBLOCK "+id+" ERROR", ":1")
	waiter.expectReplies("-" + errUnblocked)
}

// The slot moves before each attempt, for longer than request-timeout.
func TestEachMoveHasItsOwnTimeLimit(t *testing.T) {
	c := startThreeGroups(t)
	c.client.expect("RPUSH foo a", ":1")
	c.client.expect("CONFIG SET request-timeout 100", "+OK")
	slot, owner, until := int(command.Slot([]byte("foo"))), 2, time.Now().Add(200*time.Millisecond)
	c.onRequest(func() {
		if time.Now().Before(until) {
			c.move(slots.Range(slot, slot), owner, 3-owner)
			owner = 3 - owner
		}
	})
	c.client.expect("BLPOP foo 0", "[foo a]")
}

func TestMinReplicasAtLeaderOfGroup(t *testing.T) {
	c := startThreeGroups(t)
	c.client.expect("RPUSH foo a", ":1")
	c.client.expect("CONFIG SET min-replicas-to-write 9", "+OK")
	for _, db := range []string{"1", "0"} {
		c.client.send("SELECT "+db, "MULTI", "RPUSH foo b", "EXEC")
		c.client.expectReplies("+OK", "+OK", "+QUEUED", "-"+errExecRefused(errNoReplicas))
	}
	c.client.expect("BLPOP foo 0", "-"+errNoReplicas)
	c.client.expect("CONFIG SET min-replicas-to-write 0", "+OK")
	c.client.expect("LRANGE foo 0 -1", "[a]")
}
