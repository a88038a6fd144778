package link

// Started is a call that Link.Start has begun. The zero value is a call that has ended.
type Started struct {
	conn *clientConn
	call *pendingCall
}

// Start begins a Call for which no goroutine waits. It neither blocks nor dials. If there is no connection (see Connect), or an argument
// is invalid, it sends nothing and returns false. Otherwise the caller must call End, and may reuse body after that.
//
// The callback done gets the results that Call would return, at most once. It runs under a lock of the connection, so it must neither block
// nor call the Link.
func (l *Link) Start(to string, kind byte, group int, body []byte, done func(answer []byte, err error)) (Started, bool) {
	conn := l.connector(target{to, l.options.Priority(kind)}).working()
	if conn == nil || l.checkRequest(group, body) != nil {
		return Started{}, false
	}
	call := l.calls.Get().(*pendingCall)
	call.request = frame{kind: kind, group: uint16(group), body: body}
	call.onDone = done
	if conn.enqueue(call) != nil {
		l.recycle(call)
		return Started{}, false
	}
	return Started{conn, call}, true
}

// End abandons a call, unless it already has its result. When End returns, the call's done callback has returned or will never be called.
func (s *Started) End() {
	if s.call != nil && s.conn.abandon(s.call) == nil {
		s.conn.link.recycle(s.call)
	}
	*s = Started{}
}
