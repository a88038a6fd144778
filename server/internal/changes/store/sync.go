package store

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
)

// Sync makes the frames durable. After an error, the caller must keep the log that produces them, and try again later. Other goroutines
// can use the store while it waits for the disk.
//
// It is no error if the disk is full, or if the store has already had to drop frames. Keeping the log would then only fill the disk.
func (s *Store) Sync() error {
	s.syncing.Lock()
	defer s.syncing.Unlock()
	changes, writeErr := s.takeUnsynced()
	var syncErr error
	for _, path := range changes.paths {
		if err := s.disk.Sync(path); !errors.Is(err, fs.ErrNotExist) { // Trim may have deleted a file
			syncErr = cmp.Or(syncErr, err)
		}
	}
	if syncErr != nil {
		s.putBack(changes)
	}
	s.warn(syncErr)
	return cmp.Or(writeErr, syncErr)
}

// unsynced is what a call of Sync has to make durable.
type unsynced struct {
	paths []string         // files and directories
	from  map[*file]uint64 // the former values of file.unsynced
}

// takeUnsynced writes all frames to the files, and marks the files as synced. It returns an error for the frames that it could not write.
func (s *Store) takeUnsynced() (unsynced, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := s.flush()
	if errors.Is(err, errNoRoom) || s.dropping {
		err = nil
	}
	changes := unsynced{from: map[*file]uint64{}}
	for _, f := range s.files {
		if f.unsynced == allSynced {
			continue
		}
		if rewriteErr := f.rewriteIfDoubtful(); rewriteErr != nil {
			err = cmp.Or(err, rewriteErr)
			continue
		}
		changes.paths = append(changes.paths, f.path)
		changes.from[f] = f.unsynced
		f.unsynced = allSynced
	}
	if len(changes.paths) > 0 || s.dirUnsynced {
		changes.paths = append(changes.paths, s.dir, filepath.Dir(s.dir), filepath.Dir(filepath.Dir(s.dir)))
		s.dirUnsynced = false
	}
	return changes, err
}

// putBack undoes takeUnsynced after a failed sync. It rewrites the frames immediately, while the kernel still has them in its cache.
func (s *Store) putBack(changes unsynced) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dirUnsynced = true
	for _, f := range s.files {
		if from, ok := changes.from[f]; ok {
			f.unsynced = min(f.unsynced, from)
			f.doubtful = true
			s.warn(f.rewriteIfDoubtful())
		}
	}
}
