package harness

import (
	"fmt"
	"os"
	"os/exec"

	"github.com/redraftdb/redraft/fsm"
)

// A Release is an earlier version that users run. Tests build no other commits.
type Release struct {
	Commit string
	Level  int // its newest feature level
}

// Releases returns all releases, the oldest first.
func Releases() []Release {
	return []Release{{"c8b68ba", 0}, Version01(), {"469785a3", fsm.LevelOnce}, {"debbec15", fsm.LevelProduction}}
}

// Version01 returns version 0.1.0. Its nodes have no INFO overview, and forward no RAFT commands.
func Version01() Release { return Release{"1fcac00", fsm.LevelGroups} }

// LatestRelease returns the last of the [Releases].
func LatestRelease() Release {
	all := Releases()
	return all[len(all)-1]
}

// UpgradeTests reports whether all upgrade tests should run, as in `make test-upgrade` and in the nightly run.
func UpgradeTests() bool { return os.Getenv("REDRAFT_UPGRADE") == "1" || Nightly() }

// OldProgram returns the path of a release's redraft binary. A build takes minutes, so the test is skipped unless [UpgradeTests] is
// true. Only the nightly run builds releases before the latest. If the repository does not have the commit, the test is skipped too, but
// fails in CI.
func (t *T) OldProgram(release Release) string {
	t.Helper()
	commit := release.Commit
	t.NeedsRealTime("the release " + commit)
	if release != LatestRelease() && !Nightly() {
		t.Skipf("skipped without REDRAFT_NIGHTLY=1: %s is not the latest release", commit)
	}
	if !UpgradeTests() {
		t.Skip("skipped without REDRAFT_UPGRADE=1: make test-upgrade runs it")
	}
	requireCommit(t, commit)
	path, err := build("redraft-"+commit, func(path string) error {
		if _, err := os.Stat(path); err == nil {
			return nil
		}
		source := t.TempDir()
		if err := release.unpack(source); err != nil {
			return err
		}
		if err := goBuild(source, path+".new", "old", noInlining); err != nil {
			return err
		}
		return os.Rename(path+".new", path)
	})
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// unpack writes the release's source files to dir: those with the given names, or else all.
func (r Release) unpack(dir string, names ...string) error {
	const script = `repository=$1 dir=$2; shift 2; git -C "$repository" archive "$@" | tar -x -C "$dir"`
	cmd := exec.Command("sh", append([]string{"-c", script, "sh", Repository, dir, r.Commit}, names...)...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("unpacking %s: %w\n%s", r.Commit, err, out)
	}
	return nil
}

// noInlining is a build flag that saves a quarter of the time that a release takes to compile. It does not apply to the dependencies,
// because they are already compiled.
const noInlining = "-gcflags=github.com/redraftdb/redraft/...=-dwarf=false -l"

func requireCommit(t *T, commit string) {
	t.Helper()
	RequirePrograms(t, "git", "tar")
	out, err := exec.Command("git", "cat-file", "-e", commit+"^{commit}").CombinedOutput()
	if err == nil {
		return
	}
	if os.Getenv("REDRAFT_CI") == "1" {
		t.Fatalf("commit %s is missing, and CI must not skip this test; a shallow clone needs git fetch --unshallow\n%s", commit, out)
	}
	t.Skipf("skipped: commit %s is missing", commit)
}
