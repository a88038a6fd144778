package node

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// testProcess returns a node whose program is a shell that runs a command.
func testProcess(t *testing.T, command string) *Node {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "n1")
	n := &Node{ID: "n1", Dir: dir, Log: dir + ".log", Bin: "/bin/sh", Args: []string{"-c", command}, Launch: (*exec.Cmd).Start}
	t.Cleanup(n.Kill)
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	return n
}

// TestFailure: a process that was killed has not failed. A process that exits by itself has failed, even after a restart.
func TestFailure(t *testing.T) {
	t.Parallel()
	n := testProcess(t, "sleep 100")
	n.Suspend()
	if n.Answers() || n.Ended() {
		t.Errorf("suspended process: Answers is %v and Ended %v, want false for both", n.Answers(), n.Ended())
	}
	n.Resume()
	n.Kill()
	if err := n.Failure(); err != nil || !n.Ended() {
		t.Errorf("killed process: Ended is %v and Failure %v, want true and nil", n.Ended(), err)
	}
	n = testProcess(t, "exit 3")
	<-n.done
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	if n.Failure() == nil {
		t.Error("the process has exited by itself, and Failure returned nil")
	}
}

// TestAwaitLog: AwaitLog must find only lines that were written after the call, even if they are written in pieces.
func TestAwaitLog(t *testing.T) {
	t.Parallel()
	n := testProcess(t, "echo early; while :; do printf 'a sna'; sleep 0.1; echo pshot; done")
	for till := time.Now().Add(10 * time.Second); time.Now().Before(till); time.Sleep(time.Millisecond) {
		if log, _ := os.ReadFile(n.Log); len(log) > 0 {
			break
		}
	}
	if n.AwaitLog("early", 10*time.Millisecond) {
		t.Error("AwaitLog found a line that was written before the call")
	}
	if !n.AwaitLog("a snapshot", 10*time.Second) {
		t.Error("AwaitLog did not find a line that was written in pieces")
	}
}
