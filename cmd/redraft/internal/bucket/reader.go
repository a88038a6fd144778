package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// A Reader downloads up to prefetchSegments segments at a time, as long as they have no more than prefetchBytes together. A day of light
// load has thousands of small segments, and each request takes a round trip.
const (
	prefetchSegments = 16
	prefetchBytes    = 32 << 20
	// maxSegmentBytes is more than any segment has: the size at which it is uploaded, plus the largest entry.
	maxSegmentBytes = 128 << 20
)

// ErrGap is wrapped by the error for an entry that is missing, although there are later entries.
var ErrGap = errors.New("the archive has a gap")

// A Source is where the objects of a group are read from.
type Source struct {
	*Group
	Store      objects.Store
	Identities encryption.Identities
	// Confirmed is the group's reach in the checkpoint of the branch, or the zero value.
	Confirmed Reach
}

// download returns the plain text of a segment.
func (src *Source) download(ctx context.Context, s *Segment) ([]byte, error) {
	body, _, err := src.Store.Open(ctx, s.Name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }() // it was only read
	plain, err := src.Identities.Decrypt(io.LimitReader(body, maxSegmentBytes))
	if err != nil {
		return nil, src.explain(s, err)
	}
	content := bytes.NewBuffer(make([]byte, 0, min(s.Size, maxSegmentBytes)+bytes.MinRead))
	if _, err := content.ReadFrom(plain); err != nil {
		return nil, src.explain(s, err)
	}
	return content.Bytes(), nil
}

// explain adds the URL of a segment to an error. It does not wrap the error, so that callers cannot mistake it for io.EOF.
func (src *Source) explain(s *Segment, err error) error {
	return fmt.Errorf("%s: %v", src.Store.URL(s.Name), err)
}

// A Reader reads the entries of one chain in order, and checks them against the sums in the segments' names. Only one goroutine may use it.
type Reader struct {
	source *Source
	warn   func(error)
	ctx    context.Context
	cancel context.CancelFunc
	wanted uint64 // the index of the entry that Next returns

	pending     []*Segment // the rest of the chain, for which no download has begun
	downloads   []*download
	downloading sync.WaitGroup
	// rivals are the segments beside the chain that begin after the checkpoint, by their last index. They must have the same entries as the
	// chain. Otherwise two copies of the cluster have written to the branch, and nothing says which of them counts.
	rivals map[uint64][]*Segment

	current *Segment // nil between two segments
	decoder *archive.Decoder
	sum     Sum
	frame   []byte
}

// A download is a segment that is being fetched. content and err are set when done is closed.
type download struct {
	*Segment
	done    chan struct{}
	content []byte
	err     error
}

// NewReader returns a Reader that begins with the entry at index. warn is called for damage that the Reader can avoid. The caller must
// call Close.
func (src *Source) NewReader(ctx context.Context, index uint64, warn func(error)) *Reader {
	r := &Reader{source: src, warn: warn, wanted: index, rivals: map[uint64][]*Segment{}}
	r.ctx, r.cancel = context.WithCancel(ctx)
	c := src.chains()
	inChain := map[*Segment]bool{}
	var confirmed uint64
	for s := c.containing(index); s != nil; s = c.successor[s.end()] {
		r.pending = append(r.pending, s)
		inChain[s] = true
		if s.Last == src.Confirmed.Index && s.Sum == src.Confirmed.Sum {
			confirmed = s.Last
		}
	}
	for i := range src.Segments {
		s := &src.Segments[i]
		if len(r.pending) > 0 && s.Start == r.pending[0].Start && !inChain[s] && s.First > confirmed {
			r.rivals[s.Last] = append(r.rivals[s.Last], s)
		}
	}
	return r
}

