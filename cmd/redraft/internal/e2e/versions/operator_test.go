package versions

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

func TestClientFilters(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		p := t.NewNode("node").Start().Ready()
		old := harness.NewPipeline(t, p, "@")
		old.Run("CLIENT SETNAME old", "OK", "CLIENT SETINFO lib-name lib", "OK", "SELECT 2", "OK", "CLIENT CAPA x redirect", "OK")
		oldID := old.ID()
		time.Sleep(10 * time.Second)
		young := harness.NewPipeline(t, p, "@")
		young.Run("CLIENT SETNAME young", "OK", "CLIENT SETINFO lib-ver 1", "OK", "CLIENT NO-EVICT on", "OK", "CLIENT NO-TOUCH on", "OK")
		youngID := young.ID()
		for filter, want := range map[string]string{
			"MAXAGE 5": "old", "IDLE 5": "old", "MAXAGE 50": "", "NAME old NAME young": "young", "NOT-NAME old": "young",
			"LIB-NAME lib": "old", "NOT-LIB-VER 1": "old", "DB 2": "old", "DB 2 NOT-DB 2": "", "CAPA r": "old", "NOT-CAPA r": "young",
			"FLAGS Te": "young", "FLAGS Tx": "", "FLAGS N": "old", "NOT-TYPE normal": "", "USER default NOT-IP 192.0.2.1": "old young",
			"ID " + youngID + " " + oldID: "young old", "ID " + youngID + " " + oldID + " DB 0": "young", "NOT-ID " + oldID: "young",
		} {
			names := regexp.MustCompile(`\b(old|young)\b`).FindAllString(fmt.Sprint(p.Must(strings.Fields("CLIENT LIST "+filter)...)), -1)
			if got := strings.Join(names, " "); got != want {
				t.Errorf("CLIENT LIST %s has %q, want %q", filter, got, want)
			}
		}
		young.Run("CLIENT KILL NAME young", "0", "CLIENT KILL ID "+oldID+" "+oldID+" MAXAGE 5", "1", "CLIENT KILL NAME young SKIPME no", "1")
		old.Expect("closed")
		young.Expect("closed")
	})
}

// TestNodeRepliesFollowVersion checks what only redis-version 8.6 adds to the replies about the node.
func TestNodeRepliesFollowVersion(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		p := t.NewNode("node").Start().Ready()
		harness.NewPipeline(t, p, "@").Run("WATCH a b a", "OK", "AUTH nobody x", "WRONGPASS")
		harness.NewPipeline(t, p, "@").Send("BLPOP c d e 0")
		p.AwaitInfo("blocked_clients", "1")
		for _, version := range []string{"7.0", "8.6"} {
			p.Must("CONFIG", "SET", "redis-version", version)
			for _, c := range []struct{ line, later string }{
				{"CLIENT LIST", " watch=2 "},
				{"CLIENT LIST", " tot-net-in=69 tot-net-out=69 tot-cmds=2\n"},
				{"INFO clients", "watching_clients:1\r\ntotal_watched_keys:2\r\ntotal_blocking_keys:3\r\n"},
				{"INFO stats", "acl_access_denied_auth:1\r\n"},
				{"INFO", "# Hotkeys"},
				{"LOLWUT", "Redis ver. 8.6.3"},
				{"COMMAND DOCS get", "display_text key"},
				{"COMMAND INFO scan", "response_policy:special"},
				{"COMMAND GETKEYS get", "Invalid number of arguments"},
			} {
				if got := fmt.Sprint(p.Ask(strings.Fields(c.line)...)); strings.Contains(got, c.later) != (version == "8.6") {
					t.Errorf("%s as %s: got %q; only 8.6 must have %q", c.line, version, got, c.later)
				}
			}
		}
		say := p.Talk()
		say("CONFIG SET availability-zone north", "OK")
		say("HELLO", "availability_zone north")
		say("CLIENT PAUSE 5000 WRITE", "OK")
		say("INFO clients", "paused_reason:client_pause\r\npaused_actions:write\r\n")
	})
}

