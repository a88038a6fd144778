package harness

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// Nightly reports whether tests are to run their long forms.
func Nightly() bool { return os.Getenv("REDRAFT_NIGHTLY") == "1" }

// SkipIfShort skips the test if go test was run with -short.
func SkipIfShort(t *T) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped with -short")
	}
}

// RequirePrograms skips the test if a program is missing. In CI, the test fails instead.
func RequirePrograms(t *T, programs ...string) {
	t.Helper()
	t.NeedsRealTime(strings.Join(programs, ", "))
	for _, name := range programs {
		if _, err := exec.LookPath(name); err == nil {
			continue
		}
		if os.Getenv("REDRAFT_CI") == "1" {
			t.Fatalf("%s is missing, and CI must not skip this test", name)
		}
		t.Skipf("skipped: %s is missing (Debian: redis-server, redis-tools, openssl, iproute2, nftables)", name)
	}
}

// PythonWithRedis returns a Python interpreter that has redis-py. If there is none, the test is skipped, and fails in CI.
func PythonWithRedis(t *T) string {
	t.Helper()
	t.NeedsRealTime("redis-py")
	for _, python := range []string{"python3", "/usr/bin/python3"} {
		if exec.Command(python, "-c", "import redis").Run() == nil {
			return python
		}
	}
	if os.Getenv("REDRAFT_CI") == "1" {
		t.Fatal("python3-redis is missing, and CI must not skip this test")
	}
	t.Skip("skipped: redis-py is missing (Debian: python3-redis)")
	return ""
}

// RequireOperations skips a test unless `make test-operations` runs it. Such tests run the programs that operators and applications use,
// and take longer than the others.
func RequireOperations(t *T) {
	t.Helper()
	if os.Getenv("REDRAFT_OPERATIONS") != "1" {
		t.Skip("`make test-operations` runs this test")
	}
}

// ChangesAddresses marks a test that changes the address of a member, and skips it under the race detector. hashicorp/raft reads a member's
// record without holding its lock, which races with the change of address. `make test` still runs the test.
func ChangesAddresses(t *T) {
	t.Helper()
	if RaceDetector {
		t.Skip("skipped with the race detector: raft reads a member's record without a lock while its address changes")
	}
}

// Size returns long if tests are to run their long forms, and short otherwise.
func Size[N any](short, long N) N {
	if Nightly() {
		return long
	}
	return short
}

// Pace pauses a client that sends commands in a loop, so that it leaves the CPUs to other tests. It does not pause in the long forms.
func Pace() { time.Sleep(Size(10*time.Millisecond, 0)) }
