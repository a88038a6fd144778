package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

// TestWorkIsBounded runs commands that would stop every node for a long time, as a write, as a read, in a script
// and in a transaction. The work limit must stop each of them without a change.
func TestWorkIsBounded(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel))
	members := []string{"SADD", "s"}
	for i := range 20_000 {
		members = append(members, fmt.Sprint("member:", i))
	}
	l.ask(members...)
	l.ask("SADD", "d", "before")
	if limit := testsize.Of(2_000_000, 0); limit > 0 { // otherwise the default applies
		l.limitWork(limit)
	}
	const refused = "-" + errTooMuchWork + "\n"
	store := append([]string{"SUNIONSTORE", "d"}, slices.Repeat([]string{"s"}, 20_000)...)
	digest := l.m.DebugDigest()
	if got := l.ask(store...); !isTooMuchWork(got) {
		t.Errorf("write: got %.200s", got)
	}
	if got := l.ask(append([]string{"SUNION"}, store[2:]...)...); !isTooMuchWork(got) {
		t.Errorf("read: got %.200s", got)
	}
	script := "local s = {} for i = 1, 7000 do s[i] = 's' end return redis.call('sunionstore', 'd', unpack(s))"
	if got := l.ask("EVAL", script, "0"); !strings.HasPrefix(got, "-ERR Script stopped") {
		t.Errorf("script: got %.200s", got)
	}
	if l.m.DebugDigest() != digest {
		t.Error("a stopped command has changed the data")
	}
	got := replies(l, [][]byte{Transaction(nil, nil, [][]byte{item("SET", "a", "1"), item(store...), item("SET", "b", "1")})})
	if withoutFigures(got) != "*3\n  +OK\n  "+refused+"  "+refused { // the work of the stopped command counts for the next one
		t.Errorf("transaction: got %.200s", got)
	}
}

// TestPublicationsEndAnEntry checks that an entry ends after a number of publications, so that no node has to send
// too many messages at once.
func TestPublicationsEndAnEntry(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel))
	items := slices.Repeat([][]byte{item("PUBLISH", "c", "x")}, 2*publicationsPerEntry)
	l.index++
	if n := l.m.Apply(l.index, max(1, l.term), l.stamp, 1, items, nil); n > publicationsPerEntry || n < publicationsPerEntry/2 {
		t.Errorf("an entry ended after %d publications, want up to %d", n, publicationsPerEntry)
	}
}
