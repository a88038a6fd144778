package upgrade

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestRDBVersionGivenButNotSet: a node whose own rdb-version 10 does not count says so, when the level is raised and after each start.
func TestRDBVersionGivenButNotSet(t *testing.T) { harness.Processes(t, testRDBVersionGivenButNotSet) }

func testRDBVersionGivenButNotSet(t *harness.T) {
	harness.SkipIfShort(t)
	const advice = "CONFIG SET rdb-version 10"
	first := t.NewNode("first", harness.AvoidElections("--rdb-version", "10")...)
	first.Bin = t.OldProgram(harness.Version01())
	first.Start().Ready()
	second := t.NewNode("second", harness.AvoidElections("--join", first.Addr, "--rdb-version", "10")...).Start().Ready()
	third := t.NewNode("third", harness.AvoidElections("--join", first.Addr)...).Start().Ready()
	harness.AwaitVoters(t, first, 3)
	if strings.Contains(second.LogText(), advice) {
		t.Error("the advice comes before the level at which it works")
	}
	first.Stop()
	first.Bin = ""
	first.Start().AwaitOutput(advice, 1)
	second.AwaitOutput(advice, 1)
	second.Stop()
	second.Start().AwaitOutput(advice, 1)
	if n := strings.Count(first.LogText(), advice); n != 1 || strings.Contains(third.LogText(), advice) {
		t.Errorf("the first node has logged the advice %d times, or the third one has logged it:\n%s", n, third.LogText())
	}
}
