package session

import (
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/clientconn"
	"github.com/redraftdb/redraft/server/internal/credentials"
	"github.com/redraftdb/redraft/server/resp"
)

// This file passes connections from one server of the process to the next. server/handover.go describes the steps.

// KeptConn is a connection in transit from one session to the next.
type KeptConn struct {
	conn     net.Conn
	plain    bool
	profile  profile
	login    credentials.Login // the credentials that the client authenticated with, if known
	password []byte            // requirepass, if the client was entitled to read it; otherwise nil
	replies  []byte            // replies not sent yet. Only the session that sent MEET has any
}

// Login returns the credentials that the caller authenticated with. They are known only if the node was in cluster mode and had no peers at
// the time.
func (c Caller) Login() credentials.Login { return c.s.auth.forMeet }

// SentMeet reports whether the client waits for the reply to CLUSTER MEET.
func (k *KeptConn) SentMeet() bool { return k.replies != nil }

// Close disconnects the client.
func (k *KeptConn) Close() { _ = k.conn.Close() }

// keeper collects the connections for the next server.
type keeper struct {
	wanted atomic.Bool // the node is about to join another cluster

	mu    sync.Mutex
	kept  []KeptConn
	taken bool // Host.TakeKept has run, so nothing more is kept
}

// TakeKept returns the connections for the next server. ok is false unless a session has called Caller.HandOver.
func (h *Host) TakeKept() (kept []KeptConn, ok bool) {
	k := &h.keeper
	if !k.wanted.Load() {
		return nil, false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.taken = true
	return k.kept, true
}

// Resume starts a session for a connection that the previous server kept, or closes the connection if that is not possible.
func (h *Host) Resume(k *KeptConn, options *resp.Options) {
	if h.node.Stopping.Load() || k.conn.SetDeadline(time.Time{}) != nil {
		k.Close()
		return
	}
	conn := clientconn.New(resp.NewConn(k.conn, options))
	conn.Plain = k.plain
	h.start(conn, k)
}

// keep saves the connection for the next server, with the replies that have not been sent, and makes the session end. It returns false, and
// does nothing, if that is not possible. The caller must hold the turn lock.
func (s *session) keep() bool {
	used, _ := s.conn.RESP.QueryBuffer()
	if used > 0 || s.replica.unsent() > 0 || s.life.killed.Load() || s.hasState() {
		return false
	}
	c := KeptConn{conn: s.conn.RESP.Conn, plain: s.conn.Plain, profile: *s.status.profile(), login: s.auth.forMeet}
	if len(s.out.Buf) > 0 {
		c.replies = slices.Clone(s.out.Buf)
	}
	u := s.node.Access().Users.Named(acl.Default)
	if s.auth.authenticated && s.client.Rights.User == acl.Default && u.Unrestricted() {
		password, _ := s.node.Machine.Setting(fsm.ParamRequirePass) // this client could have read it with CONFIG GET
		c.password = []byte(password)
	}
	k := &s.host.keeper
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.taken {
		return false
	}
	k.kept = append(k.kept, c)
	s.life.kept.Store(true)
	s.out.Reset()
	s.life.closing = true
	return true
}

// hasState reports whether the session has state that cannot be passed on to the next server.
func (s *session) hasState() bool {
	return s.multi.open || s.client.Watches() || s.isListening() || s.replica.isReplica() || s.client.Tracks != nil || s.replyMode.silent ||
		s.replyMode.skip > 0 || s.db != 0 || s.auth.provisional || s.client.Options.Level != consistency.Level{}
}

// keepIfIdle is like keep, but for other goroutines. It does nothing while the session is executing commands, or before its first turn.
func (s *session) keepIfIdle() (kept bool) {
	if s.turnLock.worker.Load() != nil {
		s.turnLock.tryLocked(func() { kept = !s.life.closing && s.keep() })
	}
	if kept {
		s.kill()
	}
	return kept
}

// resume gives a session the state that its connection had on the previous server, and sends the replies that were left. The client is
// authenticated only if the new cluster has the same password, or none. resume reports whether the session may continue.
func (s *session) resume() bool {
	k := s.life.resumed
	if k == nil {
		return true
	}
	s.life.resumed = nil
	s.setProtocol(k.profile.resp)
	s.status.show(func(p *profile) {
		old := &k.profile
		p.name = old.name
		p.libName = old.libName
		p.libVersion = old.libVersion
		p.resp = old.resp
		p.readOnly = old.readOnly
		p.noEvict = old.noEvict
		p.noTouch = old.noTouch
		p.redirects = old.redirects
	})
	if u := s.node.Access().Users.Named(acl.Default); len(k.password) > 0 && u.CheckPassword(k.password) {
		s.auth.setUser(u, true)
	}
	loggedIn := false
	if k.login.User != "" {
		loggedIn = s.auth.login([]byte(k.login.User), []byte(k.login.Password))
	}
	keepsUser := loggedIn || k.profile.user == acl.Default
	_, err := s.conn.Write(k.replies)
	return err == nil && keepsUser
}
