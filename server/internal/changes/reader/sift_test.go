package reader

import (
	"bytes"
	"errors"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
)

// A watcher is a consumer of one key, which waits in Sift whenever it can.
type watcher struct {
	key    *worldKey
	cursor *Cursor
	value  int64
	waiter *Waiter // nil while it does not wait
}

// read reads once, and returns the status.
func (c *watcher) read(t *testing.T, w *world, confirm bool) Status {
	r := Reader{Source: w, Memory: w, Cursor: c.cursor.Clone(), Filter: Filter{DB: AllDatabases, Pattern: c.key.name}, Count: 5, Confirm: confirm}
	r.Emit = func(_ ID, change *changefeed.Record) {
		if c.value++; change.Time != c.value {
			t.Fatalf("the consumer of key %s gets the value %d in place of %d", c.key.name, change.Time, c.value)
		}
	}
	status, waits, err := r.Read()
	if err != nil && err != ErrUnreachable && !errors.Is(err, ErrMemory) {
		t.Fatal(err)
	}
	c.waiter = nil
	if err == nil {
		c.cursor = r.Cursor
	}
	if waits {
		c.waiter = r.Waiter(c.cursor, 0)
	}
	return status
}

// TestSiftSkipsNothingWanted: consumers that wait together, from different places, get each of their changes once and in order.
func TestSiftSkipsNothingWanted(t *testing.T) {
	t.Parallel()
	for seed := range uint64(100) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			w := newWorld(seed)
			var watchers []*watcher
			for _, k := range w.keys {
				watchers = append(watchers, &watcher{key: k, cursor: &Cursor{groups: []*progress{{stage: opened}}}})
			}
			for range 200 {
				w.step()
				var waiters []*Waiter
				for _, c := range watchers {
					if c.waiter == nil || c.waiter.Woken {
						c.read(t, w, false)
					} else if w.rnd.IntN(3) > 0 {
						waiters = append(waiters, c.waiter)
					}
				}
				Sift(w, waiters)
			}
			w.calm = true
			for _, c := range watchers {
				for reads := 0; c.read(t, w, true) != Current && reads < 10_000; {
					reads++
				}
				if c.value != c.key.value {
					t.Errorf("the consumer of key %s has the value %d of %d", c.key.name, c.value, c.key.value)
				}
			}
		})
	}
}

// exactFeeds is a calm world whose heads are always current, and whose frames come all at once.
type exactFeeds struct{ *world }

func (f exactFeeds) Head(group int, _ bool) (changefeed.Head, error) {
	return f.world.Head(group, true)
}

func (f exactFeeds) Frames(group int, offset uint64) ([]byte, error) {
	return f.groups[group].feed.Frames[offset:], nil
}

func TestSiftWakes(t *testing.T) {
	t.Parallel()
	other := changefeed.Record{Kind: changefeed.Write, Key: []byte("user:2"), Transaction: changefeed.Transaction{Serial: 7}}
	for name, c := range map[string]struct {
		record  changefeed.Record
		history changefeed.History // of the cursor
		usersAt uint64             // of the head
		woken   bool
	}{
		"another key":      {record: other},
		"another database": {record: changefeed.Record{Kind: changefeed.Write, DB: 1, Key: []byte("user:1")}},
		"its key":          {record: changefeed.Record{Kind: changefeed.Write, Key: []byte("user:1")}, woken: true},
		"a flush":          {record: changefeed.Record{Kind: changefeed.Flush}, woken: true},
		"new users":        {record: other, usersAt: 1, woken: true},
		"another history":  {record: other, history: 2, woken: true},
	} {
		w := newWorld(0)
		w.calm = true
		g := w.groups[0]
		g.feed.History = 1
		g.feed.Write(&c.record)
		g.endEntry()
		g.heads[1].UsersAt = c.usersAt
		cursor := &Cursor{groups: []*progress{{stage: opened, history: c.history}}}
		waiter := (&Reader{Filter: Filter{Pattern: []byte("user*1")}}).Waiter(cursor, 0)
		Sift(exactFeeds{w}, []*Waiter{waiter})
		if passed := cursor.groups[0].offset == g.feed.End(); waiter.Woken != c.woken || passed == c.woken {
			t.Errorf("%s: woken is %t, and the cursor has passed the record: %t", name, waiter.Woken, passed)
		}
		if !c.woken && cursor.joinsAfter != c.record.Transaction.Serial {
			t.Errorf("%s: the cursor would show the marks of transactions after %d", name, cursor.joinsAfter)
		}
	}
}

// TestSiftIsBounded: a consumer whose filter takes long, or that is far behind, reads for itself. Otherwise it would delay the others.
func TestSiftIsBounded(t *testing.T) {
	t.Parallel()
	longKey := bytes.Repeat([]byte("a"), 100)
	for name, c := range map[string]struct {
		pattern string
		record  changefeed.Record
		count   int
		woken   bool
	}{
		"a few keys":      {"*aaaaab", changefeed.Record{Key: longKey}, 5, false},
		"a costly filter": {"*aaaaab", changefeed.Record{Key: longKey}, 100, true},
		"a cheap filter":  {"b*", changefeed.Record{Key: longKey}, 100, false},
		"many records":    {"b*", changefeed.Record{Key: []byte("a")}, maxSiftWork + 1, true},
		"fewer bytes":     {"b*", changefeed.Record{Key: bytes.Repeat(longKey, 10)}, maxSiftBytes / 2000, false},
		"many bytes":      {"b*", changefeed.Record{Key: bytes.Repeat(longKey, 10)}, maxSiftBytes / 1000, true},
	} {
		w := newWorld(0)
		w.calm = true
		w.groups[0].feed.History = 1
		c.record.Kind = changefeed.Write
		for range c.count {
			w.groups[0].feed.Write(&c.record)
		}
		w.groups[0].endEntry()
		cursor := &Cursor{groups: []*progress{{stage: opened}}}
		waiter := (&Reader{Filter: Filter{Pattern: []byte(c.pattern)}}).Waiter(cursor, 0)
		Sift(exactFeeds{w}, []*Waiter{waiter})
		if waiter.Woken != c.woken {
			t.Errorf("%s: woken is %t, want %t", name, waiter.Woken, c.woken)
		}
	}
}
