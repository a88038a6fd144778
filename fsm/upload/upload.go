// Package upload collects the parts of log items (encoded commands) that are too large for one log entry.
//
// An upload has an id and a size, and grows by parts, each of which carries its offset. Whoever sends the parts cannot always know whether
// a part was applied. So a part that arrives twice changes nothing, and one that would leave a gap is rejected. An upload that
// receives no part for Patience is abandoned, and is dropped.
//
// Uploads are replicated state. All times are those of the machine's clock, in ms since the epoch.
package upload

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

const (
	// Patience is how long an upload waits for its next part, in ms.
	Patience = 60_000
	// MaxCount is the largest number of uploads at a time.
	MaxCount = 1024
	// MaxID is the length of the longest id, in bytes.
	MaxID = 256
)

// The errors that a Set returns. After any of them the Set is unchanged.
var (
	ErrInvalid  = errors.New("a part does not fit its upload")
	ErrMissing  = errors.New("earlier parts of an upload are missing")
	ErrTooLarge = errors.New("an upload is larger than the limit")
	ErrFull     = errors.New("other uploads leave no room for one more")
)

// A Part is a piece of an upload.
type Part struct {
	ID     string
	Size   int64 // size of the whole upload, in bytes
	Offset int64 // offset of Data in the upload
	Data   []byte
	// Passing, if set in the first part, says that the item stores nothing; see Set.PassingBytes.
	Passing bool
	// Ballast, if set in the first part, prepares memory for a copy of the upload; see the type ballast. It may differ between nodes.
	Ballast bool
}

// valid reports whether the part has data, and lies within its upload.
func (p Part) valid() bool {
	return len(p.ID) <= MaxID && len(p.Data) > 0 && p.Offset >= 0 && p.Offset < p.Size && int64(len(p.Data)) <= p.Size-p.Offset
}

type upload struct {
	id       string
	size     int64  // size when complete
	deadline int64  // when it is dropped
	data     []byte // the parts so far. Only appending changes it, so a View can use it without a copy
	checksum uint32 // checksum of data
	views    int    // number of views that use data
	passing  bool   // see Part.Passing
	ballast  *ballast
}

func (u *upload) received() int64 { return int64(len(u.data)) }

// append adds bytes. Usually the first part reserves room for the whole upload, so that the parts need not be joined when the upload is
// complete, which would block all clients.
func (u *upload) append(b []byte) {
	const maxGrowthFactor = 4096 // limits what a short part that claims a huge size can reserve
	if need := len(u.data) + len(b); need > cap(u.data) {
		u.data = bigcopy.Append(bigcopy.Reserve(int(min(u.size, maxGrowthFactor*int64(need)))), u.data)
	}
	u.data = append(u.data, b...)
	u.checksum = crc32.Update(u.checksum, crc32.IEEETable, b)
}

// A Set holds the uploads that have begun. The zero value is empty.
type Set struct {
	uploads []*upload // the oldest first
}

func (s *Set) index(id string) int {
	return slices.IndexFunc(s.uploads, func(u *upload) bool { return u.id == id })
}

// Add copies a part to its upload. The part at offset 0 begins the upload. limit bounds the sum of the final sizes of all uploads. So an
// upload that has begun never runs out of room.
func (s *Set) Add(p Part, now, limit int64) error {
	if !p.valid() {
		return ErrInvalid
	}
	i := s.index(p.ID)
	if i < 0 {
		if err := s.admit(p, limit); err != nil {
			return err
		}
		i = len(s.uploads)
		s.uploads = append(s.uploads, &upload{id: p.ID, size: p.Size, passing: p.Passing, ballast: newBallast(p)})
	}
	u := s.uploads[i]
	end := p.Offset + int64(len(p.Data))
	partlyReceived := p.Offset < u.received() && end > u.received()
	switch {
	case p.Size != u.size || partlyReceived:
		return ErrInvalid
	case p.Offset > u.received():
		return ErrMissing
	case p.Offset == u.received():
		u.append(p.Data)
		u.ballast.update(u.received(), u.size)
	}
	u.deadline = now + Patience
	return nil
}

// admit returns an error unless a part can begin an upload.
func (s *Set) admit(p Part, limit int64) error {
	left := limit
	for _, u := range s.uploads {
		left -= u.size
	}
	switch {
	case p.Offset > 0:
		return ErrMissing
	case p.Size > limit:
		return ErrTooLarge
	case p.Size > left || len(s.uploads) >= MaxCount:
		return ErrFull
	}
	return nil
}

