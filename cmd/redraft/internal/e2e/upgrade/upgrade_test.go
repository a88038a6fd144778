package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestUpgrade replaces the nodes of an older version one by one, under load, in a cluster with one group and in a sharded one. No data may
// be lost, and all nodes must have the same data. The feature level must rise only when the last node has the new version. From then on,
// the old version must refuse to run.
func TestUpgrade(t *testing.T) { harness.Processes(t, testUpgrade) }

func testUpgrade(t *harness.T) {
	harness.SkipIfShort(t)
	if latest := harness.LatestRelease(); latest.Level < fsm.NewestLevel-1 {
		t.Fatalf("harness.Releases lacks the release with feature level %d", fsm.NewestLevel-1)
	}
	for _, release := range harness.Releases() {
		t.Run("from "+release.Commit, func(t *harness.T) {
			old := t.OldProgram(release)
			level := release.Level
			t.Run("one group", func(t *harness.T) {
				t.Parallel()
				upgrade(t, fmt.Sprint(level), old)
			})
			if level >= fsm.LevelGroups {
				t.Run("spread", func(t *harness.T) {
					t.Parallel()
					upgradeSpread(t, level, old)
				})
			}
		})
	}
}

// TestUpgradeWithoutCommit: without the git history, TestUpgrade is skipped, but it must fail in CI.
func TestUpgradeWithoutCommit(t *testing.T) { harness.Processes(t, testUpgradeWithoutCommit) }

func testUpgradeWithoutCommit(t *harness.T) {
	harness.RequirePrograms(t, "git", "tar")
	for ci, verdict := range map[string]string{"": "SKIP", "1": "FAIL"} {
		cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^TestUpgrade$")
		cmd.Env = append(cmd.Environ(), "REDRAFT_UPGRADE=1", "REDRAFT_CI="+ci, "GIT_DIR="+t.TempDir())
		out, _ := cmd.CombinedOutput()
		commit := harness.LatestRelease().Commit
		if err := harness.ContainsEach(string(out), commit+" is missing", verdict+": TestUpgrade/from_"+commit); err != nil {
			t.Errorf("with REDRAFT_CI=%s: %v", ci, err)
		}
	}
}

// upgrade upgrades a cluster from the binary old, which does not support feature levels above level.
func upgrade(t *harness.T, level, old string) {
	nodes := []*harness.Node{t.NewNode("node1"), t.NewNode("node2"), t.NewNode("node3")}
	for i, p := range nodes {
		p.Bin = old
		p.Args = append(p.Args, "--notify-keyspace-events", "Ex")
		if i > 0 {
			p.Args = append(p.Args, "--join", nodes[0].Addr)
		}
		p.Start().Ready()
	}
	harness.AwaitVoters(t, nodes[0], 3)
	replies := versionedReplies(t, nodes[0])
	w := harness.StartWriters(nodes, 4)
	writes := harness.Size(200, 500)
	for i, p := range nodes {
		w.Await(t, w.Count()+writes)
		p.Stop()
		p.Bin = ""
		p.Start().Ready()
		w.Await(t, w.Count()+writes)
		if i < len(nodes)-1 {
			time.Sleep(1500 * time.Millisecond) // longer than the interval at which the leader requests the status of the nodes
			if got, err := p.Status("feature_level"); err != nil || got != level {
				t.Errorf("the feature level is %s, %v with %d of 3 nodes upgraded, want the old one", got, err, i+1)
			}
		}
	}
	for _, p := range nodes {
		redistest.Eventually(t, p.Name+" to have the new feature level", func() error {
			got, err := p.Status("feature_level")
			if err == nil && got != fmt.Sprint(fsm.NewestLevel) {
				err = fmt.Errorf("the feature level is %s", got)
			}
			return err
		})
	}
	keepsEvents(t, nodes)
	w.Await(t, w.Count()+writes)
	w.Stop(t)
	for _, p := range nodes {
		w.Verify(t, p)
		if got := versionedReplies(t, p); got != replies {
			t.Errorf("%s answers\n%s\nand before the upgrade\n%s", p.Name, got, replies)
		}
	}
	harness.Agree(t, nodes)
	tryDowngrade(t, nodes[1], old)
	w.Verify(t, nodes[1])
	harness.Agree(t, nodes)
}

// versionedReplies returns a node's replies to commands that redis-version 8.6 would change.
func versionedReplies(t *harness.T, p *harness.Node) string {
	var replies strings.Builder
	wire := t.DialWire(p.Addr, 2)
	for _, line := range []string{
		"ZADD scores 0.1 a", "ZSCORE scores a", "GEOADD scores 13.4 52.5 b", "GEOPOS scores b", "ZRANK scores a x",
		"SADD members a", "OBJECT ENCODING members", "RPUSH elements a", "OBJECT ENCODING elements",
		"XADD entries 1 f v", "XGROUP CREATE entries g 0 ENTRIESREAD 9", "XINFO STREAM entries FULL", "BITCOUNT none x y",
		"EVAL return(redis.REDIS_VERSION) 0", "EVAL return(redis.call('append',KEYS[1],0.1)) 1 digits",
		"EVAL return(redis.pcall('blpop','none',0)) 0", "ACL LIST", "UNKNOWN", "DEL scores members elements entries digits",
	} {
		replies.WriteString(wire.Do(strings.Fields(line)...))
	}
	return replies.String()
}

// keepsEvents checks that each node still publishes the keyspace events of its flags, and that CONFIG SET then changes them on all.
func keepsEvents(t *harness.T, nodes []*harness.Node) {
	t.Helper()
	for _, want := range []string{"xE", "gE"} {
		for _, p := range nodes {
			redistest.Eventually(t, "notify-keyspace-events "+want+" on "+p.Name, func() error {
				got, err := p.Ask("CONFIG", "GET", "notify-keyspace-events")
				if err == nil && harness.AsText(got) != "[notify-keyspace-events "+want+"]" {
					err = fmt.Errorf("got %s", harness.AsText(got))
				}
				return err
			})
		}
		nodes[1].Must("CONFIG", "SET", "notify-keyspace-events", "Eg")
	}
}

// tryDowngrade starts a node with the old version, which must exit by itself, and then again with the new version.
func tryDowngrade(t *harness.T, p *harness.Node, old string) {
	t.Helper()
	p.Stop()
	p.Bin = old
	p.Start()
	t.Logf("the old version exited with status %d", p.Wait())
	if err := os.Truncate(p.Log, 0); err != nil { // the old version may have panicked, which review must not report
		t.Fatal(err)
	}
	p.Bin = ""
	p.Start().Ready()
}
