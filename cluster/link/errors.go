package link

import (
	"errors"
	"fmt"
)

// The outcomes of a call that has failed. Use errors.Is to tell them apart.
var (
	// ErrNotSent means that the peer has not received the request and never will.
	ErrNotSent = errors.New("not sent")
	// ErrUnknown means that the request was sent, and that the peer may or may not have acted on it.
	ErrUnknown = errors.New("outcome unknown")
	// ErrRemote means that the peer's handler returned an error. The Error has its text.
	ErrRemote = errors.New("refused by the peer")
)

// Error is the error of a call or of dialing a stream. errors.Is matches both its outcome and its cause, such as an error of this package
// or of the context.
type Error struct {
	Addr    string // of the peer
	outcome error  // ErrNotSent, ErrUnknown or ErrRemote
	cause   error
}

func (e *Error) Error() string {
	if e.outcome == ErrRemote {
		return e.cause.Error()
	}
	_, addr, _ := splitTo(e.Addr) // leave out the node id, which operators would not recognize
	return fmt.Sprintf("cluster node %s: %v: %v", addr, e.outcome, e.cause)
}

func (e *Error) Unwrap() []error { return []error{e.outcome, e.cause} }

// Unknown reports whether the outcome is ErrUnknown. Errors of other packages have this method as well.
func (e *Error) Unknown() bool { return e.outcome == ErrUnknown }

// Reasons for one end of a connection to refuse the other.
var (
	// ErrSecret means that the peer has a different cluster secret.
	ErrSecret = errors.New("wrong cluster secret: " +
		"this node and the peer need the same cluster-secret")
	// ErrCluster means that the peer belongs to another cluster.
	ErrCluster = errors.New("the peer belongs to another cluster: " +
		"this node's directory holds the data of one cluster, the address given is of another")
	// ErrVersion means that the peer uses a different version of the protocol.
	ErrVersion = errors.New("the peer speaks another version of the cluster protocol: " +
		"the node with the older release needs an upgrade")
	// ErrSameID means that the peer has this node's id: it is this node, or another with the same id.
	ErrSameID = errors.New("the address leads back to this node, " +
		"or to a copy of it with the same node id: every node needs an address and an id of its own")
	// ErrSelf is the ErrSameID for a connection that has reached this very process.
	ErrSelf = fmt.Errorf("%w; it is this process", ErrSameID)
	// ErrWrongNode means that the node that answers is not the one that the dialer expected.
	ErrWrongNode = errors.New("another node answers at this address")
	// ErrGroup means that the peer does not serve the group of a stream, which is normal while the peer is joining or starting. It is also
	// the error if the peer does not admit this node to the group or to a session.
	ErrGroup = errors.New("the peer does not serve this group (yet)")

	errTooManyHandshakes = errors.New("too many connections to this node have not authenticated yet")
	errNoTLS             = errors.New("the peer does not speak TLS: all nodes of a cluster have tls-cluster, or none")
	errTLS               = errors.New("TLS handshake: each node needs a certificate from an authority that the others trust")
	errProtocol          = errors.New("the peer does not speak the cluster protocol")
)

// Other causes of failed calls and dials.
var (
	errClosed      = errors.New("this node's cluster link is closed")
	errLost        = errors.New("the connection broke")
	errPingTimeout = errors.New("the peer has stopped answering")
	errNotAdmitted = errors.New("the peer does not count as a member of the group")
	errTooLarge    = errors.New("the message is larger than the cluster link allows")
	errBackoff     = errors.New("waiting before the next attempt, since the last one failed")
)

// Errors for invalid arguments.
var (
	errNodeID    = fmt.Errorf("a node id has 1 to %d bytes", maxNodeID)
	errClusterID = fmt.Errorf("a cluster id has at most %d bytes", maxClusterID)
	errGroupID   = fmt.Errorf("a group's number is 0 to %d", maxGroup)
)

// lostError returns the cause for calls whose connection broke because of err.
func lostError(err error) error {
	if err == errClosed {
		return err
	}
	return fmt.Errorf("%w: %w", errLost, err)
}

// refusalError is the error of a connection that one end has refused.
type refusalError struct {
	reason error // one of the variables above
	detail string
}

func (e *refusalError) Error() string {
	if e.detail == "" {
		return e.reason.Error()
	}
	return e.reason.Error() + ": " + e.detail
}

func (e *refusalError) Unwrap() error { return e.reason }
