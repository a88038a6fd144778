package httpport

import (
	"net"
	"net/http"
	"slices"
	"sync"
)

// connectionLimit limits the number of connections. To make room for a new one, it closes the connection whose state has been unchanged the
// longest. If new connections had to wait instead, idle connections could lock out health probes, and a supervisor would kill the node.
type connectionLimit struct {
	limit int

	mu   sync.Mutex
	open []net.Conn // in the order of their last change of state
}

// track is the hook http.Server.ConnState.
func (l *connectionLimit) track(conn net.Conn, state http.ConnState) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.open, conn); i >= 0 {
		l.open = slices.Delete(l.open, i, i+1)
	} else if state != http.StateNew {
		return // conn was already closed to make room
	}
	if state == http.StateClosed || state == http.StateHijacked {
		return
	}
	l.open = append(l.open, conn)
	if len(l.open) > l.limit {
		closeNow(l.open[0])
		l.open = slices.Delete(l.open, 0, 1)
	}
}
