package reader

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/internal/bigbuf"
)

// MovedFrom is the size in bytes beyond which a change's commands are moved instead of copied, so their memory is reserved only once. Up to
// this size, memory is reserved for extra copies too. That covers the buffers that are too small for package bigbuf to free.
const MovedFrom = 24 << 20

// records reads consecutive records. For each, the caller calls begin, and then finish or skip. So a large value takes memory only if the
// consumer wants it.
type records struct {
	offset  uint64             // the offset in the feed at which the frames field begins
	history changefeed.History // the history at offset; valid once begin has been called
	frames  []byte
	fetch   func(offset uint64) ([]byte, error) // returns at least one frame, or an error
	memory  Memory

	start  uint64 // the offset of the current record
	joined []byte // the pieces of the current record, if it has several
	more   bool   // that record has further frames
}

// begin reads a record at least up to the end of its key. The record is valid until the next call of fetch.
func (s *records) begin(r *changefeed.Record) error {
	s.start = s.offset
	f, frame, err := s.nextFrame(true)
	if err != nil {
		return err
	}
	valid := r.Decode(f.Piece) // the first frame has the history, even if it ends within the key
	s.history = r.History.After(frame)
	s.joined = nil
	if s.more {
		s.joined = append(s.joined, f.Piece...)
	}
	for !valid && s.more {
		if err := s.joinNext(false); err != nil {
			return s.explain(err, nil, 2*len(s.joined))
		}
		valid = r.Decode(s.joined)
	}
	if !valid {
		return ErrMissing
	}
	return nil
}

// finish reads the rest of the record, and reserves the memory for it.
func (s *records) finish(r *changefeed.Record) error {
	const overhead = 32 // bytes, for the other fields
	err := s.memory.Reserve(int64(overhead + len(r.Key) + len(r.Commands)))
	moved := false
	for err == nil && s.more {
		moved = len(s.joined)-len(r.Key) >= MovedFrom
		err = s.joinNext(moved)
	}
	if s.joined != nil {
		r.Decode(s.joined) // cannot fail: begin has already validated the record
	}
	framing := 0
	if err == nil && moved {
		framing = Framing(r.Commands)
		err = s.memory.ReserveMoved(int64(framing))
	}
	return s.explain(err, r.Key, framing+2*len(r.Key))
}

// explain turns ErrMemory into a NoRoom for the current record, and returns any other error as it is. extra is for NoRoom.Extra; it
// includes two more copies of the key, which is never moved.
func (s *records) explain(err error, key []byte, extra int) error {
	if err != ErrMemory {
		return err
	}
	e := NewNoRoom(key, 0)
	bigbuf.Free(s.joined)
	s.joined = nil
	if err := s.skip(); err != nil {
		return err
	}
	e.Bytes = int64(s.offset - s.start)
	e.Extra = int64(extra)
	return e
}

// Framing returns an upper bound on the number of bytes by which commands grow when they are encoded in RESP.
func Framing(commands changefeed.Commands) (bytes int) {
	const perElement = 7 // enough for a length below 128; a larger element needs less than one more byte per 128 bytes
	for in := wire.NewReader(commands); in.Len() > 0 && !in.Failed(); {
		bytes += perElement
		for words := in.Uvarint(); words > 0 && !in.Failed(); words-- {
			in.Bytes()
			bytes += perElement
		}
	}
	return bytes + len(commands)/128
}

// skip discards the rest of the record.
func (s *records) skip() (err error) {
	for err == nil && s.more {
		_, err = s.nextPiece()
	}
	return err
}

// joinNext reserves memory for the next piece, and appends it to the record.
func (s *records) joinNext(moved bool) error {
	reserve := s.memory.Reserve
	if moved {
		reserve = s.memory.ReserveMoved
	}
	piece, err := s.nextPiece()
	if err == nil {
		err = reserve(int64(len(piece)))
	}
	if err == nil {
		s.joined = append(bigbuf.Grow(s.joined, len(piece)), piece...)
	}
	return err
}

// nextPiece returns the next piece of the current record.
func (s *records) nextPiece() ([]byte, error) {
	f, frame, err := s.nextFrame(false)
	if err == nil {
		s.history = s.history.After(frame)
	}
	return f.Piece, err
}

// nextFrame returns the next frame, parsed and as bytes. The frame must begin a record if wantFirst is set, and must continue a record
// otherwise.
func (s *records) nextFrame(wantFirst bool) (f changefeed.Frame, frame []byte, err error) {
	if len(s.frames) == 0 {
		s.frames, err = s.fetch(s.offset)
		if err != nil {
			return f, nil, err
		}
	}
	f, size := changefeed.NextFrame(s.frames)
	if size == 0 || f.First != wantFirst {
		return f, nil, ErrMissing
	}
	frame = s.frames[:size]
	s.frames = s.frames[size:]
	s.offset += uint64(size)
	s.more = !f.Last
	return f, frame, nil
}
