package state

import (
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// LongestString is the length limit for the strings in a snapshot file, and in effect means no limit. If proto-max-bulk-len is raised, a
// value can have any length, and a node must be able to read what it has written. A corrupt length costs no memory, because the reader
// allocates as the bytes arrive.
const LongestString = math.MaxInt

// Read reads a snapshot. It keeps keys that have expired, because only entries of the log delete them.
func Read(schema *Schema, src io.Reader) (*State, error) {
	st := New(schema)
	if err := st.read(src); err != nil {
		return nil, fmt.Errorf("reading a snapshot: %w", err)
	}
	return st, nil
}

func (st *State) read(src io.Reader) error {
	rd := snapshot.NewReader(src, snapshot.Limits{String: LongestString})
	rd.AcceptModules(st.schema.Codecs(call.NewestLevel).Accepts)
	db := 0
	var lastKey []byte // the key that was read last; auxiliary fields that follow it may belong to it
	for {
		e, err := rd.Next()
		if err != nil {
			return err
		}
		if db >= len(st.Databases) {
			return fmt.Errorf("it has a database %d, and there are %d", db, len(st.Databases))
		}
		switch e.Op {
		case snapshot.OpEOF:
			return st.finishReading(src)
		case snapshot.OpAux:
			if keyspace.IsKeyAux(string(e.Key)) {
				err = st.Databases[db].ReadKeyAux(lastKey, string(e.Key), e.Value)
			} else {
				err = st.LoadField(string(e.Key), e.Value)
			}
			if err != nil {
				return fmt.Errorf("field %s: %w", e.Key, err)
			}
		case snapshot.OpFunction2:
			if err := st.loadLibrary(e.Value); err != nil {
				return fmt.Errorf("a library of functions that ends at byte %d: %w", rd.Offset(), err)
			}
		case snapshot.OpSelectDB:
			db = e.DB
		case snapshot.OpKey:
			lastKey = bigcopy.Append(lastKey[:0], e.Key)
			if err := st.Databases[db].ReadKey(rd, e, st.ReadOptions()); err != nil {
				return err
			}
		case snapshot.OpCommand:
			return fmt.Errorf("it has a command before byte %d", rd.Offset())
		}
	}
}

func (st *State) loadLibrary(source []byte) error {
	for i := range st.schema.Sections {
		if load := st.schema.Sections[i].LoadLibrary; load != nil {
			return load(st, source)
		}
	}
	return errors.New("no component stores libraries")
}

// finishReading reads src to its end, and then calls each section's Loaded. It must read everything, because the reader of a stored
// snapshot reports damage only at the end. For example, another RDB file may have been written over the beginning of the snapshot.
func (st *State) finishReading(src io.Reader) error {
	if _, err := io.Copy(io.Discard, src); err != nil {
		return err
	}
	for i := range st.schema.Sections {
		loaded := st.schema.Sections[i].Loaded
		if loaded == nil {
			continue
		}
		if err := loaded(st); err != nil {
			return err
		}
	}
	return nil
}

// ReadOptions returns the options for reading the values of the snapshot.
func (st *State) ReadOptions() keyspace.ReadOptions {
	return keyspace.ReadOptions{Limits: st.Settings.Data.Limits, Foreign: st.Format == 0, StreamExtras: st.Level >= call.LevelRedis8,
		Modules: st.schema.Codecs(call.NewestLevel)}
}
