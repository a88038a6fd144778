package main

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"syscall"
)

// detachedVariable is set in the environment of the process that detach starts.
const detachedVariable = "REDRAFT_DETACHED"

func detached() bool { return os.Getenv(detachedVariable) != "" }

// detach starts this program again in the background, in a session of its own and without a terminal. Its output is the log file.
func detach() error {
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("daemonize: %w", err)
	}
	cmd := exec.Command(program, os.Args[1:]...)
	cmd.Env = append(os.Environ(), detachedVariable+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("daemonize: %w", err)
	}
	return cmd.Process.Release()
}

// writePidfile writes the id of this process to a file, and returns a function that removes the file. It does nothing if path
// is empty.
func writePidfile(path string) (remove func(), err error) {
	if path == "" {
		return func() {}, nil
	}
	if err := os.WriteFile(path, []byte(strconv.Itoa(os.Getpid())+"\n"), 0o644); err != nil {
		return nil, err
	}
	return func() { _ = os.Remove(path) }, nil
}
