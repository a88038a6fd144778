package harness

import (
	"path/filepath"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// A Terminal is a window in a dedicated tmux server.
type Terminal struct {
	t      *T
	socket string
}

// StartTerminal runs a shell command in a terminal.
func StartTerminal(t *T, line string) *Terminal {
	t.Helper()
	RequirePrograms(t, "tmux")
	term := &Terminal{t, filepath.Join(t.TempDir(), "tmux")}
	term.Tmux("new-session", "-d", "-x", "132", "-y", "36", line+"; echo exit status $?; read end")
	t.Cleanup(func() { term.Tmux("kill-server") })
	return term
}

// Tmux runs a tmux command, and returns its output.
func (term *Terminal) Tmux(args ...string) string {
	term.t.Helper()
	out, errs, status := term.t.Execute(nil, "tmux", append([]string{"-u", "-f", "/dev/null", "-S", term.socket}, args...)...)
	if status != 0 {
		term.t.Fatalf("tmux %q: %s", args, errs)
	}
	return out
}

// Screen returns what the terminal shows. Each run of white space becomes one space.
func (term *Terminal) Screen() string {
	time.Sleep(100 * time.Millisecond)
	return strings.Join(strings.Fields(term.Tmux("capture-pane", "-p")), " ")
}

// See waits until the screen shows all of want.
func (term *Terminal) See(want ...string) {
	term.t.Helper()
	redistest.Eventually(term.t, "the screen", func() error { return ContainsEach(term.Screen(), want...) })
}
