package snapshots

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
)

// CheckBytes is how many bytes of a snapshot are written between two calls of Options.HasSpace.
const CheckBytes = 256 << 10

// ErrNoSpace aborts a snapshot when Options.HasSpace reports false.
var ErrNoSpace = errors.New("the disk has no room for a snapshot beside the log: free some space")

// Sink is a snapshot that is being written. Its files are in a directory with the suffix .tmp, which gets its final name when everything in
// it is on disk.
//
// After a failure, such as a full disk, raft's own sink leaves its files open and in place. A Sink closes and removes them.
type Sink struct {
	store     *Store
	disk      fileutil.Disk
	about     meta
	dir       string // while it is being written
	state     fileutil.File
	buffered  *bufio.Writer
	sum       checksum
	done      bool
	verify    func(io.Reader) error // nil if this node created the snapshot
	completed func()
}

// newSink creates the directory and the state file of a new snapshot.
func (s *Store) newSink(about raft.SnapshotMeta) (*Sink, error) {
	about.ID = fmt.Sprintf(nameFormat, about.Term, about.Index, time.Now().UnixMilli())
	sink := &Sink{store: s, disk: s.options.Disk, about: meta{SnapshotMeta: about}, completed: func() {}}
	sink.dir = filepath.Join(s.dir, about.ID+tmpSuffix)
	if err := sink.disk.Mkdir(sink.dir, 0o755); err != nil {
		return nil, err
	}
	var err error
	sink.state, err = sink.create(stateFile)
	if err != nil {
		return nil, errors.Join(err, sink.discard())
	}
	sink.buffered = bufio.NewWriterSize(io.MultiWriter(fileutil.WriteBehind(sink.state), &sink.sum), 64<<10)
	s.written.Store(0)
	return sink, nil
}

// ID returns the name of the snapshot.
func (s *Sink) ID() string { return s.about.ID }

// OnComplete arranges for f to be called once the snapshot is complete, before older ones are removed.
func (s *Sink) OnComplete(f func()) { s.completed = f }

// Write appends to the snapshot. It returns ErrNoSpace before the disk is so full that the log has no room.
func (s *Sink) Write(p []byte) (int, error) {
	before := s.about.Size / CheckBytes
	n, err := s.buffered.Write(p)
	s.about.Size += int64(n)
	s.store.written.Add(int64(n))
	if err == nil && s.about.Size/CheckBytes > before && !s.store.options.HasSpace() {
		err = ErrNoSpace
	}
	return n, err
}

// Close completes the snapshot. It removes the snapshot and returns an error if a newer snapshot was completed in the meantime, or if
// anything fails.
func (s *Sink) Close() error {
	if s.done {
		return nil
	}
	s.store.completing.Lock()
	defer s.store.completing.Unlock()
	if newest := s.store.Newest().Index; s.about.Index < newest {
		err := fmt.Errorf("a snapshot of index %d is of no use: there is one of %d", s.about.Index, newest)
		return errors.Join(err, s.Cancel())
	}
	if err := s.complete(); err != nil {
		return errors.Join(fmt.Errorf("completing a snapshot: %w", err), s.Cancel())
	}
	s.done = true
	s.store.written.Store(0)
	s.store.options.OnNewest(filepath.Join(s.dir, stateFile))
	info := s.store.infoOf(&s.about.SnapshotMeta)
	s.store.newest.Store(&info)
	s.completed()
	s.store.removeOthers(s.about.Index)
	return nil
}

// complete syncs the snapshot's files, then renames its directory to the final name and syncs the rename.
func (s *Sink) complete() error {
	if err := s.buffered.Flush(); err != nil {
		return err
	}
	if err := s.state.Sync(); err != nil {
		return err
	}
	if err := s.check(); err != nil {
		return err
	}
	s.about.CRC = s.sum.bytes()
	text, err := json.Marshal(&s.about)
	if err != nil {
		return err
	}
	if err := s.writeSynced(metaFile, text); err != nil {
		return err
	}
	if err := s.disk.Sync(s.dir); err != nil {
		return err
	}
	final := filepath.Join(s.store.dir, s.about.ID)
	if err := s.disk.Rename(s.dir, final); err != nil {
		return err
	}
	s.dir = final
	if seeded.Bug != seeded.DirectorySync {
		if err := s.disk.Sync(s.store.dir); err != nil {
			return err
		}
	}
	_ = s.state.Close() // the file is synced, so an error does not matter
	return nil
}

// check verifies a snapshot that came from another node. The checksum in meta.json is no help, since it is computed from the
// bytes that have arrived.
func (s *Sink) check() error {
	if s.verify == nil {
		return nil
	}
	if _, err := s.state.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := s.verify(s.state); err != nil {
		return fmt.Errorf("the snapshot was damaged on its way: %w", err)
	}
	return nil
}

// Cancel removes the snapshot. After Close it does nothing.
func (s *Sink) Cancel() error {
	if s.done {
		return nil
	}
	s.done = true
	s.store.written.Store(0)
	return s.discard()
}

// discard closes and removes the files.
func (s *Sink) discard() error {
	if s.store.options.BugKeepFailed {
		return nil
	}
	if s.state != nil {
		_ = s.state.Close() // the content is not wanted
	}
	return s.disk.RemoveAll(s.dir)
}

// create creates a file of the snapshot.
func (s *Sink) create(name string) (fileutil.File, error) {
	return s.disk.OpenFile(filepath.Join(s.dir, name), os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o640) // a snapshot has the passwords
}

// writeSynced writes a new file of the snapshot, and returns when its content is on disk.
func (s *Sink) writeSynced(name string, content []byte) error {
	f, err := s.create(name)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
