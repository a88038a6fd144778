package fsm_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

// TestWorkIsBounded runs commands that would stop every node for a long time, as a write, as a read, in a script
// and in a transaction. The work limit must stop each of them without a change.
func TestWorkIsBounded(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	members := []string{"SADD", "s"}
	for i := range 20_000 {
		members = append(members, fmt.Sprint("member:", i))
	}
	l.Ask(members...)
	l.Ask("SADD", "d", "before")
	if limit := testsize.Of(2_000_000, 0); limit > 0 { // otherwise the default applies
		l.LimitWork(limit)
	}
	store := append([]string{"SUNIONSTORE", "d"}, slices.Repeat([]string{"s"}, 20_000)...)
	digest := l.M.DebugDigest()
	if got := l.Ask(store...); !machinetest.IsTooMuchWork(got) {
		t.Errorf("write: got %.200s", got)
	}
	if got := l.Ask(append([]string{"SUNION"}, store[2:]...)...); !machinetest.IsTooMuchWork(got) {
		t.Errorf("read: got %.200s", got)
	}
	script := "local s = {} for i = 1, 7000 do s[i] = 's' end return redis.call('sunionstore', 'd', unpack(s))"
	if got := l.Ask("EVAL", script, "0"); !strings.HasPrefix(got, "-ERR Script stopped") {
		t.Errorf("script: got %.200s", got)
	}
	if l.M.DebugDigest() != digest {
		t.Error("a stopped command has changed the data")
	}
	got := machinetest.Replies(l, [][]byte{fsm.Transaction(nil, nil,
		[][]byte{machine.Item("SET", "a", "1"), machine.Item(store...), machine.Item("SET", "b", "1")})})
	if machinetest.WithoutFigures(got) != "-"+machinetest.ErrAbortedWork+"\n" || l.M.DebugDigest() != digest {
		t.Errorf("transaction: got %.200s", got)
	}
}

// TestPublicationsEndAnEntry checks that an entry ends after a number of publications, so that no node has to send
// too many messages at once.
func TestPublicationsEndAnEntry(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	items := slices.Repeat([][]byte{machine.Item("PUBLISH", "c", "x")}, 2*machinetest.PublicationsPerEntry)
	l.Index++
	if n := l.M.Apply(l.Index, max(1, l.Term), l.Stamp, 1, items, nil); n > machinetest.PublicationsPerEntry ||
		n < machinetest.PublicationsPerEntry/2 {
		t.Errorf("an entry ended after %d publications, want up to %d", n, machinetest.PublicationsPerEntry)
	}
}
