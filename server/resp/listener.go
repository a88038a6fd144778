package resp

import (
	"net"
	"sync"
	"time"
)

const (
	minBackoff = 5 * time.Millisecond // after a failed Accept
	maxBackoff = time.Second
)

// Listener accepts client connections.
type Listener struct {
	net.Listener
	options *Options
	backoff time.Duration
	once    sync.Once
	closed  chan struct{}
}

// NewListener returns a Listener that accepts connections from ln and gives them the options o.
func NewListener(ln net.Listener, o Options) *Listener {
	return &Listener{Listener: ln, options: &o, closed: make(chan struct{})}
}

// AcceptConn waits for the next connection. After an error it may be called again immediately: it backs off with each consecutive error, up
// to a second, because errors such as a lack of file descriptors persist. The error of a closed Listener is net.ErrClosed.
func (l *Listener) AcceptConn() (*Conn, error) {
	conn, err := l.Accept()
	if err == nil {
		l.backoff = 0
		return NewConn(conn, l.options), nil
	}
	select {
	case <-l.closed:
		return nil, net.ErrClosed
	case <-time.After(l.backoff):
	}
	l.backoff = min(max(2*l.backoff, minBackoff), maxBackoff)
	return nil, err
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}
