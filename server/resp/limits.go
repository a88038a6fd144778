package resp

import (
	"bytes"
	"errors"
	"fmt"
	"syscall"

	"github.com/redraftdb/redraft/server/internal/bigbuf"
)

// This file handles clients that send a very large amount of data before they read any replies. The Conn buffers their input up to the
// limits, and discards the excess, so that the client can finish sending and then read the error.

// ReadPipeline is like ReadAhead, but for use while a write is blocked on a client that is not reading, probably because it sends its whole
// pipeline first. Each call reads up to 64 MiB more, and reports whether Limits.MaxQuery is reached. The blocked write does not time out
// while the client keeps sending. ReadPipeline does nothing for a client that has not authenticated.
func (c *Conn) ReadPipeline() (full bool) {
	if !c.authenticated.Load() {
		return false
	}
	before := c.received.Load()
	limit := c.options.Limits.Load().MaxQuery
	c.readUpTo(min(limit, int64(c.pendingBytes())+maxReadAhead))
	if c.received.Load()/writeChunk > before/writeChunk && !c.overflowed {
		c.restartTimeout()
	}
	return int64(c.pendingBytes()) >= limit
}

// DropPipeline gives up on a client that is waiting for room in a full query buffer. The commands that Commands has not returned are
// dropped, as is all further input. The client gets the replies to the earlier commands, and then an error. Like ReadAhead, it may be
// called while commands are in use.
func (c *Conn) DropPipeline() {
	c.overflow("commands that were sent without reading replies")
	c.Discard()
}

// refuseInput is called instead of reading once the input has exceeded Limits.MaxQuery. While commands are still in use it returns nil,
// because the error must not be sent until they have been answered.
func (c *Conn) refuseInput() error {
	if c.lent {
		return nil
	}
	if !c.overflowed {
		c.overflow("an incomplete command")
	}
	return c.refuse()
}

// overflow ends the input because of Limits.MaxQuery. contents describes what is in the query buffer, for the error text.
func (c *Conn) overflow(contents string) {
	c.dropInput("the query buffer limit was reached",
		fmt.Sprintf("%d bytes of %s, and client-query-buffer-limit is %d", c.pendingBytes(), contents, c.options.Limits.Load().MaxQuery))
}

// takeMemory accounts for n bytes that have just been read, and ends the input if the server is running out of memory.
func (c *Conn) takeMemory(n int) {
	const prepaid, short = 1 << 10, 64 << 10 // bytes; the server has asked for the first when it accepted the connection
	take := c.options.TakeMemory
	if c.pendingBytes() <= short {
		if len(c.buf) <= max(c.touched, prepaid) {
			return
		}
		take = c.options.TakeShort
	}
	c.touched = max(c.touched, len(c.buf))
	if take == nil || take(int64(n)) {
		return
	}
	c.starved = true
	c.dropInput("the request needs more memory than this node has free", fmt.Sprintf("%d bytes were not executed", c.pendingBytes()))
}

// dropInput drops the commands that Commands has not returned, and all further input. problem and excess make up the client's error.
func (c *Conn) dropInput(problem, excess string) {
	f := &c.framer
	f.fail(problem)
	f.excess = excess
	kept := f.start + min(c.pendingBytes(), maxErrorQuery)
	bigbuf.Free(c.buf[kept:])
	c.buf = bytes.Clone(c.buf[f.start:kept]) // the connection may stay open for a while; see ExceededLimit
	c.joined = nil
	c.size = minBuffer
	f.shift()
	f.line = 0
	c.overflowed = true
	c.noteBuffer()
}

// ExceededLimit reports whether the client was sent an error that names a limit. The client is then probably still sending. If the
// connection is closed with unread input, TCP resets it, and the client cannot read the error. See Discard.
func (c *Conn) ExceededLimit() bool { return c.namesLimit() && c.closeErr.Load() != nil }

func (c *Conn) namesLimit() bool {
	return c.framer.excess != "" && c.options.NameLimits && c.authenticated.Load()
}

// Discard reads and drops what has arrived, up to 64 MiB. It reports whether the client has disconnected. Like ReadAhead, it may be called
// while commands are in use.
func (c *Conn) Discard() (gone bool) {
	scratch := make([]byte, 32<<10)
	for total := 0; total < maxReadAhead; {
		n, err := c.read(scratch)
		total += n
		if n == 0 {
			return err != nil && !errors.Is(err, syscall.EAGAIN)
		}
	}
	return false
}