func TestCapaRedirect(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		nodes := t.StartCluster(3)
		leader := harness.Leader(t, nodes)
		say := nodes[(leader+1)%3].Talk()
		say("CLIENT CAPA redirect", "OK")
		say("SET key 1", "OK")
		say("CONFIG SET replica-writes readonly", "OK")
		say("SET key 2", "REDIRECT "+nodes[leader].Addr)
		say("GET key", "1")
		say("MULTI", "OK")
		say("SET key 2", "REDIRECT "+nodes[leader].Addr)
		say("EXEC", "EXECABORT")
		nodes[(leader+1)%3].ExpectError("READONLY", "SET", "key", "2")
	})
}

func TestFailoverCommand(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		nodes := t.StartCluster(3)
		first := harness.Leader(t, nodes)
		next := (first + 1) % 3
		to := func(i int) string { return "FAILOVER TO " + strings.Replace(nodes[i].Addr, ":", " ", 1) }
		nodes[next].ExpectError("when server is a replica", "FAILOVER")
		say := nodes[first].Talk()
		say(to(first), "is not a replica")
		say(to(next)+" FORCE", "requires both a timeout")
		say(to(next)+" TIMEOUT 5000", "OK")
		if got := harness.Leader(t, nodes); got != next {
			t.Fatalf("node %d leads, want %d", got, next)
		}
		nodes[next].MustAll("SET key 1", "FAILOVER")
		if harness.Leader(t, nodes) == next {
			t.Error("the leader has stayed")
		}
	})
}

// TestShutdownSafe: one of three nodes may stop, and a second node only with FORCE.
func TestShutdownSafe(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		nodes := t.StartCluster(3)
		stop := func(p *harness.Node, line string) {
			harness.NewPipeline(t, p, "@").Run(line, "closed")
			if status := p.Wait(); status != 0 {
				t.Fatalf("%s: exit status %d", line, status)
			}
		}
		time.Sleep(5 * time.Second)
		stop(nodes[0], "SHUTDOWN SAFE FAILOVER")
		harness.Leader(t, nodes[1:])
		nodes[1].ExpectError("Errors trying to SHUTDOWN", "SHUTDOWN", "SAFE")
		nodes[1].Must("SET", "key", "1")
		stop(nodes[1], "SHUTDOWN SAFE FORCE")
	})
}

// TestBgsaveCancel: a snapshot that is cancelled counts neither as taken nor as failed, and harms neither the data nor the next one.
func TestBgsaveCancel(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		p := t.NewNode("node", as86...).Start().Ready()
		p.MustAll("DEBUG POPULATE 20000")
		c := harness.NewPipeline(t, p, "@")
		cancels := func() bool { // the snapshot may be faster than the command
			before := p.Figure("persistence", "rdb_saves")
			c.Send("SET key 1", "BGSAVE", "BGSAVE CANCEL")
			c.Expect("OK", "Background saving started")
			accepted := c.Reply() == "Background saving cancelled"
			p.AwaitInfo("rdb_bgsave_in_progress", "0")
			return accepted && p.Figure("persistence", "rdb_saves") == before
		}
		for tries := 1; !cancels(); tries++ {
			if tries == 10 {
				t.Fatal("no snapshot was cancelled")
			}
		}
		p.AwaitInfo("rdb_last_bgsave_status", "ok")
		c.Run("BGSAVE CANCEL", "ERR", "SAVE", "OK")
		p.Stop()
		p.Start().Ready().Talk()("DBSIZE", "20001")
	})
}

// TestChangeBind: CONFIG SET adds and removes addresses, except the first.
func TestChangeBind(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		p := t.NewNode("node", "--bind", "127.0.0.1").Start().Ready()
		for _, bind := range []string{"127.0.0.1 127.0.0.2", "127.0.0.1"} {
			p.Must("CONFIG", "SET", "bind", bind)
			p.ExpectError("only with a restart", "CONFIG", "SET", "bind", "127.0.0.2")
			conn, err := t.Dial("127.0.0.2:" + p.Port())
			if err == nil {
				_ = conn.Close()
			}
			if (err == nil) != strings.Contains(bind, "127.0.0.2") {
				t.Errorf("a connection to 127.0.0.2 with bind %s: %v", bind, err)
			}
		}
	})
}
