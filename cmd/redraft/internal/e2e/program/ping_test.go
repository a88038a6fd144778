package program

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestTimeoutFlags: a timeout with which nothing can succeed is an error that names the flag.
func TestTimeoutFlags(t *testing.T) { harness.Simulated(t, testTimeoutFlags) }

func testTimeoutFlags(t *harness.T) {
	p := t.NewNode("node").Start().Ready()
	for _, timeout := range []string{"0", "-1s"} {
		t.ExpectRun(1, "ping --port "+p.Port()+" --timeout "+timeout, "ping: --timeout must be positive")
		t.ExpectRun(1, "backup --from "+p.Addr+" --timeout "+timeout+" "+filepath.Join(t.TempDir(), "backup.rdb"),
			"backup: --timeout must be positive")
	}
	t.ExpectRun(1, "top --port "+p.Port()+" --timeout -1s", "top: --timeout must not be negative")
	t.ExpectRun(1, "top --port "+p.Port()+" --timeout 0", "not a terminal") // for top, 0 means no limit
}

// TestPingWaitWrongPassword: waiting does not make a password right.
func TestPingWaitWrongPassword(t *testing.T) { harness.Simulated(t, testPingWaitWrongPassword) }

func testPingWaitWrongPassword(t *harness.T) {
	p := t.NewNode("node", "--requirepass", "right").Start().Ready()
	for _, question := range []string{"", "--ready", "--safe-to-stop"} {
		harness.ExpectNoWait(t, "--pass wrong --port "+p.Port()+" "+question, "WRONGPASS")
	}
	t.ExpectRun(0, "ping --wait 3s --ready --pass right --port "+p.Port(), "READY")
}

// TestPingPasswordVariable: with the password in the environment, the reason names nodes. Another user's password there does no harm.
func TestPingPasswordVariable(t *testing.T) { harness.Simulated(t, testPingPasswordVariable) }

func testPingPasswordVariable(t *harness.T) {
	harness.SkipIfShort(t)
	nodes := t.StartCluster(3)
	nodes[0].Must("ACL", "SETUSER", "default", "resetpass", ">right")
	question := "ping --safe-to-stop --port " + nodes[0].Port()
	t.Setenv("REDISCLI_AUTH", "wrong")
	t.ExpectRun(0, question+" --wait 30s", "SAFE TO STOP")
	nodes[2].Kill()
	t.Setenv("REDISCLI_AUTH", "right")
	t.ExpectRun(1, question, nodes[2].Addr)
}

// TestPingWaitNewPassword: a node that has not caught up may refuse a password that was set while it was down, so ping keeps waiting.
func TestPingWaitNewPassword(t *testing.T) { harness.Simulated(t, testPingWaitNewPassword) }

func testPingWaitNewPassword(t *harness.T) {
	harness.SkipIfShort(t)
	nodes := t.StartCluster(3)
	first, late := nodes[0], nodes[2]
	first.Must("ACL", "SETUSER", "default", "resetpass", ">old")
	t.ExpectRun(0, "ping --ready --pass old --wait 30s --port "+late.Port(), "READY")
	askWithPassword(t, late, "old", "RAFT", "SNAPSHOT")
	late.Stop()
	askWithPassword(t, first, "old", "ACL", "SETUSER", "default", "resetpass", ">new")
	first.Kill()
	nodes[1].Kill()
	late.Start()
	ping := t.StartSubcommand("ping", "--ready", "--pass", "new", "--wait", redistest.Timeout.String(), "--port", late.Port())
	ping.AwaitOutput("waiting: WRONGPASS", 1)
	first.Start()
	nodes[1].Start()
	ping.AwaitOutput("READY", 1)
}

// askWithPassword logs in, and retries a command until it succeeds.
func askWithPassword(t *harness.T, p *harness.Node, password string, words ...string) {
	t.Helper()
	redistest.Eventually(t, strings.Join(words, " "), func() error {
		c, err := p.Connect()
		if err != nil {
			return err
		}
		defer c.Close()
		err = c.Auth(password)
		if err == nil {
			_, err = c.Do(words...)
		}
		return err
	})
}
