package harness

import (
	"io"
	"os/exec"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// Refused runs a command of redraft that must fail. The exit status must be 1, and the standard error must be one line that contains all
// of words.
func Refused(t *T, args []string, words ...string) {
	t.Helper()
	_, said, status := t.Redraft(args...)
	checkRefusal(t, args, status, said, words)
}

// RefusedCommand is like Refused for a process that the test has prepared.
func RefusedCommand(t *T, cmd *exec.Cmd, words ...string) {
	t.Helper()
	_, said, status := t.output(cmd, redistest.Timeout)
	checkRefusal(t, cmd.Args[1:], status, said, words)
}

// RefusedWith is like Refused for a start of the node with more flags.
func (p *Node) RefusedWith(flags []string, words ...string) {
	p.T.Helper()
	var said strings.Builder
	args := slices.Concat(p.Args, flags)
	status := p.await(p.launch(args, io.Discard, &said))
	checkRefusal(p.T, args, status, said.String(), words)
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
