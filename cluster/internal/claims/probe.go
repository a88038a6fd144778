package claims

import (
	"context"
	"errors"

	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/seeded"
	"github.com/redraftdb/redraft/cluster/link"
)

// peerAt returns the process that listens at a cluster address. After an error the Peer is zero.
func peerAt(ctx context.Context, l *link.Link, addr string) (link.Peer, error) {
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	return l.PeerAt(ctx, addr)
}

// HasOriginalAt reports whether another process with this node's ID answers at a cluster address. That process is taken to be the original,
// and this node a copy of its data directory.
func HasOriginalAt(ctx context.Context, l *link.Link, addr string) bool {
	_, err := peerAt(ctx, l, addr)
	return isOriginal(err)
}

// isOriginal reports whether an error of peerAt means that another process with this node's ID has answered.
func isOriginal(err error) bool {
	// seeded.CopiedMember is a deliberate bug that tests must detect: it turns this check off.
	return errors.Is(err, link.ErrSameID) && !errors.Is(err, link.ErrSelf) && seeded.Bug != seeded.CopiedMember
}
