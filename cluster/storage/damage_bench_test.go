package storage

import (
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/storage/storagetest"
)

// benchmarkOptions returns options for a log whose segments have the usual size.
func benchmarkOptions(fatal func(error)) Options {
	o := testOptions(WAL, fatal)
	o.SegmentBytes = nil
	return o
}

// BenchmarkFindDamage measures how long a starting node takes to check its log. The log is in the kernel's page cache.
func BenchmarkFindDamage(b *testing.B) {
	const size = 1 << 30
	for _, entry := range []int{200, 64 << 10} {
		b.Run(fmt.Sprint(entry), func(b *testing.B) {
			s := newTestStores(b, WAL, 1)
			log, err := OpenLog(s.dir, benchmarkOptions(func(err error) { b.Error(err) }))
			if err != nil {
				b.Fatal(err)
			}
			batch := max(1, (1<<20)/entry)
			for at, index := 0, uint64(2); at < size; at += batch * entry {
				if err := log.StoreLogs(storagetest.Entries(index, index+uint64(batch)-1, entry)); err != nil {
					b.Fatal(err)
				}
				index += uint64(batch)
			}
			if err := log.Close(); err != nil {
				b.Fatal(err)
			}
			b.SetBytes(size)
			for b.Loop() {
				if found, err := FindDamage(s.dir, benchmarkOptions(nil)); found != nil || err != nil {
					b.Fatal(found, err)
				}
			}
		})
	}
}

// BenchmarkReadEntry reads an entry from the kernel's page cache, with and without checking its checksum.
func BenchmarkReadEntry(b *testing.B) {
	for _, entry := range []int{200, 512 << 10} {
		s := newTestStores(b, WAL, 0)
		log, err := OpenLog(s.dir, benchmarkOptions(func(err error) { b.Error(err) }))
		if err != nil {
			b.Fatal(err)
		}
		if err := log.StoreLogs(storagetest.Entries(1, 1, entry)); err != nil {
			b.Fatal(err)
		}
		var l raft.Log
		b.Run(fmt.Sprintf("%d/checked", entry), func(b *testing.B) {
			for b.Loop() {
				_ = readEntry(log.backend, 1, &l, false)
			}
		})
		b.Run(fmt.Sprintf("%d/unchecked", entry), func(b *testing.B) {
			for b.Loop() {
				_ = log.backend.GetLog(1, &l)
			}
		})
		_ = log.Close()
	}
}
