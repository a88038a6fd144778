package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// TestTimeoutFlags: a timeout with which nothing can succeed is an error that names the flag.
func TestTimeoutFlags(t *testing.T) {
	t.Parallel()
	p := newNode(t, "node").start().ready()
	for _, timeout := range []string{"0", "-1s"} {
		expectRun(t, 1, "ping --port "+p.port()+" --timeout "+timeout, "ping: --timeout must be positive")
		expectRun(t, 1, "backup --from "+p.addr+" --timeout "+timeout+" "+filepath.Join(t.TempDir(), "backup.rdb"),
			"backup: --timeout must be positive")
	}
	expectRun(t, 1, "top --port "+p.port()+" --timeout -1s", "top: --timeout must not be negative")
	expectRun(t, 1, "top --port "+p.port()+" --timeout 0", "not a terminal") // 0 is no limit there
}

// expectNoWait runs `redraft ping --wait`, which must fail at once with a text.
func expectNoWait(t *testing.T, flags, want string) {
	t.Helper()
	if out := expectRun(t, 1, "ping --wait 3s "+flags, want); strings.Contains(out, "waiting: ") {
		t.Errorf("ping %s has waited:\n%s", flags, out)
	}
}

// TestPingWaitWrongPassword: waiting does not make a password right.
func TestPingWaitWrongPassword(t *testing.T) {
	t.Parallel()
	p := newNode(t, "node", "--requirepass", "right").start().ready()
	for _, question := range []string{"", "--ready", "--safe-to-stop"} {
		expectNoWait(t, "--pass wrong --port "+p.port()+" "+question, "WRONGPASS")
	}
	expectRun(t, 0, "ping --wait 3s --ready --pass right --port "+p.port(), "READY")
}

// TestPingPasswordVariable: with the password in the environment, the reason names nodes. Another user's password there does no harm.
func TestPingPasswordVariable(t *testing.T) {
	skipIfShort(t)
	nodes := startCluster(t, 3)
	nodes[0].must("ACL", "SETUSER", "default", "resetpass", ">right")
	question := "ping --safe-to-stop --port " + nodes[0].port()
	t.Setenv(passwordVariable, "wrong")
	expectRun(t, 0, question+" --wait 30s", "SAFE TO STOP")
	nodes[2].kill()
	t.Setenv(passwordVariable, "right")
	expectRun(t, 1, question, nodes[2].addr)
}

// TestPingWaitPreviousVersion: a node of version 0.1 needs the password for --safe-to-stop.
func TestPingWaitPreviousVersion(t *testing.T) {
	skipIfShort(t)
	t.Setenv(passwordVariable, "")
	p := newNode(t, "node", "--requirepass", "right")
	p.bin = buildOld(t, lastOfLevel[fsm.LevelGroups])
	p.start().ready()
	expectNoWait(t, "--safe-to-stop --port "+p.port(), "needs the password")
	expectNoWait(t, "--safe-to-stop --pass wrong --port "+p.port(), "WRONGPASS")
}

// TestPingWaitNewPassword: a node that has not caught up may refuse a password that was set while it was down, so ping goes on waiting.
func TestPingWaitNewPassword(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	nodes := startCluster(t, 3)
	first, late := nodes[0], nodes[2]
	first.must("ACL", "SETUSER", "default", "resetpass", ">old")
	expectRun(t, 0, "ping --ready --pass old --wait 30s --port "+late.port(), "READY")
	askWithPassword(t, late, "old", "RAFT", "SNAPSHOT")
	late.stop()
	askWithPassword(t, first, "old", "ACL", "SETUSER", "default", "resetpass", ">new")
	first.kill()
	nodes[1].kill()
	late.start()
	args := []string{"ping", "--ready", "--pass", "new", "--wait", testTimeout.String(), "--port", late.port()}
	ping := (&process{t: t, name: "ping", bin: program, args: args, log: filepath.Join(t.TempDir(), "ping.log")}).start()
	ping.awaitOutput("waiting: WRONGPASS", 1)
	first.start()
	nodes[1].start()
	ping.awaitOutput("READY", 1)
}

// askWithPassword logs in, and repeats a command until it succeeds.
func askWithPassword(t *testing.T, p *process, password string, words ...string) {
	t.Helper()
	eventually(t, strings.Join(words, " "), func() error {
		c, err := connect(p.addr)
		if err != nil {
			return err
		}
		defer c.close()
		if err = c.auth(password); err == nil {
			_, err = c.do(words...)
		}
		return err
	})
}
