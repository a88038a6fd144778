// Package storagetest helps to test package storage and the packages that use it: it damages files, makes entries of the log,
// and has disks that hang or fail.
package storagetest

import (
	"bytes"
	"encoding/binary"
	"os"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
)

// FileTimeStep exceeds the resolution of the clock for file timestamps. That clock lags behind time.Now by up to one tick.
const FileTimeStep = 50 * time.Millisecond

// Change replaces the content of the file at path with the result of edit. If the result is nil, Change removes the file.
func Change(t testing.TB, path string, edit func([]byte) []byte) {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b = edit(b)
	if b == nil {
		err = os.Remove(path)
	} else {
		err = os.WriteFile(path, b, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Remove is an edit for [Change] that removes the file.
func Remove([]byte) []byte { return nil }

// Zero returns an edit for [Change] that overwrites a range with zeros.
func Zero(from, to int) func([]byte) []byte {
	return func(b []byte) []byte { clear(b[from:to]); return b }
}

// Flip returns an edit for [Change] that flips one bit of the byte at an offset.
func Flip(at int) func([]byte) []byte {
	return func(b []byte) []byte { b[at] ^= 4; return b }
}

// Truncate returns an edit for [Change] that cuts the file off at a size.
func Truncate(size int) func([]byte) []byte {
	return func(b []byte) []byte { return b[:size] }
}

// Damage corrupts b at an offset. mode selects the kind of damage: a zeroed sector, a truncation, or a flipped bit.
func Damage(b []byte, at int, mode uint8) []byte {
	const sector = 512
	switch mode % 10 {
	case 0:
		at -= at % sector
		clear(b[at:min(at+sector, len(b))])
	case 1:
		return b[:at]
	default:
		b[at] ^= 1 << (mode % 8)
	}
	return b
}

// Entry writes the checksum of an entry into the last bytes of data, if there is room for one, and returns data.
func Entry(data []byte) []byte {
	if end := len(data) - entry.ChecksumSize; end >= 0 {
		binary.LittleEndian.PutUint32(data[end:], entry.Checksum(data[:end]))
	}
	return data
}

// Entries returns commands of term 1 whose data is size bytes long: zeros and a checksum.
func Entries(from, to uint64, size int) []*raft.Log {
	var logs []*raft.Log
	for i := from; i <= to; i++ {
		logs = append(logs, &raft.Log{Index: i, Term: 1, Data: Entry(make([]byte, size))})
	}
	return logs
}

// Pattern returns size copies of a nonzero byte that is derived from index, so that a test can recognize the data of that entry.
func Pattern(index uint64, size int) []byte {
	return bytes.Repeat([]byte{byte(index) | 1}, size)
}
