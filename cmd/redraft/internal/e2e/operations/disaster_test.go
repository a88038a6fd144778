//go:build linux

package operations

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestOperationsDisasterRecovery runs every block of docs/disaster-recovery.md once, as a reader would.
func TestOperationsDisasterRecovery(t *testing.T) { harness.Processes(t, testDisasterRecovery) }

func testDisasterRecovery(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "age-keygen", "redis-cli")
	bucket := t.StartBucket()
	dir, bin := t.TempDir(), t.TempDir()
	if err := os.Symlink(t.Program(), filepath.Join(bin, "redraft")); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	t.Cleanup(func() { killDaemons(t, dir) })
	withBucket := strings.NewReplacer("my-bucket", bucket.Bucket)
	for _, step := range pageSteps(t, "docs/disaster-recovery.md", "") {
		cmd := t.Command("sh", "-ec", withBucket.Replace(step.script))
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		for i := range step.output {
			step.output[i] = withBucket.Replace(step.output[i])
		}
		if err == nil {
			err = hasInOrder(string(out), step.output)
		}
		if err != nil {
			t.Fatalf("%v\nin this block:\n%s\nIts output:\n%s", err, step.script, out)
		}
	}
}

// killDaemons kills the nodes whose pid files are in dir, and shows their logs if the test has failed.
func killDaemons(t *harness.T, dir string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.pid"))
	for _, file := range files {
		text, _ := os.ReadFile(file)
		pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
		if workDir, _ := os.Readlink("/proc/" + strconv.Itoa(pid) + "/cwd"); strings.HasPrefix(workDir, dir) { // the pid may have been reused
			_ = syscall.Kill(pid, syscall.SIGKILL)
		}
		if log, _ := os.ReadFile(strings.TrimSuffix(file, "pid") + "log"); t.Failed() {
			t.Logf("%s:\n%s", file, log)
		}
	}
}
