package wal

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"

	"github.com/redraftdb/redraft/cluster/storage/boltfile"
	"github.com/redraftdb/redraft/cluster/storage/damage"
)

// ListFile is the name of the bolt database with the list of segments.
const ListFile = metadb.FileName

// Keys that redraft adds to ListFile.
const (
	keyMarks   = "redraft-key"     // 8 bytes, see newCommitMarks
	keyCreated = "redraft-created" // the name of the last segment's file, once it is durable
)

// segmentList is the content of ListFile.
type segmentList struct {
	types.PersistentState
	marksKey uint64 // see newCommitMarks; 0: none
	created  string // the name of the newest segment file that is known to have been created
}

// readList reads the list in dir without opening it as a database. If there is none, the error is fs.ErrNotExist.
func readList(dir string) (list segmentList, err error) {
	path := filepath.Join(dir, ListFile)
	_, err = boltfile.Read(path, func(bucket string, key, value []byte) error {
		switch {
		case bucket == metadb.MetaBucket && string(key) == metadb.MetaKey:
			if err := json.Unmarshal(value, &list.PersistentState); err != nil {
				return damage.Errorf("the list of segments: %v", err)
			}
		case string(key) == keyMarks && len(value) == 8:
			list.marksKey = binary.LittleEndian.Uint64(value)
		case string(key) == keyCreated:
			list.created = string(value)
		}
		return nil
	}, metadb.MetaBucket, metadb.StableBucket) // raft-wal panics without them
	if errors.Is(err, fs.ErrNotExist) {
		return list, err
	}
	return list, damage.In(path, err)
}

// listStore is raft-wal's access to the list of segments. A failure to write it is fatal.
type listStore struct {
	types.MetaStore
	options  *Options
	path     string // of ListFile; known once the list is loaded
	marksKey uint64 // known once the list is loaded
	sizes    segmentSizes
}

// Load reads the list, and repairs the last segment.
func (s *listStore) Load(dir string) (types.PersistentState, error) {
	list, err := s.open(dir)
	if err != nil {
		return list, err
	}
	s.sizes.load(list)
	key, err := s.GetStable([]byte(keyMarks))
	if err != nil {
		return list, err
	}
	if len(key) == 8 {
		s.marksKey = binary.LittleEndian.Uint64(key)
	}
	list, changed, err := s.options.repair(dir, s.marksKey, list)
	if err == nil && s.marksKey == 0 {
		err = s.generateMarksKey()
	}
	if err != nil {
		return list, err
	}
	if changed {
		return list, s.CommitState(list)
	}
	return list, s.writeMarksKey() // this write also syncs anything that the previous process left unsynced
}

// open opens the list, or creates an empty one. It syncs the directory, since the previous process may have crashed before doing so.
func (s *listStore) open(dir string) (list types.PersistentState, err error) {
	s.path = filepath.Join(dir, ListFile)
	err = s.options.Disk.Transact(s.path, func() (err error) {
		list, err = s.MetaStore.Load(dir)
		return err
	})
	if err != nil {
		return list, err
	}
	return list, s.options.Disk.Sync(dir)
}

// SetStable stores a key and its value in ListFile, next to the list of segments.
func (s *listStore) SetStable(key, value []byte) error {
	return s.options.Disk.Transact(s.path, func() error { return s.MetaStore.SetStable(key, value) })
}

// generateMarksKey generates and stores the random key for a log that does not have one yet.
func (s *listStore) generateMarksKey() error {
	key := make([]byte, 8)
	_, _ = rand.Read(key) // never fails
	s.marksKey = binary.LittleEndian.Uint64(key)
	return s.writeMarksKey()
}

func (s *listStore) writeMarksKey() error {
	if err := s.SetStable([]byte(keyMarks), binary.LittleEndian.AppendUint64(nil, s.marksKey)); err != nil {
		return s.options.Fail(fmt.Errorf("writing the log's list of segments: %w", err))
	}
	return nil
}

// CommitState writes the list.
func (s *listStore) CommitState(state types.PersistentState) error {
	state = s.sizes.apply(state)
	if err := s.options.Disk.Transact(s.path, func() error { return s.MetaStore.CommitState(state) }); err != nil {
		return s.options.Fail(fmt.Errorf("writing the log's list of segments: %w", err))
	}
	return nil
}
