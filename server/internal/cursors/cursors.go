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
	maxCursors = 10_000
	maxBytes   = 256 << 20
	maxIdle    = 5 * time.Minute
)

// A Store holds the cursors of a node. The zero value is empty. Any goroutine may use it.
type Store struct {
	mu    sync.Mutex
	byID  map[int64]*cursor
	bytes int
}

// An Owner may use a cursor.
type Owner struct {
	User       string
	Generation uint64 // distinguishes the user from a later user with the same name
}

type cursor struct {
	result
	owner     Owner
	permitted func() bool
	protocol  int
	count     int // rows per page
	bytes     int
	idle      time.Duration
	expiry    *time.Timer
}

// Open answers with the first count rows of a reply to FT.AGGREGATE, and opens a cursor if the reply has more rows. The cursor expires if
// nobody reads it for idleMS. Each Read calls permitted, which reports whether the owner may still see the rows.
func (s *Store) Open(owner Owner, permitted func() bool, reply []byte, count int, idleMS int64, out *output.Buffer) {
	c := &cursor{result: parseResult(reply), owner: owner, permitted: permitted, protocol: out.Protocol(), count: count, bytes: cap(reply),
		idle: time.Duration(min(idleMS, maxIdle.Milliseconds())) * time.Millisecond}
	first := c.cut(count)
	id := int64(0)
	if c.left > 0 {
		id = s.add(c)
		if id == 0 {
			out.Error(errs.CursorsFull)
			return
		}
	}
	first.write(out, id)
}

// add returns the id of a new cursor, or 0 if there is no room. IDs are random, so that cursors on different nodes do not share an ID.
func (s *Store) add(c *cursor) (id int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.byID) >= maxCursors || s.bytes+c.bytes > maxBytes {
		return 0
	}
	if s.byID == nil {
		s.byID = map[int64]*cursor{}
	}
	for id == 0 || s.byID[id] != nil {
		id = rand.Int64N(1 << 53) // JavaScript clients cannot represent larger integers exactly
	}
	s.byID[id] = c
	s.bytes += c.bytes
	c.expiry = time.AfterFunc(c.idle, func() { s.Delete(c.owner, id) })
	return id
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
	if c.left == 0 {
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
	s.byID[id].expiry.Stop()
	s.bytes -= s.byID[id].bytes
	delete(s.byID, id)
}
