package server

import (
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
)

// This file says what clients get until the node is ready. The package comment lists the stages of a start.

// startWait is for how long after the start new connections wait for Ready. Most starts are shorter, so that clients notice only a delay.
// After that time the node answers, so that operators can see why it is not ready.
const startWait = 3 * time.Second

// awaitUsers waits until the node knows whether a new connection needs a password, as far as that is possible within a short time. Then
// it authenticates the connection if it needs none.
func (s *session) awaitUsers() {
	left := time.Duration(s.srv.startWait.Load()) - time.Since(s.srv.stats.started)
	if left > 0 && !s.srv.ready.Load() {
		s.delayed = true
		select {
		case <-s.srv.caughtUp:
		case <-s.deadline.Begin(left).Done():
		}
		s.deadline.End()
		s.forgetUser()
	}
	if s.authenticated && !s.srv.leads() { // a password may just have been set through another node
		s.awaitState()
		s.forgetUser()
	}
}

// access returns the ACL users by which clients are checked. Normally they are those of the machine. Before Ready they are those of the
// configuration, if the machine has got no users from a snapshot or the log yet, or if only the configuration demands a password.
func (s *Server) access() *fsm.Access {
	ready := s.ready.Load() // first: if it is true, the machine has the cluster's users
	a := s.machine.Access()
	if !ready && (a.Index == 0 || needsNoAuth(a) && !needsNoAuth(s.configuredAccess)) {
		return s.configuredAccess
	}
	return a
}

func needsNoAuth(a *fsm.Access) bool { return a.Users.Named(acl.Default).NeedsNoAuth() }

// loadConfiguredAccess sets configuredAccess.
func (s *Server) loadConfiguredAccess() error {
	users, err := s.ConfiguredUsers()
	if users == nil {
		users = s.onlyDefaultUser()
	}
	s.configuredAccess = &fsm.Access{Users: users}
	return err
}

// awaitPassword waits until the node can check a password. It returns an error text if that is not possible yet.
//
// A node that is not ready may have an old password. If the client's password does not match, the node first catches up. Without a leader
// it does not wait, and checks against the password that it has.
func (s *session) awaitPassword(user, password []byte) string {
	if s.srv.ready.Load() {
		s.awaitState()
		return ""
	}
	u, c := s.srv.access().Users.Named(string(user)), s.srv.cluster()
	switch {
	case u != nil && u.CheckPassword(password) && !(u.NoPass() && u.Name() == acl.Default): // the default user begins without a password
		return ""
	case c == nil:
		return errLoading
	case c.Status(group).LeaderID == "":
		return ""
	}
	return s.untimed(s.awaitStart)
}

// startGate returns LOADING before Attach, to commands that Redis refuses while it loads. From then until Ready, commands that
// need more than the data of this node's disk have to wait.
func startGate(s *session, e *commandInfo, args [][]byte) string {
	if s.srv.ready.Load() || e.spec.Is(command.Loading) && !e.writes() && !e.hooks.startsMessages {
		return ""
	}
	c := s.srv.cluster()
	switch {
	case c == nil:
		return errLoading
	case e.hooks.startsMessages: // they would go on even if the client turned out to need a password
	case e.route == onSession && !e.spec.Is(command.Admin) && !e.writes():
		return ""
	case e.reads() && s.readLevel(c.Leads(group)).Kind == consistency.Stale:
		return ""
	}
	if text := s.awaitStart(); text != "" {
		return text
	}
	if text := authGate(s, e, args); text != "" { // the ACL users may have changed meanwhile
		return text
	}
	return aclGate(s, e, args)
}

// awaitStart waits until the node has caught up with its cluster. It returns an error text if that takes longer than
// request-timeout.
func (s *session) awaitStart() string {
	if s.srv.ready.Load() {
		return ""
	}
	s.delayed = true
	ctx := s.beginRequest()
	defer s.deadline.End()
	select {
	case <-s.srv.caughtUp:
		return ""
	case <-ctx.Done():
		if s.srv.cluster().Status(group).LeaderID == "" {
			return errNoLeader
		}
		return errCatchingUp
	}
}
