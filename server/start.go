package server

import (
	"slices"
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
		select {
		case <-s.srv.caughtUp:
		case <-s.deadline.Begin(left).Done():
		}
		s.deadline.End()
		s.noteDelay(s.created)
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

// HasNoPassword reports whether an ACL user exists, and accepts every password.
func (s *Server) HasNoPassword(user string) bool {
	u := s.access().Users.Named(user)
	return u != nil && u.NoPass()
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
	case c.Status(rootGroup).LeaderID == "":
		return ""
	}
	return s.untimed(s.awaitStart)
}

// startGate returns LOADING before Attach, to commands that Redis refuses while it loads. From then until Ready, commands that
// need more than the data of this node's disk have to wait.
func startGate(s *session, e *commandInfo, args [][]byte) string {
	ready := s.srv.ready.Load()
	if ready && !s.provisional {
		return ""
	}
	switch c, outlasts := s.srv.cluster(), s.mayOutlastStart(e, args); {
	case ready: // only since authGate has run
	case e.spec.Is(command.Loading) && !e.writes() && !outlasts:
		return ""
	case c == nil:
		return errLoading
	case outlasts:
	case e.route == onSession && !e.spec.Is(command.Admin) && !e.writes():
		return ""
	case e.reads() && s.readLevel(c.Leads(rootGroup)).Kind == consistency.Stale:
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

// mayOutlastStart reports whether a command could go on after Ready, even if its client turned out to need a password: messages
// follow it, it waits for data, or it runs queued commands of which one may wait.
func (s *session) mayOutlastStart(e *commandInfo, args [][]byte) bool {
	return e.hooks.startsMessages || e.route == asBlockingRead && wantsToWait(args) ||
		e.spec.Is(command.RunQueue) && slices.ContainsFunc(s.multi.queue, func(q queued) bool { return q.route == onSession })
}

// awaitCluster is for handlers that may run before Ready, and are about to wait for the cluster. It waits for Ready, and checks the client
// against the cluster's users. It returns an error text if the command must not go on.
func (s *session) awaitCluster() string {
	if s.srv.cluster() == nil {
		return errNotJoined
	}
	if text := s.awaitStart(); text != "" || !s.provisional {
		return text
	}
	before := s.rules
	switch {
	case !s.isAuthenticated():
		return errNoAuth
	case before != nil && !before.SameRights(s.rules):
		return errRights
	}
	return ""
}

// awaitStart waits until the node has caught up with its cluster. It returns an error text if that takes longer than
// request-timeout.
func (s *session) awaitStart() string {
	if s.srv.ready.Load() {
		return ""
	}
	defer s.noteDelay(time.Now())
	ctx := s.beginRequest()
	defer s.deadline.End()
	select {
	case <-s.srv.caughtUp:
		return ""
	case <-ctx.Done():
		if s.srv.cluster().Status(rootGroup).LeaderID == "" {
			return errNoLeader
		}
		return errCatchingUp
	}
}
