package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestUsers changes users in a cluster of three nodes. Users that are set on one node must exist on all nodes. They must survive the
// installation of a snapshot, a leader change, and a restart.
func TestUsers(t *testing.T) { harness.Simulated(t, testUsers) }

func testUsers(t *harness.T) {
	file := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(file, []byte("user default on nopass ~* &* +@all\nuser first on >one +@all ~f*\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	nodes := t.StartCluster(3, "--aclfile", file)
	lead := harness.Leader(t, nodes)
	for i, p := range nodes {
		as(t, p, "first", "one", "SET fkey 1", "OK")
		as(t, p, "first", "one", "SET key 1", "NOPERM this user has no permissions to access one of the keys used as arguments")
		p.Must("ACL", "SETUSER", fmt.Sprintf("user%d", i), "on", fmt.Sprintf(">pass%d", i), "~k*", "+get", "+set", "+acl|whoami")
	}
	awaitPermissions(t, nodes...)

	late := nodes[(lead+1)%3]
	late.Stop()
	nodes[(lead+2)%3].Must("ACL", "DELUSER", "first")
	outgrowLog(t, nodes[lead], nodes[(lead+2)%3])
	late.Start().Ready()
	redistest.Eventually(t, "the node to install a snapshot", func() error {
		if !strings.Contains(late.LogText(), "has installed the leader's snapshot") {
			return errors.New("no snapshot was installed")
		}
		return nil
	})
	awaitPermissions(t, nodes...)
	awaitUsers(t, "[default user0 user1 user2]", nodes...)

	nodes[lead].Kill()
	awaitPermissions(t, nodes[(lead+1)%3], nodes[(lead+2)%3])
	nodes[lead].Start().Ready()
	for _, p := range nodes {
		p.Stop()
	}
	for _, p := range nodes {
		p.Start()
	}
	for _, p := range nodes {
		p.Ready()
	}
	awaitPermissions(t, nodes...)
	loadAndSave(t, nodes, file)
	harness.Agree(t, nodes)
}

// awaitPermissions waits until the given nodes enforce the permissions of user0 to user2.
func awaitPermissions(t *harness.T, nodes ...*harness.Node) {
	t.Helper()
	for _, p := range nodes {
		redistest.Eventually(t, "the permissions on "+p.Name, func() error {
			for i := range 3 {
				name := fmt.Sprintf("user%d", i)
				if got := attempt(p, name, fmt.Sprintf("pass%d", i), "SET", "k", name); got != "OK" {
					return fmt.Errorf("%s: %s", name, got)
				}
				if got := attempt(p, name, fmt.Sprintf("pass%d", i), "DEL",
					"k"); got != "NOPERM this user has no permissions to run the 'del' command" {
					return fmt.Errorf("%s may delete: %s", name, got)
				}
			}
			return nil
		})
	}
}

// awaitUsers waits until the given nodes have exactly the users in want.
func awaitUsers(t *harness.T, want string, nodes ...*harness.Node) {
	t.Helper()
	for _, p := range nodes {
		redistest.Eventually(t, "the users on "+p.Name, func() error {
			if got := fmt.Sprint(p.Must("ACL", "USERS")); got != want {
				return errors.New(got)
			}
			return nil
		})
	}
}

// outgrowLog writes so much data on the first node that a snapshot removes all earlier entries from the log. Then it takes a
// snapshot on each node.
func outgrowLog(t *harness.T, nodes ...*harness.Node) {
	t.Helper()
	c, err := nodes[0].Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	value := strings.Repeat("x", 64<<10)
	for i := range harness.Size(400, 1100) {
		if _, err := c.Do("SET", fmt.Sprint("k", i%10), value); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range nodes {
		p.Must("RAFT", "SNAPSHOT")
	}
}

// loadAndSave loads the ACL file, which the cluster has only used for its first users. Then it changes the users and saves them
// to the file.
func loadAndSave(t *harness.T, nodes []*harness.Node, file string) {
	t.Helper()
	nodes[0].Must("ACL", "LOAD")
	awaitUsers(t, "[default first]", nodes...)
	nodes[1].Must("ACL", "SETUSER", "last", "on", "nopass", "+@all", "-@dangerous")
	nodes[1].Must("ACL", "SAVE")
	b, err := os.ReadFile(file)
	if err != nil || !strings.HasSuffix(string(b), "\nuser last on nopass resetchannels +@all -@dangerous\n") {
		t.Errorf("the saved ACL file is %q, %v", b, err)
	}
}

// as executes a command as a user, and checks the reply.
func as(t *harness.T, p *harness.Node, user, password, line, want string) {
	t.Helper()
	if got := attempt(p, user, password, strings.Fields(line)...); got != want {
		t.Errorf("%s, user %s: %s returned %q, want %q", p.Name, user, line, got, want)
	}
}

// attempt executes a command as a user, and returns the reply or the error.
func attempt(p *harness.Node, user, password string, words ...string) string {
	c, err := p.Connect()
	if err != nil {
		return err.Error()
	}
	defer c.Close()
	if _, err := c.Do("AUTH", user, password); err != nil {
		return err.Error()
	}
	answer, err := c.Do(words...)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(answer)
}
