package uploader

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// segmentBytes is the size at which a segment is uploaded without waiting for a round. It bounds the memory for a group's entries.
const segmentBytes = 8 << 20

// A tail is the end of a chain: the segment that is being filled, in memory.
type tail struct {
	bucket.Segment        // Last is First - 1 while it is empty
	frames         []byte // its entries
	items          [][]byte
}

// newChain returns the tail of a chain that will begin with the entry at start.
func newChain(start uint64) *tail {
	return &tail{Start: start, First: start, Last: start - 1}
}

// tailAfter returns the tail that follows a segment.
func tailAfter(s bucket.Segment) *tail {
	return &tail{Start: s.Start, First: s.Last + 1, Last: s.Last, Time: s.Time, Before: s.Sum, Sum: s.Sum}
}

func (t *tail) isEmpty() bool { return len(t.frames) == 0 }
func (t *tail) isFull() bool  { return len(t.frames) >= segmentBytes }

// add appends the entry that follows t.Last.
func (t *tail) add(e archive.Entry) {
	offset := len(t.frames)
	t.frames = archive.AppendEntry(t.frames, e)
	t.Sum = t.Sum.Next(t.frames[offset:])
	t.Last = e.Index
	if e.Kind == archive.Command {
		var head entry.Head
		head, t.items, _ = entry.Decode(e.Data, t.items[:0]) // an entry that cannot be decoded has no time
		t.Time = max(t.Time, head.Timestamp)
	}
}

// upload creates the segment in a group's directory. header needs no first index.
func (t *tail) upload(ctx context.Context, store objects.Store, recipients encryption.Recipients, dir string, header archive.Header) error {
	header.First = t.First
	start := archive.AppendHeader(nil, header)
	return create(ctx, store, recipients, t.NameIn(dir, !recipients.IsEmpty()), start, t.frames)
}

// create encrypts and creates an object whose name identifies its content.
func create(ctx context.Context, store objects.Store, recipients encryption.Recipients, name string, header, body []byte) error {
	sealed, err := recipients.Encrypt(io.MultiReader(bytes.NewReader(header), bytes.NewReader(body)))
	if err != nil {
		return err
	}
	const overhead = 16 << 10 // of the encryption, for a full segment
	content := bytes.NewBuffer(make([]byte, 0, len(header)+len(body)+overhead))
	if _, err := content.ReadFrom(sealed); err != nil {
		return err
	}
	err = store.Create(ctx, name, content.Bytes())
	if errors.Is(err, objects.ErrConflict) {
		return nil // an earlier attempt or an earlier leader has uploaded the same content
	}
	return err
}

// contradicts reports whether a log has other entries than a segment. It returns false if the log no longer has all of them.
func contradicts(log Log, s bucket.Segment) bool {
	if first, _ := log.Range(); s.First < first || s.Last == 0 {
		return false
	}
	sum := s.Before
	var frame []byte
	for index := s.First; index <= s.Last; index++ {
		e, err := log.Read(index)
		if err != nil {
			return false
		}
		frame = archive.AppendEntry(frame[:0], e)
		sum = sum.Next(frame)
	}
	return sum != s.Sum
}
