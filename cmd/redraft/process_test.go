package main

import (
	"errors"
	"io"
	"os"
	"slices"
	"testing"
)

// TestRestart: a process must restart itself with the same program, arguments and environment, and with a new --join if there is one.
func TestRestart(t *testing.T) {
	t.Parallel()
	noExec := errors.New("no exec in a test")
	for join, want := range map[string][]string{"": os.Args, "192.0.2.1:6379": append(slices.Clone(os.Args), "--join", "192.0.2.1:6379")} {
		restart := restartWith(func(program string, args, environment []string) error {
			if own, _ := os.Executable(); program != own || !slices.Equal(args, want) || !slices.Equal(environment, os.Environ()) {
				t.Errorf("the node starts %s with the arguments %q, want itself with %q", program, args, want)
			}
			return noExec
		}, io.Discard)
		if err := restart(errors.New("a fault"), join); !errors.Is(err, noExec) {
			t.Errorf("got %v, want the error of exec", err)
		}
	}
}
