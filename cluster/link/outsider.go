package link

import "context"

// anyCluster takes the place of a node ID in To, and makes the dialer leave out its cluster ID. No node has this ID.
const anyCluster = "\x00"

// CallAsOutsider is like Call for group 0, but the node at addr may belong to any cluster: this node introduces itself without a cluster
// ID, as a node that wants to join does. Both nodes still prove that they know the secret. The call has a connection of its own.
func (l *Link) CallAsOutsider(ctx context.Context, addr string, kind byte, body []byte) ([]byte, error) {
	if err := l.checkRequest(0, body); err != nil {
		return nil, &Error{addr, ErrNotSent, err}
	}
	to := To(anyCluster, addr)
	raw, remote, err := l.dial(ctx, to, purposeCalls, 0)
	if err != nil {
		return nil, &Error{addr, ErrNotSent, err}
	}
	conn, err := l.newClientConn(target{to: to, priority: true}, remote.ID, raw)
	if err != nil {
		return nil, &Error{addr, ErrNotSent, err}
	}
	defer func() { _ = conn.Close() }()
	call := l.calls.Get().(*pendingCall)
	call.request = frame{kind: kind, body: body}
	if err := conn.enqueue(call); err != nil {
		l.recycle(call)
		return nil, &Error{addr, ErrNotSent, err}
	}
	return conn.await(ctx, call)
}
