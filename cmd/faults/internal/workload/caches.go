package workload

import (
	"errors"
	"fmt"
	"sort"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Caches keeps changing a key that other clients cache, with CLIENT TRACKING. After a change, each of them must get an invalidation or be
// disconnected, even if its node is cut off. In a sharded run, the key's slot keeps moving between groups.
type Caches struct {
	written       updateLog
	violations    [3]error // by client
	invalidations atomic.Int64
}

// StaleLimit is how long a cached value may be stale: request-timeout, and the time that a node needs to notice that it has passed.
const StaleLimit = 20 * time.Second

func cachedKey() string { return "cached{" + testbed.BusyTag(0) + "}" }

// Prepare implements Workload. Nodes of earlier releases leave caches stale.
func (*Caches) Prepare(l *Load) error { return l.needsLevel(defaultsLevel) }

// Start implements Workload.
func (w *Caches) Start(l *Load) {
	writer := l.newClient("writer of a cached key")
	l.spawn(func() {
		writer.makeUpdates(&w.written, 20*time.Millisecond, func(token string) []string { return []string{"SET", cachedKey(), token} })
	})
	for i := range w.violations {
		c := l.newClient("cache")
		l.spawn(func() {
			for c.runs() && w.violations[i] == nil {
				w.violations[i] = w.cache(c)
				c.rest(50 * time.Millisecond)
			}
			c.ended.Store(true)
		})
	}
}

// cache reads the key at a random node, and again after each invalidation, for some seconds.
func (w *Caches) cache(c *worker) error {
	reader, listener := c.track()
	if reader == nil {
		return nil
	}
	defer reader.Close()
	defer c.keepPinging(listener)()
	until := c.load.now() + time.Duration(500+c.rnd.IntN(15000))*time.Millisecond
	for c.runs() && c.load.now() < until {
		reader.SetDeadline(time.Now().Add(longTimeout))
		if _, err := reader.Do("GET", cachedKey()); err != nil {
			return nil
		}
		c.succeeded()
		invalidated, err := w.awaitInvalidation(c, reader, listener)
		if !invalidated {
			return err
		}
		w.invalidations.Add(1)
	}
	return nil
}

// track returns a connection that tracks keys, and the connection that gets its invalidations. Both are nil if that fails.
func (c *worker) track() (reader, listener *levelConn) {
	n := c.anyNode()
	reader, listener = c.connect(n), c.connect(n)
	if reader != nil && listener != nil {
		id, idErr := listener.Do("CLIENT", "ID")
		prepare := []string{"HELLO", "3"}
		if c.rnd.IntN(3) == 0 { // a node that is cut off disconnects such a listener, whether or not it invalidates anything
			prepare = []string{"SUBSCRIBE", "__redis__:invalidate"}
		}
		_, prepareErr := listener.Do(prepare...)
		words := []string{"CLIENT", "TRACKING", "ON", "REDIRECT", fmt.Sprint(id)}
		if c.rnd.IntN(3) == 0 {
			words = append(words, "BCAST", "PREFIX", cachedKey())
		}
		_, trackErr := reader.Do(words...)
		if errors.Join(idErr, prepareErr, trackErr) == nil {
			return reader, listener
		}
	}
	c.close(&reader)
	c.close(&listener)
	return nil, nil
}

// awaitInvalidation waits until the key that reader has just read is invalidated. It gives up if one of the connections ends, or if the
// load has stopped and the key has not changed.
func (w *Caches) awaitInvalidation(c *worker, reader, listener *levelConn) (invalidated bool, err error) {
	readAt := c.load.now()
	for {
		_, pinged, ok := listen(listener)
		if !ok || pinged == 0 {
			return ok, nil
		}
		overwrite, isStale := firstAfter(w.written.all(), readAt)
		switch {
		case !isStale && !c.runs():
			return false, nil
		case !isStale || pinged-overwrite.returned <= StaleLimit:
			continue
		}
		reader.SetDeadline(time.Now().Add(longTimeout))
		if _, err := reader.Do("PING"); err != nil {
			return false, nil
		}
		return false, fmt.Errorf("a client of node %s has got no invalidation for the key that it read at %v, and that was changed at %v",
			reader.node, readAt, overwrite.returned)
	}
}

// firstAfter returns the first update that was called after a time. The updates must be those of one client.
func firstAfter(updates []update, t time.Duration) (first update, found bool) {
	i := sort.Search(len(updates), func(i int) bool { return updates[i].called > t })
	if i == len(updates) {
		return update{}, false
	}
	return updates[i], true
}

// Check implements Workload.
func (w *Caches) Check(*Load) error { return errors.Join(w.violations[:]...) }

// String implements Workload.
func (w *Caches) String() string { return fmt.Sprintf("%d invalidations", w.invalidations.Load()) }
