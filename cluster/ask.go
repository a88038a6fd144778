package cluster

import (
	"context"
	"errors"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
)

var errNoMember = errors.New("the node is not a member of the group")

// Ask sends a request to the member with the given ID, and returns the result of that member's Options.HandleAsk. It returns an error if
// the member does not answer, rejects the request, or runs an earlier version that does not support such requests.
func (n *Node) Ask(ctx context.Context, number int, id string, request []byte) ([]byte, error) {
	return n.ask(ctx, number, id, protocol.CallAsk, request)
}

// AskSlow is like Ask in group 0, for a request whose answer may be large or take long. It does not use the priority connection, so it does
// not delay urgent calls.
func (n *Node) AskSlow(ctx context.Context, id string, request []byte) ([]byte, error) {
	return n.ask(ctx, 0, id, protocol.CallAskSlow, request)
}

func (n *Node) ask(ctx context.Context, number int, id string, kind byte, request []byte) ([]byte, error) {
	g, err := n.group(number)
	if err != nil {
		return nil, err
	}
	member, ok := g.members.Find(id)
	if !ok {
		return nil, errNoMember
	}
	return g.call(ctx, g.members.Locate(member), kind, request)
}

// handleAsk answers a request that another node has sent with Ask. The request proves that the sender is up, so this node may dial it again
// without a backoff.
func (g *group) handleAsk(ctx context.Context, from string, request []byte) ([]byte, error) {
	member, ok := g.members.Find(from)
	if !ok || g.options.HandleAsk == nil {
		return nil, errNoMember
	}
	g.node.link.DialAgain(g.members.Locate(member))
	return g.options.HandleAsk(ctx, from, request)
}
