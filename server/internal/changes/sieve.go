package changes

import (
	"context"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/server/internal/changes/reader"
)

// A sieve reads the feeds on behalf of all consumers that wait with a filter, and wakes each only for a change that it may want. Otherwise
// every write would wake every such consumer. Its goroutine runs while there are any.
type sieve struct {
	service *Service
	due     chan struct{} // signals that a new sleeper has missed a change, or that the last one has left; capacity 1

	mu       waitlock.Mutex // held while the feeds are read, because that moves the cursors
	sleepers []*sleeper
	running  bool
}

// A sleeper is a consumer in the sieve.
type sleeper struct {
	*reader.Waiter
	// changed is closed once a head has changed since the consumer began to read. Until then it has seen everything, including a marker
	// that it cannot pass yet.
	changed <-chan struct{}
	woken   chan struct{}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// add returns a channel that is closed when w has to read again. changed is the result of nextChange from before its last read. The
// consumer must not use its cursor until it has called remove.
func (v *sieve) add(w *reader.Waiter, changed <-chan struct{}) (woken <-chan struct{}, remove func()) {
	added := &sleeper{w, changed, make(chan struct{})}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.sleepers = append(v.sleepers, added)
	if !v.running {
		v.running = true
		v.service.node.Go(v.run)
	} else if isClosed(changed) {
		v.signal()
	}
	return added.woken, func() {
		if isClosed(added.woken) { // sift has removed it
			return
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		v.sleepers = slices.DeleteFunc(v.sleepers, func(other *sleeper) bool { return other == added })
		if len(v.sleepers) == 0 {
			v.signal()
		}
	}
}

func (v *sieve) signal() {
	select {
	case v.due <- struct{}{}:
	default:
	}
}

func (v *sieve) run() {
	feeds := &sievedFeeds{Service: v.service}
	for {
		changed := v.service.nextChange()
		if !v.sift(feeds) {
			return
		}
		select {
		case <-changed:
		case <-v.due:
		case <-v.service.node.Ctx.Done():
			return
		}
	}
}

// sift reads the new records, and wakes and removes the sleepers that may want one. It reports whether any are left.
func (v *sieve) sift(feeds reader.Feeds) (more bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	waiters := make([]*reader.Waiter, 0, len(v.sleepers))
	for _, s := range v.sleepers {
		if isClosed(s.changed) {
			waiters = append(waiters, s.Waiter)
		}
	}
	reader.Sift(feeds, waiters)
	v.sleepers = slices.DeleteFunc(v.sleepers, func(s *sleeper) bool {
		if s.Woken {
			close(s.woken)
		}
		return s.Woken
	})
	v.running = len(v.sleepers) > 0
	return v.running
}

// sievePatience is how long the sieve waits for another node. No consumer is woken meanwhile.
const sievePatience = 100 * time.Millisecond

// sievedFeeds is the reader.Feeds of the sieve. After any error, the consumers read for themselves, and find out what is wrong.
type sievedFeeds struct {
	*Service
	chunk []byte
}

// Head implements reader.Feeds.
func (f *sievedFeeds) Head(group int, _ bool) (changefeed.Head, error) { return f.knownHead(group) }

// Frames implements reader.Feeds.
func (f *sievedFeeds) Frames(group int, offset uint64) ([]byte, error) {
	if st := f.storeOf(group); st != nil && f.groups.Serving(group) != nil {
		f.chunk = slices.Grow(f.chunk[:0], chunkBytes)[:chunkBytes]
		frames, err := f.readApplied(st, group, offset, f.chunk)
		if len(frames) == 0 && err == nil {
			err = reader.ErrMissing
		}
		return frames, err
	}
	ctx, cancel := context.WithTimeout(f.node.Ctx, sievePatience)
	defer cancel()
	frames, _, err := f.fetchFrames(ctx, group, offset)
	return frames, err
}
