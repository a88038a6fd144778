package harness

import (
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// Redraft runs a redraft command to completion, and returns its output and its exit status. In simulated time the command runs in this
// process, and otherwise in a separate process.
func (t *T) Redraft(args ...string) (stdout, stderr string, status int) {
	t.Helper()
	if t.simulation == nil {
		return t.Execute(nil, t.Program(), args...)
	}
	var out, errs lockedBuilder
	r := (&Node{T: t, Name: "redraft"}).launch(args, &out, &errs)
	select {
	case <-r.done:
	case <-time.After(executeTimeout):
		t.Fatalf("redraft %q does not exit: %s%s", args, &out, &errs)
	}
	return out.String(), errs.String(), r.status
}

// lockedBuilder is a strings.Builder for several goroutines.
type lockedBuilder struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuilder) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuilder) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// StartSubcommand is like Redraft, but does not wait for the subcommand to finish.
func (t *T) StartSubcommand(args ...string) *Node {
	t.Helper()
	p := &Node{T: t, Name: args[0], Args: args, Log: filepath.Join(t.TempDir(), args[0]+".log")}
	if t.simulation == nil {
		p.Bin = t.Program()
	}
	return p.Start()
}

// MustRun runs a subcommand that has to succeed, and returns its standard output.
func (t *T) MustRun(args ...string) string {
	t.Helper()
	out, errs, status := t.Redraft(args...)
	if status != 0 {
		t.Fatalf("redraft %q has failed: %s%s", args, out, errs)
	}
	if strings.Contains(errs, "level=INFO") {
		t.Errorf("redraft %q does not name the levels as a node does: %s", args, errs)
	}
	return out
}

// MustRefuse runs a subcommand that has to fail, with want in its standard error.
func (t *T) MustRefuse(want string, args ...string) {
	t.Helper()
	out, errs, status := t.Redraft(args...)
	if status == 0 || !strings.Contains(errs, want) {
		t.Fatalf("redraft %q has exited with %d, want an error with %q: %s%s", args, status, want, out, errs)
	}
}

// ExpectRun runs redraft with the space-separated args, and checks that it exits with the given status and that its output contains each of
// want. It returns the standard error, followed by the standard output.
func (t *T) ExpectRun(status int, args string, want ...string) string {
	t.Helper()
	stdout, stderr, got := t.Redraft(strings.Fields(args)...)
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
	p := t.StartSubcommand(args...)
	p.AwaitOutput("following: ", 1)
	return p
}

// EndImport sends a signal to an import, and checks that the import exits with the given status.
func (p *Node) EndImport(signal syscall.Signal, status int) {
	p.T.Helper()
	p.Signal(signal)
	if got := p.Wait(); got != status {
		p.T.Fatalf("the import has ended with status %d, want %d", got, status)
	}
}

// ExpectNoWait runs `redraft ping --wait`, which must fail without waiting, and print want.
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
