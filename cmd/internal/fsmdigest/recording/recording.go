// Package recording stores entries in a file, and replays them on new machines. Each release has such a file with the digests that the
// release itself has calculated from it. A later version must calculate the same ones, or it would change stored logs when it replays them.
package recording

import (
	"compress/gzip"
	"encoding/gob"
	"io"
)

// An Entry is an entry of a group's log.
type Entry struct {
	Cluster     int // all entries of a cluster are in one run
	Group       int
	Index, Term uint64
	Time        int64 // in ms since the epoch
	Seed        uint64
	Items       [][]byte
}

// Write writes a file of entries.
func Write(w io.Writer, entries []Entry) error {
	compressed := gzip.NewWriter(w)
	err := gob.NewEncoder(compressed).Encode(entries)
	if err != nil {
		return err
	}
	return compressed.Close()
}

// Read reads what [Write] has written.
func Read(r io.Reader) (entries []Entry, err error) {
	plain, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	err = gob.NewDecoder(plain).Decode(&entries)
	return entries, err
}
