package reader

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// records reads consecutive records.
type records struct {
	offset  uint64             // of frames
	history changefeed.History // at offset, once a record has been read
	frames  []byte
	fetch   func(offset uint64) ([]byte, error) // returns at least one frame, or an error
}

// next reads a record, which is valid until the next call.
func (s *records) next(r *changefeed.Record) error {
	f, frame, err := s.nextFrame(true)
	if err != nil {
		return err
	}
	valid := r.Decode(f.Piece) // the first frame has the history, even if it ends within the key
	s.history = r.History.After(frame)
	if !f.Last {
		joined := slices.Clone(f.Piece)
		for !f.Last {
			f, frame, err = s.nextFrame(false)
			if err != nil {
				return err
			}
			s.history = s.history.After(frame)
			joined = bigcopy.Append(joined, f.Piece)
		}
		valid = r.Decode(joined)
	}
	if !valid {
		return ErrMissing
	}
	return nil
}

// nextFrame returns the next frame, parsed and as bytes. first says whether it must begin a record or continue one.
func (s *records) nextFrame(first bool) (f changefeed.Frame, frame []byte, err error) {
	if len(s.frames) == 0 {
		s.frames, err = s.fetch(s.offset)
		if err != nil {
			return f, nil, err
		}
	}
	f, size := changefeed.NextFrame(s.frames)
	if size == 0 || f.First != first {
		return f, nil, ErrMissing
	}
	frame, s.frames = s.frames[:size], s.frames[size:]
	s.offset += uint64(size)
	return f, frame, nil
}
