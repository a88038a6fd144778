package router

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
)

func TestOverdueAttempt(t *testing.T) {
	blocking := map[string]*command.Spec{}
	for _, spec := range fsm.Commands() {
		if spec.Is(command.Blocking) {
			blocking[spec.Name] = spec
		}
	}
	tested := map[string]bool{}
	for _, test := range []struct{ line, timeout, left string }{
		{"blpop 1 2 T", "3", "0.001"},
		{"brpop k T", "0.0001", "0.001"},
		{"brpoplpush a b T", "1e3", "0.001"},
		{"blmove a b LEFT LEFT T", "3", "0.001"},
		{"blmpop T 1 k LEFT COUNT 2", "3", "0.001"},
		{"bzpopmin k T", "3", "0.001"},
		{"bzpopmax k T", "3", "0.001"},
		{"bzmpop T 1 k MIN", "3", "0.001"},
		{"xread BLOCK 5 block T STREAMS BLOCK 7", "3000", "1"},
		{"xreadgroup GROUP BLOCK 5 BLOCK T STREAMS k >", "3000", "1"},
		// A command that waits forever, does not wait, or gets an error stays as it is.
		{"blpop k T", "0", "0"},
		{"blpop k T", "-1", "-1"},
		{"blpop k T", "3\x00", "3\x00"},
		{"blpop k T", "inf", "inf"},
		{"blpop k T", "1e15", "1e15"},
		{"xread BLOCK T STREAMS k 0", "1.5", "1.5"},
		{"xreadgroup GROUP g c COUNT T STREAMS k >", "3", "3"},
	} {
		with := func(timeout string) string { return strings.Replace(test.line, " T", " "+timeout, 1) }
		args := bytes.Fields([]byte(with(test.timeout)))
		call := Call{Info: &commands.Info{Spec: blocking[string(args[0])]}, Args: args, kind: taskKind}
		tested[call.Spec.Name] = true
		check := func(what string, args [][]byte, want string) {
			if got := string(bytes.Join(args, []byte(" "))); got != want {
				t.Errorf("%s is %q, want %q", what, got, want)
			}
		}
		check("the first attempt", call.attemptArgs(), with(test.timeout))
		if !call.deadline.IsZero() {
			call.deadline = time.Now().Add(-time.Second)
		}
		check("the second attempt", call.attemptArgs(), with(test.left))
		check("the client's command", call.Args, with(test.timeout))
	}
	for name := range blocking {
		if !tested[name] {
			t.Errorf("%s is missing from this test", name)
		}
	}
}
