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
func RunIsolated(m *testing.M) {
	if os.Getenv(isolatedVariable) == "1" {
		os.Exit(m.Run())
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
