package snapshots

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// reader reads a snapshot and computes its checksum on the way. It returns the last bytes only if the checksum is right, so nobody mistakes
// a damaged snapshot for an intact one.
type reader struct {
	about   *raft.SnapshotMeta
	buffer  *bufio.Reader // not embedded: its WriteTo would pass the last bytes on unchecked
	file    *os.File
	left    int64 // bytes not read yet
	sum     checksum
	want    []byte
	damaged func(error) // called for a wrong checksum, and for a file that cannot be read
}

func (r *reader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}
	n, err := r.buffer.Read(p[:min(int64(len(p)), r.left)])
	_, _ = r.sum.Write(p[:n]) // never fails
	r.left -= int64(n)
	if err != nil || (r.left == 0 && !bytes.Equal(r.sum.bytes(), r.want)) {
		if err == nil || err == io.EOF {
			err = fmt.Errorf("%s is damaged", r.file.Name())
		}
		r.damaged(err)
		return 0, err
	}
	return n, nil
}

// Meta describes the snapshot. The state machine needs it, because Raft passes it only the reader.
func (r *reader) Meta() *raft.SnapshotMeta { return r.about }

func (r *reader) Close() error { return r.file.Close() }

// Open opens a snapshot for reading. If the snapshot turns out to be damaged, now or while it is read, List stops returning it, and
// Options.Replace is called.
func (s *Store) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	path := filepath.Join(s.dir, id)
	about, err := readMeta(path)
	if err == nil {
		var file *os.File
		file, err = openState(path, about.Size)
		if err == nil {
			return &about.SnapshotMeta, &reader{
				about:   &about.SnapshotMeta,
				buffer:  bufio.NewReaderSize(file, 1<<18),
				file:    file,
				left:    about.Size,
				want:    about.CRC,
				damaged: func(err error) { s.discard(id, err) },
			}, nil
		}
	}
	if !s.wasReplaced(id) {
		s.discard(id, err)
	}
	return nil, nil, err
}

// wasReplaced reports whether a snapshot is gone, and another has taken its place.
func (s *Store) wasReplaced(id string) bool {
	if exists, err := fileutil.Exists(filepath.Join(s.dir, id)); exists || err != nil {
		return false
	}
	newest := s.Newest().Index
	usable, err := s.List()
	if err != nil || slices.ContainsFunc(usable, func(m *raft.SnapshotMeta) bool { return m.ID == id }) {
		return false // if id is still listed, it comes from a damaged meta.json, and was not replaced
	}
	return len(usable) > 0 && usable[0].Index >= newest
}

// openState opens the state file of the snapshot at path. It fails unless the file is size bytes long.
func openState(path string, size int64) (*os.File, error) {
	path = filepath.Join(path, stateFile)
	if about, err := os.Stat(path); err == nil && about.Size() != size {
		return nil, fmt.Errorf("%s is damaged: it has %d bytes instead of %d", path, about.Size(), size)
	}
	return os.Open(path)
}

// OpenNewest opens the newest snapshot as Open does, and returns its size in bytes. It fails if the snapshot ends before index.
func (s *Store) OpenNewest(index uint64) (io.ReadCloser, int64, error) {
	for {
		usable, err := s.List()
		if err != nil {
			return nil, 0, err
		}
		if len(usable) == 0 || usable[0].Index < index {
			return nil, 0, fmt.Errorf("no undamaged snapshot reaches up to entry %d: try again", index)
		}
		// If Open fails, try again with a new list, which will not have this snapshot: it is damaged, or a newer one has replaced it.
		about, r, err := s.Open(usable[0].ID)
		if err == nil {
			return r, about.Size, nil
		}
		if s.options.BugUseDamaged {
			return nil, 0, err
		}
	}
}

// List lists the snapshots that can be used, the newest first.
func (s *Store) List() ([]*raft.SnapshotMeta, error) {
	all, err := s.files.List()
	if err != nil || s.options.BugUseDamaged {
		return all, err
	}
	s.completing.Lock()
	defer s.completing.Unlock()
	return slices.DeleteFunc(all, func(m *raft.SnapshotMeta) bool { return s.damaged[m.ID] }), nil
}

// discard marks a snapshot as damaged, and asks for a new one. That is possible because the machine still has the state.
func (s *Store) discard(id string, why error) {
	s.options.Log.Error("a snapshot is damaged, and a new one is made", "id", id, "error", why)
	s.completing.Lock()
	s.damaged[id] = true
	s.completing.Unlock()
	if err := s.findNewest(); err != nil {
		s.options.Log.Error("the snapshots cannot be listed", "error", err)
	}
	s.options.Replace()
}

// findNewest updates what Newest returns.
func (s *Store) findNewest() error {
	usable, err := s.List()
	if err != nil {
		return err
	}
	newest := Info{}
	for _, about := range usable {
		if about.Index > newest.Index {
			newest = s.infoOf(about)
		}
	}
	s.newest.Store(&newest)
	return nil
}

// infoOf describes a complete snapshot. It uses only what is on disk, so the result is the same after a restart.
func (s *Store) infoOf(about *raft.SnapshotMeta) Info {
	info := Info{Index: about.Index, Term: about.Term, ConfigIndex: about.ConfigurationIndex, Size: about.Size}
	if file, err := os.Stat(filepath.Join(s.dir, about.ID, stateFile)); err == nil {
		info.Completed = file.ModTime()
	}
	return info
}
