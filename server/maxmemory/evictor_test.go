package maxmemory

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// keys is a machine with keys of 1000 bytes each, in three databases.
type keys struct {
	mu       sync.Mutex
	limit    int64
	present  int // how many keys there are
	chosen   int // how many victims were chosen and not deleted yet
	follows  bool
	failures int // how many of the next proposals fail
}

func (k *keys) MaxMemory() int64 { return k.limit }
func (k *keys) Tenacity() int    { return 100 }

func (k *keys) Choose(_ *fsm.Eviction, _ int64, _ uint64, need int64) (victims []fsm.Victim) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for ; need > 0 && k.chosen < k.present; need -= 1000 {
		k.chosen++
		victims = append(victims, fsm.Victim{DB: k.chosen % 3, Key: []byte("victim"), Bytes: 1000})
	}
	return victims
}

func (k *keys) used() int64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return int64(k.present) * 1000
}

// start returns an Evictor that runs until the end of the test.
func (k *keys) start(t *testing.T) *Evictor {
	ev := New(Config{Machine: k, Used: k.used, Leads: func() bool { return !k.follows }, ClockLag: func() int64 { return 0 },
		Propose: func(_ context.Context, items [][]byte) error {
			k.mu.Lock()
			defer k.mu.Unlock()
			done := bytes.Count(bytes.Join(items, nil), []byte("victim"))
			k.chosen -= done
			if k.failures > 0 {
				k.failures--
				return errors.New("no leader")
			}
			k.present -= done
			return nil
		}})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { ev.Run(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })
	return ev
}

func TestMakeRoom(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		keys   *keys
		enough bool
		left   int64 // the bytes in use afterwards
	}{
		{"no limit", &keys{present: 5}, true, 5000},
		{"below the limit", &keys{present: 5, limit: 6000}, true, 5000},
		{"above the limit", &keys{present: 500, limit: 300_000}, true, 300_000},
		{"a proposal fails", &keys{present: 500, limit: 300_000, failures: 1}, true, 300_000},
		{"a limit that no key can meet", &keys{present: 5, limit: -1}, false, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			ev := c.keys.start(t)
			for range 2 { // the second call must choose the keys again that the first could not delete
				if got := ev.MakeRoom(t.Context()); got != c.enough {
					t.Errorf("MakeRoom returned %v, want %v", got, c.enough)
				}
				ev.WaitEvicted(t.Context())
			}
			if got := c.keys.used(); got != c.left {
				t.Errorf("%d bytes are in use, want %d", got, c.left)
			}
		})
	}
}

// TestFollower: a node that is not the leader must discard its victims.
func TestFollower(t *testing.T) {
	t.Parallel()
	k := &keys{present: 5, limit: 3000, follows: true}
	ev := k.start(t)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	ev.WaitEvicted(ctx)
	if k.used() != 5000 {
		t.Error("a follower has evicted keys")
	}
}

func TestExceeded(t *testing.T) {
	t.Parallel()
	k := &keys{present: 5, limit: 3000}
	ev := New(Config{Machine: k, Used: k.used}) // Run is not called, so no key is evicted
	start := time.Unix(1000, 0)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	for _, step := range []struct {
		second, limit  int
		total, present time.Duration
	}{
		{0, 3000, 0, 0},
		{2, 3000, 2 * time.Second, 2 * time.Second},
		{3, 9000, 3 * time.Second, 0},
		{5, 3000, 3 * time.Second, 0},
		{6, 3000, 4 * time.Second, time.Second},
	} {
		k.limit = int64(step.limit)
		ev.Check(at(step.second))
		if total, present := ev.Exceeded(at(step.second)); total != step.total || present != step.present {
			t.Errorf("after %d s: %v and %v, want %v and %v", step.second, total, present, step.total, step.present)
		}
	}
}
