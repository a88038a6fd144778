package storage

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

func TestStubs(t *testing.T) {
	l, err := OpenLog(t.TempDir(), testOptions(WAL, func(err error) { t.Error(err) }))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	store := func(term uint64, size int) (got *raft.Log, data []byte) {
		entries := append(storagetest.Entries(1, 1, size), storagetest.Entries(2, 2, 1)...)
		entries[0].Term, entries[1].Term, got = term, term, new(raft.Log)
		if err := l.StoreLogs(entries); err != nil {
			t.Fatal(err)
		}
		l.cache.remove(1, 2)
		if err := l.GetLogOrStub(1, got); err != nil || got.Term != term {
			t.Fatalf("got term %d and error %v, want term %d", got.Term, err, term)
		}
		return got, entries[0].Data
	}
	stub, data := store(1, stubBytes)
	if whole, err := l.Fill(stub); !entry.IsUnreadable(stub) || err != nil || !bytes.Equal(whole.Data, data) {
		t.Fatalf("the stub has %d bytes, or Fill does not return its entry: %v", len(stub.Data), err)
	}
	_, before := l.large.termOf(1)
	if err := l.DeleteRange(1, 2); err != nil {
		t.Fatal(err)
	}
	l.large.add(&raft.Log{Index: 1, Term: 1, Data: data}, before) // a read that has begun before
	if _, err := l.Fill(stub); err == nil {
		t.Error("a removed entry was filled")
	}
	if small, data := store(2, 10); !bytes.Equal(small.Data, data) {
		t.Error("a small entry has a stub")
	}
	if _, err := l.Fill(stub); err == nil {
		t.Error("a stub was filled with an entry of another term")
	}
}
