package cluster

import (
	"context"
	"net"
)

// DialSession opens a byte stream to Options.HandleSession of the member of group 0 with the given ID. Both nodes are authenticated, and
// the stream uses TLS if the cluster port does. ctx limits only the dial. The caller closes the stream. After an error, the other node's
// handler has received either no stream or an empty one.
func (n *Node) DialSession(ctx context.Context, id string) (net.Conn, error) {
	g, err := n.group(0)
	if err != nil {
		return nil, err
	}
	member, ok := g.members.Find(id)
	if !ok {
		return nil, errNoMember
	}
	return n.link.DialSession(ctx, g.members.Locate(member))
}

// admitsSession reports whether a node may open a stream with DialSession: only members of group 0 may.
func (n *Node) admitsSession(from string) bool {
	if n.options.Stopping() { // the port might close before the stream gets an answer
		return false
	}
	g, err := n.group(0)
	if err != nil {
		return false
	}
	_, ok := g.members.Find(from)
	return ok
}
