package harness

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// MustRun runs a subcommand that has to succeed, and returns its standard output.
func (t *T) MustRun(args ...string) string {
	t.Helper()
	out, errs, status := t.Execute(nil, t.Program(), args...)
	if status != 0 {
		t.Fatalf("redraft %q has failed: %s%s", args, out, errs)
	}
	if strings.Contains(errs, "level=INFO") {
		t.Errorf("redraft %q does not name the levels as a node does: %s", args, errs)
	}
	return out
}

// MustRefuse runs a subcommand that has to fail with a text.
func (t *T) MustRefuse(want string, args ...string) {
	t.Helper()
	if out, errs, status := t.Execute(nil, t.Program(), args...); status == 0 || !strings.Contains(errs, want) {
		t.Fatalf("redraft %q has exited with %d, want an error with %q: %s%s", args, status, want, out, errs)
	}
}

// ExpectRun runs the program. Its output must contain each of want. ExpectRun returns the output.
func (t *T) ExpectRun(status int, args string, want ...string) string {
	t.Helper()
	stdout, stderr, got := t.Execute(nil, t.Program(), strings.Fields(args)...)
	if got != status {
		t.Fatalf("%s: status %d, want %d:\n%s%s", args, got, status, stderr, stdout)
	}
	for _, w := range want {
		if !strings.Contains(stderr+stdout, w) {
			t.Errorf("%s: the output lacks %q:\n%s%s", args, w, stderr, stdout)
		}
	}
	return stderr + stdout
}

// RestoreArgs returns the command line that restores into the directory of a node.
func (p *Node) RestoreArgs(args ...string) []string {
	return slices.Concat([]string{"restore"}, args, p.Args)
}

// URL returns the address of a server for import and compare.
func (p *Node) URL() string { return "redis://" + p.Addr }

// StartImport starts an import with --follow, and waits until it has copied all keys.
func StartImport(t *T, from string, to *Node, flags ...string) *Node {
	t.Helper()
	args := append([]string{"import", "--follow", "--from", from, "--to", to.URL()}, flags...)
	p := (&Node{T: t, Name: "import", Bin: t.Program(), Args: args, Log: filepath.Join(t.TempDir(), "import.log")}).Start()
	p.AwaitOutput("following: ", 1)
	return p
}

// EndImport sends a signal to an import, and waits for its exit status.
func (p *Node) EndImport(signal syscall.Signal, status int) {
	p.T.Helper()
	p.Signal(signal)
	if got := p.Wait(); got != status {
		p.T.Fatalf("the import has ended with status %d, want %d", got, status)
	}
}

// ExpectNoWait runs `redraft ping --wait`, which must fail at once with a text.
func ExpectNoWait(t *T, flags, want string) {
	t.Helper()
	if out := t.ExpectRun(1, "ping --wait 3s "+flags, want); strings.Contains(out, "waiting: ") {
		t.Errorf("ping %s has waited:\n%s", flags, out)
	}
}

// AwaitSafeToStop waits with `redraft ping` until a node can be stopped.
func (p *Node) AwaitSafeToStop(flags ...string) {
	p.T.Helper()
	p.T.ExpectRun(0, "ping --safe-to-stop --wait "+(redistest.Timeout/2).String()+" --port "+p.Port()+" "+strings.Join(flags, " "),
		"SAFE TO STOP")
}
