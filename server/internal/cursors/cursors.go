// Package cursors keeps the rows of FT.AGGREGATE WITHCURSOR until clients have read them.
//
// The query runs once, so all pages show one state. A cursor belongs to a node and a user, and not to a connection: clients read it through
// any connection of their pool.
package cursors

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/output"
)

// The limits on the cursors of one node.
const (
	maxCursors  = 10_000
	maxBytes    = 256 << 20
	longestIdle = 24 * time.Hour
)

// A Store holds the cursors of a node. The zero value is empty. Any goroutine may use it.
type Store struct {
	mu       sync.Mutex
	byID     map[int64]*cursor
	bytes    int
	perIndex map[string]int // the number of cursors, by Options.Index
}

// An Owner may use a cursor.
type Owner struct {
	User       string
	Generation uint64 // distinguishes the user from a later user with the same name
}

// Options describe a new cursor.
type Options struct {
	Index      string // the name with which the query named its index
	IndexLimit int    // the number of cursors that may have this Index
	Count      int    // rows per page
	IdleMS     int64  // the cursor expires if nobody reads it for this long
}

type cursor struct {
	result
	index     string
	owner     Owner
	permitted func() bool
	protocol  int
	count     int // rows per page
	bytes     int
	idle      time.Duration
	expiry    *time.Timer
}

// Open answers with the first page of a reply to FT.AGGREGATE, and opens a cursor if that page is full. As in Redis, a cursor ends with the
// first page that is not full, which may be empty. Each Read calls permitted, which reports whether the owner may still see the rows.
func (s *Store) Open(owner Owner, permitted func() bool, reply []byte, o Options, out *output.Buffer) {
	c := &cursor{result: parseResult(reply), index: o.Index, owner: owner, permitted: permitted, protocol: out.Protocol(), count: o.Count,
		bytes: cap(reply), idle: time.Duration(min(o.IdleMS, longestIdle.Milliseconds())) * time.Millisecond}
	first := c.cut(c.count)
	if first.left < c.count {
		first.write(out, 0)
		return
	}
	id, problem := s.add(c, o.IndexLimit)
	if problem != "" {
		out.Error(problem)
		return
	}
	first.write(out, id)
}

// add returns the id of a new cursor, or an error text if there is no room. IDs are random, so that cursors on different nodes do not
// share an ID.
func (s *Store) add(c *cursor, indexLimit int) (id int64, problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.byID) >= maxCursors || s.bytes+c.bytes > maxBytes {
		return 0, errs.CursorsFull
	}
	if s.perIndex[c.index] >= indexLimit {
		return 0, errs.CursorsOfIndex(indexLimit)
	}
	if s.byID == nil {
		s.byID = map[int64]*cursor{}
		s.perIndex = map[string]int{}
	}
	for id == 0 || s.byID[id] != nil {
		id = rand.Int64N(1 << 53) // JavaScript clients cannot represent larger integers exactly
	}
	s.byID[id] = c
	s.bytes += c.bytes
	s.perIndex[c.index]++
	c.expiry = time.AfterFunc(c.idle, func() { s.Delete(c.owner, id) })
	return id, ""
}

// Read answers with the next rows of a cursor. If count is not 0, it is the size of this page and the following ones.
func (s *Store) Read(owner Owner, id int64, count int, out *output.Buffer) {
	page, next, problem := s.next(owner, id, count, out.Protocol())
	if problem != "" {
		out.Error(problem)
		return
	}
	page.write(out, next)
}

func (s *Store) next(owner Owner, id int64, count, protocol int) (page result, next int64, problem string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.byID[id]
	switch {
	case c == nil || c.owner != owner:
		return page, 0, errs.CursorNotFound(id)
	case !c.permitted():
		s.remove(id)
		return page, 0, errs.CursorRights
	case c.protocol != protocol:
		return page, 0, errs.CursorProtocol
	case count > 0:
		c.count = count
	}
	page = c.cut(c.count)
	if page.left == 0 {
		page = page.withoutTotal()
	}
	if page.left < c.count {
		s.remove(id)
		return page, 0, ""
	}
	c.expiry.Reset(c.idle)
	return page, id, ""
}

// Delete removes a cursor, and reports whether it existed.
func (s *Store) Delete(owner Owner, id int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.byID[id] != nil && s.byID[id].owner == owner
	if found {
		s.remove(id)
	}
	return found
}

// Close removes all cursors.
func (s *Store) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.byID {
		s.remove(id)
	}
}

func (s *Store) remove(id int64) {
	c := s.byID[id]
	c.expiry.Stop()
	s.bytes -= c.bytes
	s.perIndex[c.index]--
	if s.perIndex[c.index] == 0 {
		delete(s.perIndex, c.index)
	}
	delete(s.byID, id)
}
