package main

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

const (
	probeKey     = "probe" // a consumer records when each change of this key arrives
	replyTimeout = 30 * time.Second
)

// received is what a consumer has received.
type received struct {
	changes int
	last    time.Time   // when the last change arrived
	probes  []time.Time // when each change of probeKey arrived
}

// A consumer reads the change feed. It parses every change but allocates nothing for it, so that the CPU time is left to the servers.
type consumer struct {
	received
	conn   net.Conn
	in     *bufio.Reader
	cursor string
	err    error // the first error; nothing is read after it
}

// consumeDuring reads the feed at addr, from before work starts until all the changes that work made have arrived.
func consumeDuring(addr string, work func() error) (received, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return received{}, err
	}
	defer func() { _ = conn.Close() }()
	c := &consumer{conn: conn, in: bufio.NewReaderSize(conn, 256<<10), cursor: "NOW"}
	c.catchUp()
	if c.err != nil {
		return received{}, c.err
	}
	c.received = received{}
	var done atomic.Bool
	result := make(chan error)
	go func() {
		err := work()
		done.Store(true)
		result <- err
	}()
	for c.err == nil && !done.Load() {
		c.fetch("BLOCK", "100")
	}
	c.catchUp()
	return c.received, errors.Join(c.err, <-result)
}

// catchUp reads the changes of all writes that were acknowledged.
func (c *consumer) catchUp() {
	for current := false; c.err == nil && !current; {
		current = c.fetch()
	}
}

// fetch asks for the next changes and counts them. It reports whether the consumer has caught up with the feed. A change counts as arrived
// when the whole reply that contains it has been read.
func (c *consumer) fetch(options ...string) (current bool) {
	_ = c.conn.SetDeadline(time.Now().Add(replyTimeout)) // ignore the error: if this fails, so does Write
	_, c.err = c.conn.Write(load.AppendRequest(nil, "RAFT", append([]string{"CHANGES", c.cursor}, options...)...))
	c.length('*')
	c.cursor = string(c.bulk())
	count := c.length('*')
	probes := 0
	for range count {
		if c.change() {
			probes++
		}
	}
	current = string(c.line('+')) == "current"
	if count > 0 {
		c.changes += count
		c.last = time.Now()
	}
	for range probes {
		c.probes = append(c.probes, c.last)
	}
	return current
}

// change reads one change, and reports whether its key is probeKey.
func (c *consumer) change() (isProbe bool) {
	c.length('*')
	c.bulk()    // id
	c.line(':') // time
	c.line(':') // database
	isProbe = string(c.bulk()) == probeKey
	c.line('+') // kind
	for range c.length('*') {
		for range c.length('*') {
			c.bulk()
		}
	}
	return isProbe
}

// line reads a line of the given type, and returns its text, which is valid until the next read.
func (c *consumer) line(kind byte) (text []byte) {
	if c.err != nil {
		return nil
	}
	text, c.err = c.in.ReadSlice('\n')
	if c.err != nil {
		return nil
	}
	if len(text) < 3 || text[0] != kind {
		c.err = fmt.Errorf("RAFT CHANGES has answered %q", text)
		return nil
	}
	return text[1 : len(text)-2]
}

// length reads the length of an array or a bulk string.
func (c *consumer) length(kind byte) (n int) {
	text := c.line(kind)
	for _, digit := range text {
		if digit < '0' || digit > '9' {
			c.err = fmt.Errorf("RAFT CHANGES has answered with the length %q", text)
			return 0
		}
		n = n*10 + int(digit-'0')
	}
	return n
}

// bulk reads a bulk string that fits into the buffer. It is valid until the next read.
func (c *consumer) bulk() (text []byte) {
	n := c.length('$')
	if c.err != nil {
		return nil
	}
	text, c.err = c.in.Peek(n + 2)
	if c.err != nil {
		return nil
	}
	_, c.err = c.in.Discard(n + 2)
	return text[:n]
}
