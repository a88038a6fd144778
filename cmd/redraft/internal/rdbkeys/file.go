// Package rdbkeys reads the keys of an RDB file as payloads for RESTORE. It reads the files of redraft, Redis and Valkey.
//
// The bytes of a value in a file are not always a complete payload. redraft writes the TTLs of fields and some state of streams after the
// value, and a Redis hash may keep its field names in a template elsewhere in the file. So each key is decoded into a scratch database,
// and encoded again. Only one key is in memory at a time.
package rdbkeys

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
)

// A File is an open RDB file. It can be read several times, even if it is replaced on disk.
type File struct {
	file *os.File
	size int64
}

// Open opens a regular file. It does not look at the content.
func Open(path string) (*File, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // first, because opening a pipe waits for a writer
		return nil, fmt.Errorf("%s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return &File{file, info.Size()}, nil
}

// Close closes the file.
func (f *File) Close() { _ = f.file.Close() } // it was only read

// A Visitor receives the content of a file. Key is required, and the other functions may be nil.
// Reading stops if one of the functions returns an error.
type Visitor struct {
	// Key is called for each key, whether it has expired or not.
	Key func(Key) error
	// Library is called for each library of functions.
	Library func(name, code string)
	// Indexes is called once, with the definitions of the search indexes.
	Indexes func([]fsm.ForeignIndex)
	// Dictionaries is called once, with the commands that fill the dictionaries of FT.SPELLCHECK.
	Dictionaries func(commands [][][]byte)
	// Unsupported is called for each key, library or index that redraft cannot represent, and that is therefore left out.
	Unsupported func(Unsupported) error
	// ModuleData is called for other data that a module keeps outside of keys, which is left out. If ModuleData is nil, such data counts as
	// unsupported.
	ModuleData func(module string)
}

// Unsupported describes a key, a library or an index that redraft cannot represent.
type Unsupported struct {
	IsKey     bool
	IsLibrary bool   // if neither this nor IsKey is set, it is a search index
	DB        int    // only for a key
	Name      string // only for a key
	Reason    error
}

// Read reads the file from its beginning. The checksum is at the end, so the visitor may get wrong data before Read returns an error.
// Errors begin with the name of the file.
func (f *File) Read(ctx context.Context, v Visitor) error {
	return read(ctx, f.file.Name(), io.NewSectionReader(f.file, 0, f.size), v)
}

// read implements Read, for the content of a file.
func read(ctx context.Context, name string, content io.Reader, v Visitor) error {
	counted := &io.LimitedReader{R: content, N: math.MaxInt64}
	d := newDecoder(counted, v)
	if err := d.readAll(ctx); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if _, err := io.CopyN(io.Discard, counted, 1); err != nil && err != io.EOF {
		return fmt.Errorf("%s: %w", name, err)
	}
	if !d.in.Compressed() && d.in.Offset() < math.MaxInt64-counted.N {
		return fmt.Errorf("%s: other data follow the RDB file at byte %d; %s", name, d.in.Offset(), adviceLoad)
	}
	return nil
}

// adviceLoad is the advice for a file that contains commands, which only a server can run.
const adviceLoad = "start a server with this file, and import from that server"

// A Key is a key of a file. It is valid only during the call of Visitor.Key.
type Key struct {
	DB       int
	Name     []byte
	Deadline int64 // ms since the epoch; 0 for none

	scratch *keyspace.Database // has only this key
}

// Links returns the other keys that the value names, such as the destinations of a time series' rules.
func (k Key) Links() []string {
	ref, _ := k.scratch.Find(k.Name)
	return k.scratch.LinksAt(ref)
}

// KeepLinks drops the links of the value for which keep returns false.
func (k Key) KeepLinks(keep func(other string) bool) {
	k.scratch.Relink(k.Name, func(other string) (string, bool) { return other, keep(other) })
}

// Payload returns the value as DUMP does, without the fields that have expired at the time now (in ms since the epoch). It returns nil if
// the key has expired, or all its fields have.
func (k Key) Payload(now int64) []byte {
	if k.Deadline != 0 && k.Deadline < now {
		return nil
	}
	const step = 1 << 16 // limits the memory for the names of the fields
	ignore := func([]byte, [][]byte, bool) {}
	for {
		expired := k.scratch.ExpireFields(now, step, ignore)
		if expired == 0 {
			break
		}
	}
	ref, found := k.scratch.Find(k.Name)
	if !found {
		return nil
	}
	version := snapshot.VersionFieldDeadlines
	if ref.Type() == keyspace.TypeStream && !k.scratch.StreamAt(ref).Producers.IsZero() {
		version = snapshot.VersionProducers
	}
	return k.scratch.AppendPayload(nil, ref, version)
}
