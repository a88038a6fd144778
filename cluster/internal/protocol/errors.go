package protocol

import (
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/cluster/link"
)

// NotLeaderError rejects an operation that only the leader can perform. Nothing was done and nothing will be done.
type NotLeaderError struct {
	ID, Addr string // the leader's node id and cluster address; empty if no leader is known
}

// Error names the leader.
func (e *NotLeaderError) Error() string {
	if e.ID == "" {
		return "this node is not the leader, and no leader is known"
	}
	return fmt.Sprintf("this node is not the leader; the leader has the cluster address %s", e.Addr)
}

// NotLeader returns the leader's cluster address, empty if no leader is known.
func (e *NotLeaderError) NotLeader() (addr string) { return e.Addr }

// LeaderID returns the leader's node id, empty if no leader is known.
func (e *NotLeaderError) LeaderID() string { return e.ID }

// noGroup rejects an operation because the group is not open on this node. It is a NotLeaderError that names no leader.
type noGroup struct{ NotLeaderError }

// Error says that the group is not here.
func (e *noGroup) Error() string { return "no such group on this node" }

// Unwrap returns the NotLeaderError.
func (e *noGroup) Unwrap() error { return &e.NotLeaderError }

// ErrNoGroup means that the group is not open on this node. IsNotLeader is true for it.
var ErrNoGroup error = &noGroup{}

// ErrFenced means that the two nodes of a call do not recognize each other; see package fence.
var ErrFenced = fmt.Errorf("%w: one of the two nodes has an address that is not confirmed", link.ErrRemote)

// ErrMemberUnknown means that a request names a node that is not a member.
var ErrMemberUnknown = errors.New("no node with this id in the cluster")

// IsNotLeader reports whether err means that nothing was done because the node does not lead.
func IsNotLeader(err error) bool {
	var notLeader *NotLeaderError
	return errors.As(err, &notLeader)
}
