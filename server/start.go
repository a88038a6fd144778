package server

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/router"
)

// This file says what clients get until the node is ready. The package comment lists the stages of a start.

// startWait is for how long after the start new connections wait for Ready. Most starts are shorter, so that clients notice only a delay.
// After that time the node answers, so that operators can see why it is not ready.
const startWait = 3 * time.Second

// awaitUsers waits until the node knows whether a new connection needs a password, as far as that is possible within a short time. Then
// it authenticates the connection if it needs none.
func (s *session) awaitUsers() {
	left := time.Duration(s.srv.startWait.Load()) - time.Since(s.srv.node.Stats.Started)
	if left > 0 && !s.srv.node.Ready.Load() {
		select {
		case <-s.srv.node.Start.CaughtUp:
		case <-s.client.Deadline.Begin(left).Done():
		}
		s.client.Deadline.End()
		s.client.Delays.Add(s.created)
		s.forgetUser()
	}
	if s.authenticated && !s.srv.node.Leads() { // a password may just have been set through another node
		s.awaitState()
		s.forgetUser()
	}
}

// HasNoPassword reports whether an ACL user exists, and accepts every password.
func (s *Server) HasNoPassword(user string) bool {
	u := s.node.Access().Users.Named(user)
	return u != nil && u.NoPass()
}

// loadConfiguredAccess sets ConfiguredAccess.
func (s *Server) loadConfiguredAccess() error {
	users, err := s.ConfiguredUsers()
	if users == nil {
		users = s.onlyDefaultUser()
	}
	s.node.Start.ConfiguredAccess = &fsm.Access{Users: users}
	return err
}

// awaitPassword waits until the node can check a password. It returns an error text if that is not possible yet.
//
// A node that is not ready may have an old password. If the client's password does not match, the node first catches up. Without a leader
// it does not wait, and checks against the password that it has.
func (s *session) awaitPassword(user, password []byte) string {
	if s.srv.node.Ready.Load() {
		s.awaitState()
		return ""
	}
	u, c := s.srv.node.Access().Users.Named(string(user)), s.srv.node.Cluster()
	switch {
	case u != nil && u.CheckPassword(password) && !(u.NoPass() && u.Name() == acl.Default): // the default user begins without a password
		return ""
	case c == nil:
		return errs.Loading
	case c.Status(core.RootGroup).LeaderID == "":
		return ""
	}
	return s.client.Untimed(s.awaitStart)
}

// startGate returns LOADING before Attach, to commands that Redis refuses while it loads. From then until Ready, commands that
// need more than the data of this node's disk have to wait.
func startGate(s *session, e *commands.Info, args [][]byte) string {
	ready := s.srv.node.Ready.Load()
	if ready && !s.provisional {
		return ""
	}
	switch c, outlasts := s.srv.node.Cluster(), s.mayOutlastStart(e, args); {
	case ready: // only since authGate has run
	case e.Spec.Is(command.Loading) && !e.Writes() && !outlasts:
		return ""
	case c == nil:
		return errs.Loading
	case outlasts:
	case e.Route == commands.OnSession && !e.Spec.Is(command.Admin) && !e.Writes():
		return ""
	case e.Reads() && s.client.ReadLevel(c.Leads(core.RootGroup)).Kind == consistency.Stale:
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
func (s *session) mayOutlastStart(e *commands.Info, args [][]byte) bool {
	return s.srv.rules[e.Index].hooks.startsMessages || e.Route == commands.AsBlockingRead && router.WantsToWait(args) ||
		e.Spec.Is(command.RunQueue) && slices.ContainsFunc(s.multi.queue, func(q queued) bool { return q.Route == commands.OnSession })
}

// awaitCluster is for handlers that may run before Ready, and are about to wait for the cluster. It waits for Ready, and checks the client
// against the cluster's users. It returns an error text if the command must not go on.
func (s *session) awaitCluster() string {
	if s.srv.node.Cluster() == nil {
		return errs.NotJoined
	}
	if text := s.awaitStart(); text != "" || !s.provisional {
		return text
	}
	before := s.client.Rights.Rules
	switch {
	case !s.isAuthenticated():
		return errs.NoAuth
	case before != nil && !before.SameRights(s.client.Rights.Rules):
		return errs.Rights
	}
	return ""
}

// awaitStart waits until the node has caught up with its cluster. It returns an error text if that takes longer than
// request-timeout.
func (s *session) awaitStart() string {
	if s.srv.node.Ready.Load() {
		return ""
	}
	defer s.client.Delays.Add(time.Now())
	ctx := s.client.Begin()
	defer s.client.Deadline.End()
	select {
	case <-s.srv.node.Start.CaughtUp:
		return ""
	case <-ctx.Done():
		if s.srv.node.Cluster().Status(core.RootGroup).LeaderID == "" {
			return errs.NoLeader
		}
		return errs.CatchingUp
	}
}
