package changes

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/internal/changes/reader"
)

const mib = 1 << 20

// A container has 200 MiB, and rejects writes from 180 MiB on.
type container struct{ needed, garbage int64 } // needed includes the garbage

func (c *container) Release() { c.needed, c.garbage = c.needed-c.garbage, 0 }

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

// TestChangeThatCanNeverFit: a consumer is told to retry only if garbage or another reply is in its way.
func TestChangeThatCanNeverFit(t *testing.T) {
	t.Parallel()
	b := &budget{monitor: &container{needed: 170 * mib, garbage: 70 * mib}}
	expect := func(bytes int64, want string) {
		t.Helper()
		if got := b.begin().explain(reader.NewNoRoom([]byte("big\n"), bytes)).Error(); !strings.HasPrefix(got, want) {
			t.Errorf("%d bytes: got %q, want %q", bytes, got, want)
		}
	}
	expect(20*mib, "TRYAGAIN")
	expect(78*mib, `OOM the next change, of the key "big\n", needs 132120576 bytes of memory, and the container of the node has 94371840 left`)
	other := b.begin()
	if err := other.Reserve(20 * mib); err != nil {
		t.Fatal(err)
	}
	expect(45*mib, "TRYAGAIN") // the other reply may be a part of the needed memory
	other.cancel()
	expect(45*mib, "OOM")
}

// TestLargePageIsReservedOnce: beyond a fixed amount, a key of a copy needs only its own size.
func TestLargePageIsReservedOnce(t *testing.T) {
	t.Parallel()
	b := &budget{monitor: &container{needed: 70 * mib}}
	page := pageMemory{reply: b.begin()}
	for _, step := range []struct {
		size int64
		fits bool
	}{{60 * mib, true}, {60 * mib, true}, {80 * mib, false}} {
		fits := page.growTo(step.size)
		if fits != step.fits {
			t.Errorf("growing to %d bytes: got %t, with %d bytes reserved", step.size, fits, page.reply.reserved)
		}
	}
}
