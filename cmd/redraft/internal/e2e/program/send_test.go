package program

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestCLISubcommand: `redraft cli` passes its arguments on unchanged, and prints replies for scripts.
func TestCLISubcommand(t *testing.T) { harness.Simulated(t, testCLISubcommand) }

func testCLISubcommand(t *harness.T) {
	p := t.NewNode("node", "--requirepass", "secret")
	p.Auth = "secret"
	p.Start().Ready()
	command := "cli -p " + p.Port()
	t.ExpectRun(1, command+" GET key", "NOAUTH", "REDISCLI_AUTH")
	t.Setenv("REDISCLI_AUTH", "secret")
	for _, c := range []struct {
		words []string
		want  string
	}{
		{[]string{"RPUSH", "list", "two words", "--help"}, "2\n"},
		{[]string{"LRANGE", "list", "0", "-1"}, "two words\n--help\n"},
		{[]string{"-n", "1", "EXISTS", "list"}, "0\n"},
		{[]string{"BLPOP", "missing", harness.Size("0.1", "11")}, "\n"},
	} {
		if got := t.MustRun(append([]string{"cli", "-p", p.Port()}, c.words...)...); got != c.want {
			t.Errorf("%q prints %q, want %q", c.words, got, c.want)
		}
	}
	t.ExpectRun(1, command+" GET list", "WRONGTYPE")
	t.ExpectRun(1, command+" -n 99 GET list", "out of range")
	t.ExpectRun(1, command, "no command given")
	t.ExpectRun(0, "cli "+p.Addr+" LLEN list", "2")

	open := t.NewNode("open").Start().Ready()
	t.Setenv("REDISCLI_AUTH", "")
	clusterPort := open.Args[slices.Index(open.Args, "--raft-port")+1]
	if out := t.ExpectRun(1, "backup -p "+clusterPort+" -", "has closed the connection"); strings.Contains(out, "starting over") {
		t.Errorf("backup has retried at a wrong port:\n%s", out)
	}
	t.ExpectRun(0, "cli "+open.Addr+" SHUTDOWN")
	open.Wait()
}
