package link

import (
	"slices"
	"time"
)

// A Connection describes a connection for calls.
type Connection struct {
	Node     string // id of the peer
	Outgoing bool   // this Link dialed the connection
	Created  time.Time
	Queued   int // bytes of the requests or answers that wait for the writer
}

// describer is a clientConn or a serverConn.
type describer interface{ describe() Connection }

// Connections returns the open connections for calls, oldest first. Raft's streams are not among them.
func (l *Link) Connections() (list []Connection) {
	var conns []describer
	l.mu.Lock()
	for c := range l.closers {
		if conn, ok := c.(describer); ok {
			conns = append(conns, conn)
		}
	}
	l.mu.Unlock()
	for _, conn := range conns {
		list = append(list, conn.describe())
	}
	slices.SortFunc(list, func(a, b Connection) int { return a.Created.Compare(b.Created) })
	return list
}

func (c *clientConn) describe() Connection {
	d := Connection{Node: c.peer, Outgoing: true, Created: c.created}
	c.mu.Lock()
	defer c.mu.Unlock()
	for call := c.queue.head; call != nil; call = call.next {
		d.Queued += call.request.size()
	}
	return d
}

func (s *serverConn) describe() Connection {
	d := Connection{Node: s.from, Created: s.created}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.answers {
		d.Queued += s.answers[i].size()
	}
	return d
}
