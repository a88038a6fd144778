package main

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

// TestRDBVersionGivenButNotSet: a node whose own rdb-version 10 does not count says so, when the level is raised and after each start.
func TestRDBVersionGivenButNotSet(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	const advice = "CONFIG SET rdb-version 10"
	first := newNode(t, "first", avoidElections("--rdb-version", "10")...)
	first.bin = buildOld(t, lastOfLevel[fsm.LevelGroups])
	first.start().ready()
	second := newNode(t, "second", avoidElections("--join", first.addr, "--rdb-version", "10")...).start().ready()
	third := newNode(t, "third", avoidElections("--join", first.addr)...).start().ready()
	awaitVoters(t, first, 3)
	if strings.Contains(second.logText(), advice) {
		t.Error("the advice comes before the level at which it works")
	}
	first.stop()
	first.bin = program
	first.start().awaitOutput(advice, 1)
	second.awaitOutput(advice, 1)
	second.stop()
	second.start().awaitOutput(advice, 1)
	if n := strings.Count(first.logText(), advice); n != 1 || strings.Contains(third.logText(), advice) {
		t.Errorf("the first node has logged the advice %d times, or the third one has logged it:\n%s", n, third.logText())
	}
}
