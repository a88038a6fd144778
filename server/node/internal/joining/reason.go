package joining

import (
	"errors"
	"io"
	"net"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/server/resp/client"
)

// Wait holds the reason why a node is waiting for other nodes. The zero value holds no reason. Any goroutine may call its methods.
type Wait struct {
	reason atomic.Pointer[string]
}

// Set records the reason, or clears it if summary is empty. It implements cluster.Options.OnWait. Anybody may read the reason without a
// password, so the reason includes no text from cause, which contains addresses and the replies of other servers.
func (w *Wait) Set(summary string, cause error) {
	if summary == "" {
		w.reason.Store(nil)
		return
	}
	if kind := describeCause(cause); kind != "" {
		summary += ": " + kind
	}
	w.reason.Store(new(summary + "; its log has the details"))
}

// Reason returns the reason as one line, or "".
func (w *Wait) Reason() string {
	if reason := w.reason.Load(); reason != nil {
		return *reason
	}
	return ""
}

// describeCause names the kind of a failure, or returns "". If several nodes were asked, a mistake in the setup takes precedence over a
// node that is down.
func describeCause(err error) string {
	_, refused := errors.AsType[client.Error](err)
	_, inNetwork := errors.AsType[net.Error](err)
	_, unresolved := errors.AsType[*net.DNSError](err)
	switch {
	case errors.Is(err, link.ErrSecret):
		return "another node has a different cluster secret"
	case isNotRedraft(err):
		return "--join or replicaof names a server that is not redraft"
	case errors.Is(err, errLoopbackMember):
		return "another node has its cluster port on a loopback address"
	case errors.Is(err, ErrNoClusterYet) || errors.Is(err, errNoMember):
		return "the node in --join or replicaof belongs to no cluster yet"
	case refused:
		return "the node in --join or replicaof refuses it as a client, and its cluster port was not found"
	case unresolved:
		return "the name of another node cannot be resolved"
	case inNetwork || (errors.Is(err, link.ErrNotSent) && !errors.Is(err, link.ErrSelf)):
		return "another node cannot be reached"
	case errors.Is(err, io.EOF) || errors.Is(err, client.ErrProtocol):
		return "--join or replicaof names a port that is not for clients, or needs TLS"
	case errors.Is(err, ErrOwnAddress):
		return "--join or replicaof names this node itself"
	case errors.Is(err, join.ErrNoLeader):
		return "the cluster has no leader"
	}
	return ""
}
