package versions

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

var renamed = []string{"--rename-command", "FLUSHALL", "", "--rename-command", "INCR", "hush", "--rename-command", "CONFIG", "setup"}

// expectRenamed checks a server with the flags renamed. key must be new.
func expectRenamed(p *harness.Node, key string) {
	p.T.Helper()
	talk := p.Talk()
	for _, step := range [][2]string{
		{"flushall", "unknown command 'flushall'"}, {"INCR @", "unknown command 'INCR'"}, {"CONFIG GET port", "unknown command"},
		{"Hush @", "1 <nil>"}, {"hush", "arguments for 'incr'"}, {"setup GET databases", "16"}, {"setup HELP", "RESETSTAT"},
		{"setup GET rename*", "[] <nil>"},
		{"MULTI", "OK"}, {"hush @", "QUEUED"}, {"EXEC", "[2]"},
		{"MULTI", "OK"}, {"INCR @", "unknown command"}, {"EXEC", "EXECABORT"},
		{"EVAL return(redis.call('hush',KEYS[1])) 1 @", "3 <nil>"},
		{"EVAL return(redis.call('incr',KEYS[1])) 1 @", "Unknown Redis command"},
		{"EVAL return(redis.acl_check_cmd('hush',KEYS[1])) 1 @", "1 <nil>"},
		{"EVAL return(redis.acl_check_cmd('flushall')) 1 @", "Invalid command"},
		{"COMMAND INFO flushall incr hush", "[<nil> <nil> [incr 2"}, {"COMMAND INFO setup|get", "config|get"},
		{"COMMAND LIST FILTERBY PATTERN flush*", "[flushdb]"}, {"COMMAND LIST FILTERBY PATTERN incr", "[incr]"},
		{"COMMAND GETKEYS hush k", "[k]"}, {"COMMAND GETKEYS incr k", "Invalid command"}, {"COMMAND DOCS flushall", "[] <nil>"},
		{"ACL SETUSER u +hush", "Unknown command"}, {"ACL SETUSER u ~* +incr +flushall", "OK"},
		{"ACL DRYRUN u hush k", "OK"}, {"ACL DRYRUN u incr k", "not found"},
		{"CLIENT PAUSE 20 WRITE", "OK"}, {"hush @", "4 <nil>"},
	} {
		talk(strings.ReplaceAll(step[0], "@", key), step[1])
	}
}

// TestRenamesWithRedis: Redis gives the replies that expectRenamed wants. A migration understands the new names in its stream, and runs
// commands that are disabled here. A replica gets the real names.
func TestRenamesWithRedis(t *testing.T) {
	harness.Loopback(t, func(t *harness.T) {
		old := t.StartRedis("--include", t.WriteFile("renamed.conf",
			"rename-command FLUSHALL \"\"\nrename-command INCR hush\nrename-command CONFIG setup\nrepl-diskless-sync-delay 0\n"))
		p := t.NewNode("node", slices.Concat(renamed, []string{"--rename-command", "INCRBY", ""})...).Start().Ready()
		p.Must("REPLICAOF", "127.0.0.1", old.Port())
		old.Must("SET", "synced", "yes")
		awaitValue(p, "synced", "yes")
		expectRenamed(old, "n")
		old.Must("INCRBY", "n", "10")
		awaitValue(p, "n", "14")
		p.Must("REPLICAOF", "NO", "ONE")
		replica := t.StartRedis("--replicaof", "127.0.0.1", p.Port())
		awaitValue(replica, "n", "14")
		expectRenamed(p, "m")
		awaitValue(replica, "m", "4")
	})
}

func awaitValue(p *harness.Node, key, want string) {
	p.T.Helper()
	redistest.Eventually(p.T, key+" is "+want, func() error {
		got, err := p.Ask("GET", key)
		if err != nil {
			return err
		}
		return harness.ContainsEach(harness.AsText(got), want)
	})
}

// TestRenamesSpread uses the new names at leaders, at followers and through relays.
func TestRenamesSpread(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartSpread(4, renamed...)
		for _, owner := range c.Running() {
			expectRenamed(c.Running()[0], c.KeyAt(owner, "n"))
		}
	})
}

// TestRenamesDiffer: only rename-command-override changes the names in a cluster of several nodes.
func TestRenamesDiffer(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		first := t.NewNode("first").Start().Ready()
		first.Stop()
		first.Args = append(first.Args, renamed...) // a single node may add restrictions
		first.Start().Ready()
		first.ExpectError("immutable", "setup", "SET", "rename-command", "hush incr")
		first.Must("setup", "SET", "rename-command", "")

		t.NewNode("stricter", "--join", first.Addr).RefusedWith([]string{"--rename-command", "KEYS", ""}, "KEYS", "rename-command-override")
		plain := t.NewNode("plain", "--join", first.Addr).Start().Ready()
		plain.AwaitOutput("stays in force", 1)
		expectRenamed(plain, "n")

		t.NewNode("third", "--join", first.Addr, "--rename-command", "KEYS", "", "--rename-command-override").Start().Ready()
		plain.Must("GET", "n") // it waits for the change
		plain.Must("INCR", "n")
		plain.ExpectError("unknown command", "KEYS", "*")
		if strings.Contains(strings.ToLower(first.LogText()+plain.LogText()), "hush") {
			t.Error("a log shows a new name")
		}
	})
}
