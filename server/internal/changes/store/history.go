package store

import (
	"cmp"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

// LeadsTo reports whether the files contain the last record before h.End, and that record belongs to h's history. A record without a
// history is accepted. The feed must not be empty: h.Start must be less than h.End.
func (s *Store) LeadsTo(h changefeed.Head) bool {
	starts := s.startsBefore(h.End)
	for files := 1; len(starts) > 0; files *= 2 { // a record may span many files
		files = min(files, len(starts))
		history, found, err := s.historyAt(starts[files-1], h.End)
		if found {
			return history == 0 || history == h.History
		}
		if err != nil || files == len(starts) {
			break
		}
	}
	return false
}

// startsBefore returns the start offsets of the contiguous files that lead up to offset, the newest first.
func (s *Store) startsBefore(offset uint64) (starts []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := s.after(offset-1) - 1; i >= 0 && s.files[i].end >= offset; i-- {
		offset = s.files[i].start
		starts = append(starts, offset)
	}
	return starts
}

// historyAt reads the frames between two offsets, and returns the history after them. found is false if no record begins in that range. It
// returns an error if the frames cannot be read, or if the last frame does not end a record.
func (s *Store) historyAt(from, end uint64) (h changefeed.History, found bool, err error) {
	buf := make([]byte, tailBytes)
	var f changefeed.Frame
	for from < end {
		frames, err := s.Read(from, buf[:min(end-from, tailBytes)])
		if len(frames) == 0 {
			return 0, false, cmp.Or(err, errDamaged)
		}
		from += uint64(len(frames))
		for size := 0; len(frames) > 0; frames = frames[size:] {
			f, size = changefeed.NextFrame(frames)
			if f.First {
				var r changefeed.Record
				r.Decode(f.Piece) // the first piece has the history
				h, found = r.History, true
			}
			h = h.After(frames[:size])
		}
	}
	if !f.Last {
		return 0, false, errDamaged
	}
	return h, found, nil
}
