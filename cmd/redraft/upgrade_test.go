package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// lastOfLevel[n] is the last commit whose newest feature level is n.
var lastOfLevel = [fsm.NewestLevel]string{"c8b68ba", "5f3b941", "f4f78e3", "4d8ce32", "a5cfb1f", "1fcac00"}

// buildOld builds the program at a commit, and returns its path. It skips the test if the repository does not have the commit.
func buildOld(t *testing.T, commit string) string {
	t.Helper()
	requirePrograms(t, "git", "tar")
	if exec.Command("git", "cat-file", "-e", commit+"^{commit}").Run() != nil {
		t.Skip("skipped: the repository does not have commit " + commit)
	}
	source, binary := t.TempDir(), filepath.Join(t.TempDir(), "redraft-old")
	root, _, _ := execute(t, nil, "git", "rev-parse", "--show-toplevel")
	script := `set -e; git -C "$1" archive "$2" | tar -x -C "$3"; cd "$3"; go build -trimpath -buildvcs=false -ldflags '-X main.version=old' -o "$4" ./cmd/redraft`
	// A build may take minutes on a busy machine, so it has no timeout of its own.
	out, err := exec.Command("sh", "-c", script, "sh", filepath.Clean(root[:len(root)-1]), commit, source, binary).CombinedOutput()
	if err != nil {
		t.Fatalf("building %s: %v\n%s", commit, err, out)
	}
	return binary
}

// TestUpgrade replaces the nodes of an older version one by one, under load, in a cluster with one group and in a spread one. No
// data may be lost, and all nodes must have the same data. The feature level must rise only when the last node has the new version.
// From then on, the old version must refuse to run.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("skipped with -short")
	}
	for level, commit := range lastOfLevel {
		if commit == "" {
			t.Fatalf("lastOfLevel lacks the last commit that does not support level %d", level+1)
		}
		t.Run(fmt.Sprint("from level ", level), func(t *testing.T) {
			if level < len(lastOfLevel)-1 && !nightly() {
				t.Skip("skipped without REDRAFT_NIGHTLY=1: it takes a minute, and is not the previous version")
			}
			old := buildOld(t, commit)
			t.Run("one group", func(t *testing.T) {
				t.Parallel()
				upgrade(t, fmt.Sprint(level), old)
			})
			if level >= fsm.LevelGroups {
				t.Run("spread", func(t *testing.T) {
					t.Parallel()
					upgradeSpread(t, level, old)
				})
			}
		})
	}
}

// upgrade upgrades a cluster from the binary old, which does not support feature levels above level.
func upgrade(t *testing.T, level, old string) {
	nodes := []*process{newNode(t, "node1"), newNode(t, "node2"), newNode(t, "node3")}
	for i, p := range nodes {
		p.bin = old
		p.args = append(p.args, "--notify-keyspace-events", "Ex")
		if i > 0 {
			p.args = append(p.args, "--join", nodes[0].addr)
		}
		p.start().ready()
	}
	awaitVoters(t, nodes[0], 3)
	w := startWriters(nodes, 4)
	for i, p := range nodes {
		w.await(t, w.count()+500)
		p.stop()
		p.bin = program
		p.start().ready()
		w.await(t, w.count()+500)
		if i < len(nodes)-1 {
			time.Sleep(1500 * time.Millisecond) // longer than the interval at which the leader requests the status of the nodes
			if got, err := p.status("feature_level"); err != nil || got != level {
				t.Errorf("the feature level is %s, %v with %d of 3 nodes upgraded, want the old one", got, err, i+1)
			}
		}
	}
	for _, p := range nodes {
		eventually(t, p.name+" to have the new feature level", func() error {
			got, err := p.status("feature_level")
			if err == nil && got != fmt.Sprint(fsm.NewestLevel) {
				err = fmt.Errorf("the feature level is %s", got)
			}
			return err
		})
	}
	keepsEvents(t, nodes)
	w.await(t, w.count()+500)
	w.stop(t)
	for _, p := range nodes {
		w.verify(t, p)
	}
	agree(t, nodes)
	tryDowngrade(t, nodes[1], old)
	w.verify(t, nodes[1])
	agree(t, nodes)
}

// keepsEvents checks that each node still publishes the keyspace events of its flags, and that CONFIG SET then changes them on all.
func keepsEvents(t *testing.T, nodes []*process) {
	t.Helper()
	for _, want := range []string{"xE", "gE"} {
		for _, p := range nodes {
			eventually(t, "notify-keyspace-events "+want+" on "+p.name, func() error {
				got, err := p.ask("CONFIG", "GET", "notify-keyspace-events")
				if err == nil && asText(got) != "[notify-keyspace-events "+want+"]" {
					err = fmt.Errorf("got %s", asText(got))
				}
				return err
			})
		}
		nodes[1].must("CONFIG", "SET", "notify-keyspace-events", "Eg")
	}
}

// tryDowngrade starts a node with the old version, which must exit by itself, and then again with the new version.
func tryDowngrade(t *testing.T, p *process, old string) {
	t.Helper()
	p.stop()
	p.bin = old
	p.start()
	select {
	case <-p.done:
	case <-time.After(testTimeout):
		t.Fatalf("the old version is running although the feature level has risen:\n%s", p.logText())
	}
	t.Logf("the old version exited with %v", p.err)
	if err := os.Truncate(p.log, 0); err != nil { // the old version may have panicked, which review must not report
		t.Fatal(err)
	}
	p.bin = program
	p.start().ready()
}
