package harness

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
)

// isolatedVariable tells the test program that it has a network namespace of its own.
const isolatedVariable = "REDRAFT_TEST_ISOLATED"

// RunIsolated is for TestMain. It runs the tests in a new network namespace, which has only the loopback interface. So they reach no other
// machine, and no server of the developer. Where that is not permitted, no test runs.
//
// releases are those that the tests build in the nightly run. RunIsolated downloads their modules first.
func RunIsolated(m *testing.M, releases ...Release) {
	if os.Getenv(isolatedVariable) == "1" {
		os.Exit(m.Run())
	}
	if Nightly() {
		for _, release := range releases {
			if err := release.downloadModules(); err != nil {
				fmt.Println(err) // only the tests that need the release fail, or are skipped
			}
		}
	}
	runtime.LockOSThread() // Pdeathsig is sent when this thread ends
	cmd := exec.Command("sh", append([]string{"-c", `ip link set lo up && exec "$@"`, "sh"}, os.Args...)...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(), isolatedVariable+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	_, err := exec.LookPath("ip")
	if err == nil {
		err = cmd.Run()
	}
	switch {
	case err == nil:
	case cmd.Process == nil && os.Getenv("REDRAFT_CI") != "1":
		fmt.Println("skipped: these tests need root and the program ip:", err)
	default:
		fmt.Println(err)
		os.Exit(1)
	}
}

// downloadModules downloads the modules from which the release is built. Their versions may differ from those in today's go.mod.
func (r Release) downloadModules() error {
	dir, err := os.MkdirTemp("", "redraft-release")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // it has only two small files
	if err := r.unpack(dir, "go.mod", "go.sum"); err != nil {
		return err
	}
	if out, err := exec.Command("go", "-C", dir, "mod", "download").CombinedOutput(); err != nil {
		return fmt.Errorf("downloading the modules of %s: %w\n%s", r.Commit, err, out)
	}
	return nil
}
