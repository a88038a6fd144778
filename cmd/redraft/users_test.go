package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestUsers changes users in a cluster of three nodes. Users that are set on one node must exist on all nodes. They must survive
// the installation of a snapshot, a change of leader, and a restart.
func TestUsers(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "users.acl")
	if err := os.WriteFile(file, []byte("user default on nopass ~* &* +@all\nuser first on >one +@all ~f*\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	nodes := startCluster(t, 3, "--aclfile", file)
	lead := leader(t, nodes)
	for i, p := range nodes {
		as(t, p, "first", "one", "SET fkey 1", "OK")
		as(t, p, "first", "one", "SET key 1", "NOPERM this user has no permissions to access one of the keys used as arguments")
		p.must("ACL", "SETUSER", fmt.Sprintf("user%d", i), "on", fmt.Sprintf(">pass%d", i), "~k*", "+get", "+set", "+acl|whoami")
	}
	awaitPermissions(t, nodes...)

	late := nodes[(lead+1)%3]
	late.stop()
	nodes[(lead+2)%3].must("ACL", "DELUSER", "first")
	outgrowLog(t, nodes[lead], nodes[(lead+2)%3])
	late.start().ready()
	eventually(t, "the node to install a snapshot", func() error {
		if !strings.Contains(late.logText(), "has installed the leader's snapshot") {
			return errors.New("no snapshot was installed")
		}
		return nil
	})
	awaitPermissions(t, nodes...)
	awaitUsers(t, "[default user0 user1 user2]", nodes...)

	nodes[lead].kill()
	awaitPermissions(t, nodes[(lead+1)%3], nodes[(lead+2)%3])
	nodes[lead].start().ready()
	for _, p := range nodes {
		p.stop()
	}
	for _, p := range nodes {
		p.start()
	}
	for _, p := range nodes {
		p.ready()
	}
	awaitPermissions(t, nodes...)
	loadAndSave(t, nodes, file)
	agree(t, nodes)
}

// awaitPermissions waits until the given nodes enforce the permissions of user0 to user2.
func awaitPermissions(t *testing.T, nodes ...*process) {
	t.Helper()
	for _, p := range nodes {
		eventually(t, "the permissions on "+p.name, func() error {
			for i := range 3 {
				name := fmt.Sprintf("user%d", i)
				if got := attempt(p, name, fmt.Sprintf("pass%d", i), "SET", "k", name); got != "OK" {
					return fmt.Errorf("%s: %s", name, got)
				}
				if got := attempt(p, name, fmt.Sprintf("pass%d", i), "DEL", "k"); got != "NOPERM this user has no permissions to run the 'del' command" {
					return fmt.Errorf("%s may delete: %s", name, got)
				}
			}
			return nil
		})
	}
}

// awaitUsers waits until the given nodes have exactly the users in want.
func awaitUsers(t *testing.T, want string, nodes ...*process) {
	t.Helper()
	for _, p := range nodes {
		eventually(t, "the users on "+p.name, func() error {
			if got := fmt.Sprint(p.must("ACL", "USERS")); got != want {
				return errors.New(got)
			}
			return nil
		})
	}
}

// outgrowLog writes so much data on the first node that a snapshot removes all earlier entries from the log. Then it takes a
// snapshot on each node.
func outgrowLog(t *testing.T, nodes ...*process) {
	t.Helper()
	c, err := connect(nodes[0].addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	value := strings.Repeat("x", 64<<10)
	for i := range 1100 {
		if _, err := c.do("SET", fmt.Sprint("k", i%10), value); err != nil {
			t.Fatal(err)
		}
	}
	for _, p := range nodes {
		p.must("RAFT", "SNAPSHOT")
	}
}

// loadAndSave loads the ACL file, which the cluster has only used for its first users. Then it changes the users and saves them
// to the file.
func loadAndSave(t *testing.T, nodes []*process, file string) {
	t.Helper()
	nodes[0].must("ACL", "LOAD")
	awaitUsers(t, "[default first]", nodes...)
	nodes[1].must("ACL", "SETUSER", "last", "on", "nopass", "+@all", "-@dangerous")
	nodes[1].must("ACL", "SAVE")
	b, err := os.ReadFile(file)
	if err != nil || !strings.HasSuffix(string(b), "\nuser last on nopass resetchannels +@all -@dangerous\n") {
		t.Errorf("the saved ACL file is %q, %v", b, err)
	}
}

// as executes a command as a user, and checks the reply.
func as(t *testing.T, p *process, user, password, line, want string) {
	t.Helper()
	if got := attempt(p, user, password, strings.Fields(line)...); got != want {
		t.Errorf("%s, user %s: %s returned %q, want %q", p.name, user, line, got, want)
	}
}

// attempt executes a command as a user, and returns the reply or the error.
func attempt(p *process, user, password string, words ...string) string {
	c, err := connect(p.addr)
	if err != nil {
		return err.Error()
	}
	defer c.close()
	if _, err := c.do("AUTH", user, password); err != nil {
		return err.Error()
	}
	answer, err := c.do(words...)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(answer)
}