// Skipped returns the names of the entries that the group has skipped. The header of each segment lists all that were skipped before it, so
// Skipped takes them from the newest segment that can be read.
func (r *Reader) Skipped() []string {
	const maxTried = 3 // if more fail, the store or the key is to blame, which Next reports
	segments := r.source.Segments
	for _, s := range slices.Backward(segments[max(0, len(segments)-maxTried):]) {
		content, err := r.source.download(r.ctx, &s)
		if err != nil {
			r.warn(err)
			continue
		}
		d, err := archive.NewDecoder(bytes.NewReader(content))
		if err == nil {
			return d.Skipped
		}
		r.warn(r.source.explain(&s, err))
	}
	return nil
}

// Next returns the next entry. It returns io.EOF if the group has no later entries. After any other error the Reader must not be used.
func (r *Reader) Next() (archive.Entry, error) {
	for {
		if r.current == nil {
			if err := r.openNext(); err != nil {
				return archive.Entry{}, err
			}
		}
		e, err := r.decode()
		if err != nil {
			return archive.Entry{}, err
		}
		if e.Index == r.wanted {
			r.wanted++
			return e, nil
		}
	}
}

// decode reads and checks the next entry of the current segment.
func (r *Reader) decode() (archive.Entry, error) {
	s := r.current
	e, err := r.decoder.Next()
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("it is cut short, and ends before entry %d", s.Last)
	}
	if err != nil {
		return e, r.source.explain(s, err)
	}
	r.frame = archive.AppendEntry(r.frame[:0], e)
	r.sum = r.sum.Next(r.frame)
	if e.Index == s.Last {
		r.current = nil
		if r.sum != s.Sum {
			return e, r.source.explain(s, errors.New("its entries do not match the checksum in its name"))
		}
	}
	for _, rival := range r.rivals[e.Index] {
		if rival.Sum != r.sum {
			return e, fmt.Errorf("%w after entry %d, because two copies of the cluster ran at the same time: choose a target up to that "+
				"entry, or delete either %s or %s", ErrFork, rival.First-1, r.source.Store.URL(rival.Name), r.source.Store.URL(s.Name))
		}
	}
	return e, nil
}

// openNext makes the next segment of the chain the current one.
func (r *Reader) openNext() error {
	r.prefetch()
	if len(r.downloads) == 0 {
		return r.whyEnded()
	}
	d := r.downloads[0]
	r.downloads = slices.Delete(r.downloads, 0, 1)
	<-d.done
	if d.err != nil {
		return d.err
	}
	decoder, err := archive.NewDecoder(bytes.NewReader(d.content))
	if err == nil && decoder.First != d.First {
		err = fmt.Errorf("it begins with entry %d, and its name says otherwise", decoder.First)
	}
	if err != nil {
		return r.source.explain(d.Segment, err)
	}
	r.current = d.Segment
	r.decoder = decoder
	r.sum = d.Before
	return nil
}

// whyEnded returns io.EOF if nothing follows the chain, and otherwise describes the gap.
func (r *Reader) whyEnded() error {
	known := max(r.source.Head().Last, r.source.NewestBase().Index, r.source.Confirmed.Index)
	if known < r.wanted {
		return io.EOF
	}
	return fmt.Errorf("%w: no object in %s continues with entry %d", ErrGap, r.source.Store.URL(r.source.Dir), r.wanted)
}

// prefetch starts as many downloads as the limits allow, and at least one if the chain has more segments.
func (r *Reader) prefetch() {
	var size int64
	for _, d := range r.downloads {
		size += d.Size
	}
	for len(r.pending) > 0 && len(r.downloads) < prefetchSegments {
		d := &download{Segment: r.pending[0], done: make(chan struct{})}
		size += d.Size
		if size > prefetchBytes && len(r.downloads) > 0 {
			return
		}
		r.pending = r.pending[1:]
		r.downloads = append(r.downloads, d)
		r.downloading.Go(func() {
			defer close(d.done)
			d.content, d.err = r.source.download(r.ctx, d.Segment)
		})
	}
}

// Close stops the downloads.
func (r *Reader) Close() {
	r.cancel()
	r.downloading.Wait()
}
