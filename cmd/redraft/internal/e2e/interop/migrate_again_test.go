package interop

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestMigrateTwiceAtOnce: two runs would end each other's pause, and replace each other's login on the old server.
func TestMigrateTwiceAtOnce(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old, node := startOld(t), startTarget(t)
		o := startOperator(t, migrateLine(old, node, ""))
		o.await("Cut over now?")
		t.ExpectRun(1, migrateLine(old, node, "--yes"), "another redraft migrate")
		t.ExpectRun(0, migrateLine(old, node, "--dry-run"), "The checks have passed")
		o.say("y")
		o.expectExit(0, "so you can go back to it")
	})
}

// TestMigrateAfterLateAnswer: the checks may be out of date when a question is answered.
func TestMigrateAfterLateAnswer(t *testing.T) { harness.Loopback(t, testMigrateAfterLateAnswer) }

func testMigrateAfterLateAnswer(t *harness.T) {
	old, node := startOld(t, "--lfu-log-factor", "5"), startTarget(t)
	o := startOperator(t, migrateLine(old, node, ""))
	o.await("Copy 1 setting?")
	node.Must("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
	o.say("y")
	o.expectExit(1, "now has function libraries")

	o = startOperator(t, migrateLine(old, node, "--overwrite --skip-settings"))
	o.await("Delete all data in the cluster?")
	node.Must("REPLICAOF", "127.0.0.1", old.Port()) // someone migrates by hand, so FLUSHALL would empty both sides
	node.AwaitInfo("migration_stage", "streaming")
	old.MustEventually("FAILOVER", "TO", "127.0.0.1", node.Port())
	old.AwaitInfo("master_link_status", "up")
	o.say("y")
	o.expectExit(1, "Nothing was changed")
	expectTakenOver(t, old, node)
}

// TestMigrateAfterSuccess runs the command again after each thing that can break the way back.
func TestMigrateAfterSuccess(t *testing.T) { harness.Loopback(t, testMigrateAfterSuccess) }

func testMigrateAfterSuccess(t *harness.T) {
	old, node := startOld(t), startTarget(t)
	line := "migrate --yes --from " + old.Addr + " --to " + node.Addr
	t.ExpectRun(0, line, "The cluster has taken over")
	t.ExpectRun(0, "compare --with "+old.Addr+" --to "+node.Addr, "equal")

	old.Must("REPLICAOF", "127.0.0.1", t.FreePort()) // as if its node had moved to another address
	expectUnchanged(t, old, node, 0, line+" --dry-run", "no longer a node's address")
	t.ExpectRun(0, line, "so you can go back to it")
	expectTakenOver(t, old, node)

	node.Must("ACL", "DELUSER", "redraft-migrate") // as if a new cluster had the same addresses
	old.AwaitInfo("master_link_status", "down")
	t.ExpectRun(1, line, "does not know its login")

	node.Must("ACL", "SETUSER", "redraft-migrate")
	old.Must("REPLICAOF", "NO", "ONE") // as after a restart
	node.Must("SET", "only", "here")
	expectUnchanged(t, old, node, 1, line, "has already taken over")
	expectUnchanged(t, old, node, 1, line+" --overwrite", "has already taken over")
	o := startOperator(t, migrateLine(old, node, "--overwrite"))
	o.answer("Delete all data in the cluster?", "y")
	o.await("Cut over now?")
	o.kill()

	node.Must("ACL", "SETUSER", "redraft-migrate") // as a run leaves it that is killed just before the FAILOVER
	t.ExpectRun(0, "migrate --cancel --to "+node.Addr, "is canceled")
	if users := fmt.Sprint(node.Must("ACL", "USERS")); users != "[default]" {
		t.Errorf("after --cancel, the cluster has the users %s", users)
	}
	t.ExpectRun(0, "import --overwrite --from "+old.Addr+" --to "+node.Addr, "imported")
}
