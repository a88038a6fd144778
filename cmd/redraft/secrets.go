package main

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/redraftdb/redraft/cmd/redraft/internal/secretargs"
)

// An execFunc replaces the program of this process. Outside tests, it is syscall.Exec.
type execFunc func(program string, args, environment []string) error

// hideOwnSecrets executes this program again if the process list shows a secret; see package secretargs. When it returns without an error,
// os.Args has the real arguments, and the environment no longer passes them on.
func hideOwnSecrets() error {
	// The parent may have asked for a signal when it exits. That setting belongs to the first thread, and survives only its exec.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	args, err := secretargs.Reveal(os.Args[1:], os.Getenv)
	if err != nil {
		return err
	}
	for _, assignment := range os.Environ() {
		if name, _, _ := strings.Cut(assignment, "="); strings.HasPrefix(name, secretargs.VariablePrefix) {
			_ = os.Unsetenv(name) // never fails on Unix
		}
	}
	if shown, _ := secretargs.Hide(args); !slices.Equal(shown, os.Args[1:]) {
		program, err := os.Executable()
		if err == nil {
			err = execHidden(syscall.Exec, program, args)
		}
		fmt.Fprintln(os.Stderr, "redraft: warning: the process list shows the secrets in the arguments:", err)
	}
	os.Args = append(os.Args[:1], args...)
	return nil
}

// execHidden executes program in this process, so that the process list shows args without their secrets. args does not include the name
// of the program.
func execHidden(exec execFunc, program string, args []string) error {
	shown, variables := secretargs.Hide(args)
	return exec(program, slices.Concat(os.Args[:1], shown), append(os.Environ(), variables...))
}
