package server

import (
	"context"
	"io"
	"net"

	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/topology"
)

// This file has the exported names that the packages below internal implement.

type (
	// Cluster is the part of the replicated log that the server needs.
	Cluster = core.Cluster
	// A Poller is a Cluster that can ask the members of any group about their state.
	Poller = core.Poller
	// Status is a node's view of one group.
	Status = core.Status
	// A Member is a node of a group's configuration.
	Member = core.Member
	// DiskStatus is how much space a group has on this node's disk, in bytes.
	DiskStatus = core.DiskStatus
	// A KeptCopy is the directory of a data group that was set aside.
	KeptCopy = core.KeptCopy
	// Storage is the state of the logs and snapshots of all copies of a node together.
	Storage = groups.Storage
)

// HandleForward serves a frame that another node has sent because it believes that this node leads. It
// proposes the items to the group number and returns the encoded answer. It never forwards them again. from is
// the ID of the sending node, which the connection has authenticated. b belongs to the call, and if the
// outcome is unknown, to the log entry. HandleForward returns nil if the outcome is unknown, or the replies are too long. From
// fsm.LevelFailover on, the sender then gets the outcome and the replies from its own log.
func (s *Server) HandleForward(ctx context.Context, number int, from string, b []byte) []byte {
	return s.groups.HandleForward(ctx, number, from, b)
}

// OpenGroupSnapshot opens a snapshot with everything that a group has acknowledged before the call, and returns its size in bytes. If this
// node has no copy of the group, it reads that of a member. The reader may fail when ctx ends. The caller has to close it.
func (s *Server) OpenGroupSnapshot(ctx context.Context, number int) (io.ReadCloser, int64, error) {
	return s.groups.OpenGroupSnapshot(ctx, number)
}

// Topology returns the cluster as this node sees it. Before Attach the map has no groups. Members whose address for clients is not known
// yet are left out.
//
// Topology does not wait. On a follower it asks the other nodes in the background, so that the next call knows which of them are down.
//
// In a spread cluster the groups of the map are shards, in which each node appears once (topology.Shards).
func (s *Server) Topology() topology.Map { return s.leaders.Topology() }

// HandleSession serves a connection that the node with the ID from has opened with Cluster.DialSession, until it ends.
func (s *Server) HandleSession(from string, conn net.Conn) { s.members.Serve(from, conn) }
