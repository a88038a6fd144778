package history

import (
	"strings"
	"testing"
)

// TestSearches: a search is a read of every key of its index, and its results are sound at every consistency level.
func TestSearches(t *testing.T) {
	t.Parallel()
	const (
		writes = "1-2 stale HSET hdoc:a 10 > 4\n1-2 stale HSET hdoc:b 20 > 4\n1-2 stale JSON.SET jdoc:a 11 > OK\n"
		search = "7-8 linearizable FT.SEARCH hdoc-1 "
		stale  = "7-8 stale FT.SEARCH hdoc-1 "
	)
	for _, c := range []struct{ name, lines, fault string }{
		{"one class", search + "tag 1 > 1 hdoc:a=10", ""},
		{"all classes", search + "vector * > 2 hdoc:b=20 hdoc:a=10", ""},
		{"missed write", search + "tag 1 > 0", "hdoc:a: the history"},
		{"missed JSON", "7-8 linearizable FT.SEARCH jdoc-1 text 1 > 0", "jdoc:a: the history"},
		{"partial second index", "7-8 linearizable FT.SEARCH hdoc-2 vector * > 1 hdoc:a=10", "hdoc:b: the history"},
		{"missed write, at a level that allows it", stale + "tag 1 > 0", ""},
		{"refused or unanswered", search + "tag 1 > !\n" + search + "tag 1 > ?", ""},
		{"deleted key", "3-4 stale DEL hdoc:a > 1\n" + search + "tag 1 > 1 hdoc:a=10", "hdoc:a: the history"},
		{"deleted key without content", "3-4 stale DEL hdoc:a > 1\n" + stale + "tag 1 > 1 hdoc:a=?", "nobody wrote"},
		{"concurrent deletion", "3-9 stale DEL hdoc:a > 1\n" + search + "tag 1 > 1 hdoc:a=10", ""},
		{"expired key",
			"3-4 stale PEXPIRE hdoc:a 9 > 1\n60000-60001 linearizable FT.SEARCH hdoc-1 tag 1 > 1 hdoc:a=10", "hdoc:a: the history"},
		{"doubled key", stale + "tag 1 > 2 hdoc:a=10 hdoc:a=10", "twice"},
		{"old version", "3-4 stale HSET hdoc:a 12 > 0\n" + search + "tag 1 > 1 hdoc:a=10", "hdoc:a: the history"},
		{"new content under the old value", "3-4 stale HSET hdoc:a 30 > 0\n" + stale + "tag 1 > 1 hdoc:a=30", "does not match"},
		{"new value not indexed", "3-4 stale HSET hdoc:a 30 > 0\n" + search + "tag 3 > 0", "hdoc:a: the history"},
		{"key of another index", stale + "tag 1 > 1 jdoc:a=11", "does not match"},
		{"refused write", "3-4 stale HSET hdoc:a 30 > !\n" + stale + "tag 3 > 1 hdoc:a=30", "nobody wrote"},
		{"write of unknown outcome", "3-0 stale HSET hdoc:a 30 > ?\n" + search + "tag 3 > 1 hdoc:a=30", ""},
		{"wrong total", search + "tag 1 > 2 hdoc:a=10", "wrong total"},
		{"lost index", search + "tag 3 > No such index hdoc-1", "an error"},
		{"each key at its own instant",
			"4-5 stale DEL hdoc:a > 1\n6-7 stale DEL hdoc:b > 1\n3-8 linearizable FT.SEARCH hdoc-1 vector * > 1 hdoc:a=10", ""},
	} {
		h := &History{events: script(writes + c.lines)}
		if all := strings.Join(h.Check(nil, false), "\n"); c.fault == "" && all != "" || !strings.Contains(all, c.fault) {
			t.Errorf("%s: want a violation with %q, got %q", c.name, c.fault, all)
		}
	}
}

// TestSearchText: the text of a reply keeps duplicated keys, and keys without content.
func TestSearchText(t *testing.T) {
	t.Parallel()
	reply := []any{int64(3), "hdoc:a", []any{"version", "10"}, "hdoc:a", nil, "hdoc:b"}
	if got, want := AnswerText("FT.SEARCH", reply, nil), "3 hdoc:a=10 hdoc:a=? hdoc:b=?"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
