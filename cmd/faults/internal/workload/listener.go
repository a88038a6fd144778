package workload

import (
	"strconv"
	"sync"
	"time"
)

// This file has what the clients that only listen have in common. They may wait for a long time, but a node that answers their PINGs must
// not leave them without news for ever.

// defaultsLevel is the feature level from which nodes fetch the messages of groups of which they have no copy.
const defaultsLevel = 13

const (
	pingEvery   = 500 * time.Millisecond
	pongTimeout = 40 * time.Second // longer than any stall
)

// An update is a write that listeners must hear of. Times count from the start of the clients.
type update struct {
	token            string
	called, returned time.Duration
}

// updateLog holds the updates that were acknowledged, in the order in which they were. Any goroutine may use it.
type updateLog struct {
	mu   sync.Mutex
	list []update
}

func (l *updateLog) add(u update) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.list = append(l.list, u)
}

// all returns the updates so far. The caller must not change the slice.
func (l *updateLog) all() []update {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.list
}

// makeUpdates sends the commands that words returns for unique tokens, until the load stops, and records those that are acknowledged.
func (c *worker) makeUpdates(log *updateLog, pause time.Duration, words func(token string) []string) {
	for ; c.runs(); c.seq++ {
		c.rest(pause)
		if c.conn == nil {
			c.conn = c.connect(c.anyNode())
			continue
		}
		c.conn.SetDeadline(time.Now().Add(c.nextTimeout()))
		called := c.load.now()
		_, err := c.conn.Do(words(c.token())...)
		if err == nil {
			c.succeeded()
			log.add(update{c.token(), called, c.load.now()})
		}
		if err != nil || c.rnd.IntN(50) == 0 {
			c.close(&c.conn)
		}
	}
	c.close(&c.conn)
}

// keepPinging sends a PING with the current time on a listening connection at intervals. It returns a function that closes the
// connection, and waits for the goroutine.
func (c *worker) keepPinging(conn *levelConn) (stop func()) {
	done := make(chan struct{})
	var pinger sync.WaitGroup
	pinger.Go(func() {
		for conn.Send([]string{"PING", strconv.FormatInt(int64(c.load.now()), 10)}) == nil {
			select {
			case <-time.After(pingEvery):
			case <-done:
				return
			}
		}
	})
	return func() {
		close(done)
		conn.Close()
		pinger.Wait()
	}
}

// listen returns the next message of a connection that is subscribed, or uses RESP3. For the answer to keepPinging, it returns the time at
// which the PING was sent instead. ok is false if the connection or the subscription has ended.
func listen(conn *levelConn) (message any, pinged time.Duration, ok bool) {
	conn.SetDeadline(time.Now().Add(pongTimeout))
	push, err := conn.Receive()
	parts, _ := push.([]any)
	if text, isRESP3Pong := push.(string); isRESP3Pong {
		parts = []any{"pong", text}
	}
	if err != nil || len(parts) < 2 {
		return nil, 0, false
	}
	last := parts[len(parts)-1]
	switch parts[0] {
	case "pong":
		text, _ := last.(string)
		ns, err := strconv.ParseInt(text, 10, 64)
		return nil, max(time.Duration(ns), 1), err == nil
	case "message", "pmessage", "smessage", "invalidate":
		return last, 0, true
	}
	return nil, 0, false
}
