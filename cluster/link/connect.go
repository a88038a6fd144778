package link

import "context"

// Connected reports whether a Call of a kind to a node would be sent without waiting for a dial.
func (l *Link) Connected(to string, kind byte) bool {
	c := l.connector(target{to, l.options.Priority(kind)})
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current != nil && !c.current.broken.Load()
}

// Connect waits for the connection that a Call of a kind to a node would use, and dials if there is none. It is for callers that decide
// at the last moment whether to make the call. The error has the outcome ErrNotSent.
func (l *Link) Connect(ctx context.Context, to string, kind byte) error {
	if _, err := l.connector(target{to, l.options.Priority(kind)}).conn(ctx); err != nil {
		_, addr, _ := splitTo(to)
		return &Error{addr, ErrNotSent, err}
	}
	return nil
}