// Received returns how many bytes of an upload have arrived, or 0 if there is no such upload.
func (s *Set) Received(id string) int64 {
	if i := s.index(id); i >= 0 {
		return s.uploads[i].received()
	}
	return 0
}

// A Whole is a complete upload.
type Whole struct {
	Data     []byte
	Checksum uint32 // the CRC-32 (IEEE) of Data
	Shared   bool   // a View uses Data, so it must not be changed. This differs between nodes
}

// Finish removes an upload, and returns it. Data is nil if there is no such upload, or if it is not complete.
func (s *Set) Finish(id string) Whole {
	i := s.index(id)
	if i < 0 {
		return Whole{}
	}
	u := s.uploads[i]
	s.Drop(id)
	if u.received() < u.size {
		return Whole{}
	}
	return Whole{Data: u.data, Checksum: u.checksum, Shared: u.views > 0}
}

// Take is like Finish, but for a caller that only reads the bytes.
func (s *Set) Take(id string) []byte { return s.Finish(id).Data }

// Drop removes an upload, if it exists.
func (s *Set) Drop(id string) {
	s.uploads = slices.DeleteFunc(s.uploads, func(u *upload) bool { return u.id == id })
}

// Expire removes the uploads that are abandoned at the time now.
func (s *Set) Expire(now int64) {
	s.uploads = slices.DeleteFunc(s.uploads, func(u *upload) bool { return u.deadline <= now })
}

// NextDeadline returns the earliest time at which an upload counts as abandoned, or 0 if there is no upload.
func (s *Set) NextDeadline() (at int64) {
	for _, u := range s.uploads {
		if at == 0 || u.deadline < at {
			at = u.deadline
		}
	}
	return at
}

// Bytes returns the total number of bytes received for all uploads.
func (s *Set) Bytes() (n int64) {
	for _, u := range s.uploads {
		n += u.received()
	}
	return n
}

// PassingBytes is like Bytes, but counts only the uploads of items that store nothing.
func (s *Set) PassingBytes() (n int64) {
	for _, u := range s.uploads {
		if u.passing {
			n += u.received()
		}
	}
	return n
}

// A View is a Set as it was when Freeze was called. It can be encoded while the Set changes.
type View struct {
	frozen    Set
	originals []*upload
}

// Freeze returns a View. It copies no parts.
func (s *Set) Freeze() View {
	v := View{originals: slices.Clone(s.uploads)}
	for _, u := range s.uploads {
		u.views++
		v.frozen.uploads = append(v.frozen.uploads, new(*u))
	}
	return v
}

// Encode is like Set.Encode.
func (v *View) Encode(writeHead, writePart func(text string)) { v.frozen.Encode(writeHead, writePart) }

// Release ends the View. It changes the Set, so it must not run concurrently with other uses of the Set.
func (v *View) Release() {
	for _, u := range v.originals {
		u.views--
	}
	*v = View{}
}

// encodedPart is the maximum length in bytes of the pieces that Encode writes.
const encodedPart = 1 << 20

// Encode calls writeHead for each upload, and then writePart for each piece of the upload's bytes. DecodeHead and DecodePart rebuild the
// Set from the same sequence.
func (s *Set) Encode(writeHead, writePart func(text string)) {
	for _, u := range s.uploads {
		b := wire.AppendBytes(nil, u.id)
		b = binary.AppendUvarint(b, uint64(u.size))
		b = binary.AppendUvarint(b, uint64(u.deadline))
		if u.passing {
			b = append(b, 1)
		}
		writeHead(string(b))
		for p := range slices.Chunk(u.data, encodedPart) {
			writePart(string(p))
		}
	}
}

// DecodeHead adds an upload that has no data yet, from the text that Encode passed to writeHead.
func (s *Set) DecodeHead(text string) error {
	r := wire.NewReader([]byte(text))
	u := &upload{id: string(r.Bytes()), size: int64(r.Uvarint()), deadline: int64(r.Uvarint())}
	if r.Len() > 0 {
		u.passing = r.Byte() == 1
	}
	if !r.Done() || u.size <= 0 || u.deadline <= 0 || len(s.uploads) >= MaxCount || s.index(u.id) >= 0 {
		return errors.New("an upload is damaged, or comes twice")
	}
	s.uploads = append(s.uploads, u)
	return nil
}

// DecodePart adds a part to the upload that DecodeHead added most recently.
func (s *Set) DecodePart(text string) error {
	if len(s.uploads) == 0 {
		return ErrInvalid
	}
	u := s.uploads[len(s.uploads)-1]
	if int64(len(text)) > u.size-u.received() {
		return ErrInvalid
	}
	u.append([]byte(text))
	return nil
}
