package server

import (
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/session"
)

// This file keeps clients connected while an empty node leaves its cluster to join another one. The process then closes its Server, and
// creates a new one. Redis Cluster tools send CLUSTER MEET, and then keep using the same connection.
//
//  1. The session that sent MEET ends without closing its connection, and without sending its last replies.
//  2. Close ends the other sessions in the same way, each between two commands. Whatever clients send meanwhile stays in their sockets.
//  3. When the new Server has joined, it starts a session for each connection, and sends those replies.
//
// A connection is closed instead if its session has state that refers to the old data, such as a transaction or a subscription.

// A Handover is what a closed Server passes on to the next Server in the process.
type Handover struct {
	cluster     string    // ID of the old cluster
	claim       slots.Set // slots from CLUSTER ADDSLOTS that are not in the cluster map yet
	connections []session.KeptConn
}

// Handover returns what the next Server needs, or nil if this Server was not stopped by CLUSTER MEET. It is called once, after Close.
// The caller must pass the result to Resume, or close it.
func (s *Server) Handover() *Handover {
	kept, ok := s.sessions.TakeKept()
	if !ok {
		return nil
	}
	return &Handover{cluster: s.node.ClusterID(), claim: s.families.cluster.Claim(), connections: kept}
}

// Close closes the connections that Resume has not taken. It must not run at the same time as Resume.
func (h *Handover) Close() {
	for _, k := range h.connections {
		k.Close()
	}
	h.connections = nil
}

// Resume continues the work of the previous Server. It is called after Ready, and returns immediately. If the node has not joined another
// cluster after all, the client that sent MEET is disconnected instead of being told OK.
func (s *Server) Resume(h *Handover) {
	connections, joined := h.connections, s.node.ClusterID() != h.cluster
	h.connections = nil
	s.families.cluster.SetClaim(h.claim)
	s.node.Go(func() {
		if joined {
			s.families.cluster.AwaitMasterRole(h.claim)
		}
		options := s.limits.connOptions()
		for _, k := range connections {
			if k.SentMeet() && !joined {
				k.Close()
				continue
			}
			s.sessions.Resume(&k, options)
		}
	})
}
