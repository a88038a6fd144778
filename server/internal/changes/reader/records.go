package reader

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// records reads consecutive records.
type records struct {
	offset uint64 // of frames
	frames []byte
	fetch  func(offset uint64) ([]byte, error) // returns at least one frame, or an error
}

// next reads a record, which is valid until the next call.
func (s *records) next(r *changefeed.Record) (err error) {
	var joined []byte
	for {
		if len(s.frames) == 0 {
			if s.frames, err = s.fetch(s.offset); err != nil {
				return err
			}
		}
		f, size := changefeed.NextFrame(s.frames)
		if size == 0 || f.First != (joined == nil) {
			return ErrMissing
		}
		if s.offset, s.frames = s.offset+uint64(size), s.frames[size:]; f.First && f.Last {
			joined = f.Piece
		} else {
			joined = bigcopy.Append(joined, f.Piece)
		}
		if !f.Last {
			continue
		} else if !r.Decode(joined) {
			return ErrMissing
		}
		return nil
	}
}
