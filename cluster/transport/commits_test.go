package transport

import (
	"testing"

	"github.com/hashicorp/raft"
)

// TestDamagedCommit: a Commit must not be accepted if any of its bits was changed, or if bytes are missing.
func TestDamagedCommit(t *testing.T) {
	t.Parallel()
	want := Commit{Term: 5, Index: 1 << 40, EntryTerm: 4}
	b := want.Append([]byte("before"))[len("before"):]
	if got, ok := DecodeCommit(b); !ok || got != want {
		t.Errorf("DecodeCommit returned %+v, %v, want %+v", got, ok, want)
	}
	for bit := range 8 * len(b) {
		b[bit/8] ^= 1 << (bit % 8)
		if c, ok := DecodeCommit(b); ok {
			t.Errorf("with bit %d changed, DecodeCommit returned %+v", bit, c)
		}
		b[bit/8] ^= 1 << (bit % 8)
	}
	for n := range b {
		if _, ok := DecodeCommit(b[:n]); ok {
			t.Errorf("DecodeCommit accepted %d bytes", n)
		}
	}
}

// TestCommitWithMessages: the newest Commit must reach raft in whatever order it and the message with its entry arrive.
func TestCommitWithMessages(t *testing.T) {
	t.Parallel()
	bring := func(first, last uint64) *raft.AppendEntriesRequest {
		a := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: first - 1, LeaderCommitIndex: 1}
		for i := first; i <= last; i++ {
			a.Entries = append(a.Entries, &raft.Log{Index: i, Term: 3})
		}
		return a
	}
	l := &commits{newest: Commit{Term: 3, Index: 8, EntryTerm: 3}}
	if m := l.message(3, 1, 5); m != nil {
		t.Errorf("raft is told %+v before it has the entry", m)
	}
	for _, c := range []struct{ first, last, want uint64 }{{6, 7, 1}, {8, 9, 8}, {7, 8, 8}, {9, 10, 1}, {9, 8, 1}} {
		a := bring(c.first, c.last)
		l.announce(a)
		if a.LeaderCommitIndex != c.want {
			t.Errorf("a message with the entries %d to %d tells the commit index %d, want %d", c.first, c.last, a.LeaderCommitIndex, c.want)
		}
	}
	l = &commits{}
	l.announce(bring(6, 9))
	l.newest = Commit{Term: 3, Index: 8, EntryTerm: 3}
	if m := l.message(3, 1, 5); m == nil || m.PrevLogEntry != 8 || m.PrevLogTerm != 3 || m.LeaderCommitIndex != 8 || len(m.Entries) > 0 {
		t.Errorf("raft is told %+v while it stores the entry, want the commit index 8", m)
	}
	if m := l.message(3, 8, 9); m != nil {
		t.Errorf("raft is told %+v, which it knows", m)
	}
	if m := l.message(4, 1, 9); m != nil {
		t.Errorf("raft is told %+v in the next term", m)
	}
}
