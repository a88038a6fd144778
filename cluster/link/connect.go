package link

import "context"

// Connected reports whether a Call with the given destination and kind would be sent without waiting for a dial.
func (l *Link) Connected(to string, kind byte) bool {
	return l.connector(target{to, l.options.Priority(kind)}).working() != nil
}

// working returns the connection, or nil if there is none or it is broken.
func (c *connector) working() *clientConn {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || c.current.broken.Load() {
		return nil
	}
	return c.current
}

// Connect waits for the connection that a Call with the given destination and kind would use, and dials if there is none. It is for callers
// that decide at the last moment whether to make the call. The error has the outcome ErrNotSent.
func (l *Link) Connect(ctx context.Context, to string, kind byte) error {
	if _, err := l.connector(target{to, l.options.Priority(kind)}).conn(ctx); err != nil {
		_, addr, _ := splitTo(to)
		return &Error{addr, ErrNotSent, err}
	}
	return nil
}
