package changes

import (
	"testing"

	"github.com/redraftdb/redraft/server/internal/changes/reader"
)

const mib = 1 << 20

// A container has 200 MiB, and rejects writes from 180 MiB on.
type container struct{ needed int64 }

func (c *container) LastRoom() int64              { return 180*mib - c.needed }
func (c *container) Usage() (limit, needed int64) { return 200 * mib, c.needed }

func TestRepliesShareTheRoom(t *testing.T) {
	t.Parallel()
	c := &container{needed: 100 * mib}
	b := &budget{monitor: c}
	expect := func(bytes int64, want error) {
		t.Helper()
		r := b.begin()
		defer r.end()
		if err := r.Reserve(bytes); err != want {
			t.Fatalf("%d bytes: got %v, want %v", bytes, err, want)
		}
	}
	expect(78*mib, reader.ErrMemory)
	expect(20*mib, nil)
	expect(20*mib, reader.ErrMemory)
	b.tick()
	expect(20*mib, nil)
	b.tick()
	c.needed = 181 * mib
	expect(2*mib, nil)
	c.needed = 199 * mib
	expect(2*mib, reader.ErrMemory)
	expect(50_000, nil)
}

func TestStalledConsumersLeaveRoomForWrites(t *testing.T) {
	t.Parallel()
	c := &container{needed: 100 * mib}
	b := &budget{monitor: c}
	for range 100 {
		r := b.begin()
		for !r.Scarce() {
			if err := r.Reserve(1000); err != nil {
				t.Fatal(err)
			}
			c.needed += 1000
		}
		r.end()
		b.tick()
	}
	if c.LastRoom() <= 0 {
		t.Errorf("the node needs %d bytes", c.needed)
	}
}
