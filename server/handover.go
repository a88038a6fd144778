package server

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/resp"
)

// This file keeps clients connected while an empty node gives up its cluster to join another one. The process then closes its Server, and
// makes a new one. Tools for Redis Cluster send CLUSTER MEET, and go on with the same connection.
//
//  1. The session that has sent MEET ends without closing its connection, and without sending its last replies.
//  2. Close ends the other sessions in the same way, each between two commands. What clients send meanwhile stays in their sockets.
//  3. When the new Server has joined, it starts a session for each connection, and sends those replies.
//
// A connection is closed instead if its session has state that refers to the old data, such as a transaction or a subscription.

// A Handover is what a closed Server passes on to the next one of the process.
type Handover struct {
	cluster     string // ID of the old cluster
	claim       slots.Set
	connections []keptConn
}

// keptConn is a connection between two sessions.
type keptConn struct {
	conn     net.Conn
	plain    bool
	profile  profile
	password []byte // that the client was entitled to know; nil for none
	replies  []byte // not sent yet. Only the session that has sent MEET has any
}

// keeper collects the connections for a Handover.
type keeper struct {
	wanted atomic.Bool // the node is about to join another cluster

	mu    sync.Mutex
	kept  []keptConn
	taken bool // by Server.Handover, so nothing more is kept
}

// Handover returns what the next Server needs, or nil unless CLUSTER MEET has ended this one. It is called once, after Close. The caller
// must pass the result to Resume, or close it.
func (s *Server) Handover() *Handover {
	k := &s.keeper
	if !k.wanted.Load() {
		return nil
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.taken = true
	return &Handover{cluster: s.node.ClusterID(), claim: s.tools.claimed(), connections: k.kept}
}

// Close closes the connections that Resume has not taken. It must not run at the same time as Resume.
func (h *Handover) Close() {
	for _, k := range h.connections {
		_ = k.conn.Close()
	}
	h.connections = nil
}

// Resume continues the work of the last Server. It is called after Ready, and returns at once. If the node has not joined another cluster
// after all, the client that has sent MEET is disconnected instead of being told OK.
func (s *Server) Resume(h *Handover) {
	connections, joined := h.connections, s.node.ClusterID() != h.cluster
	h.connections = nil
	s.tools.claim(h.claim)
	s.node.Go(func() {
		if joined {
			s.awaitMasterRole(h.claim)
		}
		options := s.connOptions()
		for _, k := range connections {
			if s.node.Stopping.Load() || k.replies != nil && !joined || k.conn.SetDeadline(time.Time{}) != nil {
				_ = k.conn.Close()
				continue
			}
			conn := newClientConn(resp.NewConn(k.conn, &options))
			conn.resumed, conn.plain = &k, k.plain
			s.startSession(conn)
		}
	})
}

// keep passes the connection on, with the replies that have not been sent, and makes the session end. It reports false, and does
// nothing, if that is not possible. The caller has the turn lock.
func (s *session) keep() bool {
	used, _ := s.conn.QueryBuffer()
	if used > 0 || s.unsent() > 0 || s.killed.Load() || s.hasState() {
		return false
	}
	c := keptConn{conn: s.conn.Conn.Conn, plain: s.conn.plain, profile: *s.profile()}
	if len(s.out.Buf) > 0 {
		c.replies = slices.Clone(s.out.Buf)
	}
	if u := s.srv.node.Access().Users.Named(acl.Default); s.authenticated && s.client.Rights.User == acl.Default && u.Unrestricted() {
		password, _ := s.srv.node.Machine.Setting(fsm.ParamRequirePass) // CONFIG GET would have told it
		c.password = []byte(password)
	}
	k := &s.srv.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.taken {
		return false
	}
	k.kept = append(k.kept, c)
	s.conn.kept.Store(true)
	s.out.Reset()
	s.closing = true
	return true
}

// hasState reports whether the session has state that the next Server would not know.
func (s *session) hasState() bool {
	return s.multi.open || s.client.Watches() || s.quiet() || s.isReplica() || s.client.Tracks != nil || s.silent || s.skip > 0 || s.db != 0 ||
		s.provisional || s.client.Options.Level != consistency.Level{}
}

// keepIfIdle is keep for other goroutines. It does nothing while the session executes commands, or before its first turn.
func (s *session) keepIfIdle() (kept bool) {
	if s.worker.Load() != nil {
		s.turnLock.tryLocked(func() { kept = !s.closing && s.keep() })
	}
	if kept {
		s.kill()
	}
	return kept
}

// resume gives a session the state that its connection had at the last Server, and sends the replies that were left. The client is
// authenticated only if the new cluster has the same password, or none. resume reports whether the session may go on.
func (s *session) resume() bool {
	k := s.conn.resumed
	if k == nil {
		return true
	}
	s.conn.resumed = nil
	s.setProtocol(k.profile.resp)
	s.show(func(p *profile) {
		old := &k.profile
		p.name, p.libName, p.libVersion, p.resp = old.name, old.libName, old.libVersion, old.resp
		p.readOnly, p.noEvict, p.noTouch = old.readOnly, old.noEvict, old.noTouch
	})
	if u := s.srv.node.Access().Users.Named(acl.Default); len(k.password) > 0 && u.CheckPassword(k.password) {
		s.setUser(u, true)
	}
	_, err := s.conn.Write(k.replies)
	return err == nil
}
