package harness

import (
	"io"
	"os/exec"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// Refused runs a redraft command that must fail. The exit status must be 1, and the standard error must be one line that contains all
// of words.
func Refused(t *T, args []string, words ...string) {
	t.Helper()
	_, stderr, status := t.Redraft(args...)
	checkRefusal(t, args, status, stderr, words)
}

// RefusedCommand is like Refused, but for a process that the test has prepared.
func RefusedCommand(t *T, cmd *exec.Cmd, words ...string) {
	t.Helper()
	_, stderr, status := t.output(cmd, redistest.Timeout)
	checkRefusal(t, cmd.Args[1:], status, stderr, words)
}

// RefusedWith is like Refused, but starts the node with additional flags.
func (p *Node) RefusedWith(flags []string, words ...string) {
	p.T.Helper()
	var stderr strings.Builder
	args := slices.Concat(p.Args, flags)
	status := p.await(p.launch(args, io.Discard, &stderr))
	checkRefusal(p.T, args, status, stderr.String(), words)
}

func checkRefusal(t *T, args []string, status int, line string, words []string) {
	t.Helper()
	if status != 1 {
		t.Errorf("%q: exit status %d, want 1\n%s", args, status, line)
	}
	if strings.Count(line, "\n") != 1 || !strings.HasPrefix(line, "redraft: ") {
		t.Errorf("%q: want one line that begins with redraft:, got\n%s", args, line)
	}
	if err := ContainsEach(line, words...); err != nil {
		t.Errorf("%q: %v", args, err)
	}
	t.Log(strings.TrimSpace(line))
}
