package core

import (
	"errors"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// Start holds the state that a node uses while it is starting.
type Start struct {
	ConfiguredAccess  *fsm.Access      // the users from the configuration; see Node.Access
	ConfiguredRenames *command.Renames // the rename-command lines from the configuration; see Node.Renames
	CaughtUp          chan struct{}    // closed after Node.Ready is set
	WhyWaiting        func() string    // see WaitReason; may be nil
}

// WaitReason says in one line why the node cannot join its cluster yet. It is empty unless the node waits for other nodes.
func (s *Start) WaitReason() string {
	if s.WhyWaiting != nil {
		return s.WhyWaiting()
	}
	return ""
}

// Explain appends WaitReason, if there is one, to the text of an error.
func (s *Start) Explain(text string) string {
	if reason := s.WaitReason(); reason != "" {
		return text + " (" + reason + ")"
	}
	return text
}

// attachment holds the Cluster, so that an atomic pointer can refer to it.
type attachment struct{ cluster Cluster }

// ErrNotReady is the error of a request that a node cannot serve yet, because it is starting.
var ErrNotReady = errors.New("this node is still loading")

// StateTimeout is how long a command that can tolerate stale data waits for the node to catch up.
const StateTimeout = 500 * time.Millisecond

// Attach gives the node its cluster. ID and Incarnation must already be set.
func (n *Node) Attach(c Cluster) { n.attached.Store(&attachment{c}) }

// Cluster returns the Cluster, or nil before Attach.
func (n *Node) Cluster() Cluster {
	if a := n.attached.Load(); a != nil {
		return a.cluster
	}
	return nil
}

// ServesClients reports whether the node has caught up and is not shutting down. It is used as controller.Config.Ready.
func (n *Node) ServesClients() bool { return n.Ready.Load() && !n.Stopping.Load() }

// Leads reports whether this node leads group 0, as far as it knows.
func (n *Node) Leads() bool {
	c := n.Cluster()
	return c != nil && c.Leads(RootGroup)
}

// ClusterID returns the ID of the cluster, or an empty string before there is one.
func (n *Node) ClusterID() string {
	if c := n.Cluster(); c != nil {
		return c.Status(RootGroup).ClusterID
	}
	return ""
}

// ClusterMap returns the cluster map as this node knows it.
func (n *Node) ClusterMap() *clustermap.Map { return n.Machine.ClusterMap() }

// Origin returns the identity under which a session of this node appears in the log. request is the number of a blocking command, or 0.
func (n *Node) Origin(session, request uint64) logitem.Origin {
	return logitem.Origin{Node: n.ID, Incarnation: n.Incarnation, Session: session, Request: request}
}

// Process returns this run of the node.
func (n *Node) Process() logitem.Process {
	return logitem.Process{Node: n.ID, Incarnation: n.Incarnation}
}

// LocalAuthor returns author's session ID if that session belongs to this process, and 0 otherwise.
func (n *Node) LocalAuthor(author *logitem.Origin) uint64 {
	if author == nil || n.Cluster() == nil || author.Incarnation != n.Incarnation || author.Node != n.ID {
		return 0
	}
	return author.Session
}
