package server

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/stats"
)

// authentication says whether the client has proved that it is the user of router.Rights.
type authentication struct {
	authenticated bool
	provisional   bool // authenticated was determined before Ready, so it is checked again; password is the one given, if any
	password      []byte
}

// forgetUser makes the session that of the default user, as before AUTH. It then counts as authenticated as long
// as that user needs no password.
func (s *session) forgetUser() {
	early := !s.srv.node.Ready.Load() // first, as in login
	u := s.srv.node.Access().Users.Named(acl.Default)
	s.setUser(u, u.NeedsNoAuth())
	s.provisional = early
}

// setUser sets the user of the session.
func (s *session) setUser(u *acl.User, authenticated bool) {
	s.authentication = authentication{authenticated: authenticated}
	s.client.Rights = router.Rights{User: u.Name(), Generation: u.Generation()}
	s.show(func(p *profile) { p.user, p.userGeneration, p.configuredUser = u.Name(), u.Generation(), false })
	if s.conn != nil {
		s.conn.SetAuthenticated(authenticated)
	}
}

// login authenticates the session if user and password are right, and reports whether they are. verb is the command that
// contained them, for ACL LOG.
//
// Until the node has caught up, its users may be old or missing. So login keeps the password until then, and isAuthenticated
// checks it again with every command, up to the first one after Ready. Whether the node has caught up must be determined
// before the password is checked.
func (s *session) login(user, password, verb []byte) bool {
	early := !s.srv.node.Ready.Load()
	u := s.srv.node.Access().Users.Named(string(user))
	if u == nil {
		u = acl.NewUser(string(user), 0, false) // so that refusing an unknown user takes as long as refusing a wrong password
	}
	if !u.CheckPassword(password) {
		s.denied(stats.Denial{Reason: "auth", Object: string(verb), User: string(user)})
		return false
	}
	s.setUser(u, true)
	if early {
		s.provisional, s.password = true, slices.Clone(password)
		s.show(func(p *profile) {
			p.configuredUser = u == s.srv.node.Start.ConfiguredAccess.Users.Named(s.client.Rights.User)
		})
	}
	return true
}

// isAuthenticated reports whether the session may use commands that require authentication.
func (s *session) isAuthenticated() bool {
	if s.provisional {
		s.provisional = !s.srv.node.Ready.Load()
		s.client.Rights.Access = nil
		s.adoptClusterUser()
		u := s.currentUser()
		s.authenticated = u != nil && (s.password == nil && u.NeedsNoAuth() || s.password != nil && u.CheckPassword(s.password))
		s.conn.SetAuthenticated(s.authenticated)
	}
	u := s.currentUser()
	return u != nil && (s.authenticated || u.NeedsNoAuth())
}

// adoptClusterUser replaces a user of the configuration by the cluster's user of the same name, once the node knows that one. The caller
// checks the password again.
func (s *session) adoptClusterUser() {
	now := s.srv.node.Access()
	if u := now.Users.Named(s.client.Rights.User); u != nil && now != s.srv.node.Start.ConfiguredAccess && s.shown.Load().configuredUser {
		s.client.Rights.Generation = u.Generation()
		s.show(func(p *profile) { p.userGeneration, p.configuredUser = u.Generation(), false })
	}
}

// currentUser returns the session's user as this node knows it now, or nil if it was deleted. When users have changed, it first
// executes the pending request, which was authorized by the old ones.
func (s *session) currentUser() *acl.User {
	if now := s.srv.node.Access(); now != s.client.Rights.Access {
		s.flushPending()
		s.client.Rights.Update(now)
	}
	return s.client.Rights.Rules
}

// awaitNewerAccess calls awaitState, and reports whether the ACL users have changed since the command was refused. It is called
// before the client gets the error, since the user may just have got the right through another node.
func (s *session) awaitNewerAccess() bool {
	s.awaitState()
	return s.srv.node.Access() != s.client.Rights.Access
}

func authGate(s *session, e *commands.Info, _ [][]byte) string {
	if s.isAuthenticated() || e.Spec.Is(command.NoAuth) || s.awaitNewerAccess() && s.isAuthenticated() {
		return ""
	}
	s.closing = s.closing || s.client.Rights.Rules == nil
	return errs.NoAuth
}

// aclGate refuses commands, keys and channels that the rules of the user do not allow.
func aclGate(s *session, e *commands.Info, args [][]byte) string {
	u := s.currentUser()
	if u == nil || u.Unrestricted() {
		return ""
	}
	v := u.Check(e.Spec, args)
	if v.Reason != acl.Allowed && s.awaitNewerAccess() {
		if u = s.currentUser(); u == nil { // the session ends
			return errs.NoAuth
		}
		v = u.Check(e.Spec, args)
	}
	if v.Reason == acl.Allowed {
		if option := e.Spec.DynamicKeysOption(args); option != "" && !s.multi.open && !u.CanReadAllKeys(e.Spec, args) {
			return acl.DynamicKeysError(option)
		}
		return ""
	}
	s.deniedCommand(e, args, v, "")
	return errs.DeniedCommand(e.Name, v.Reason)
}

// authorizeQueued checks at EXEC whether the user may run a queued command. It sets verdict, and
// refused if the user may not, or if cluster mode does not allow the command.
func (s *session) authorizeQueued(q *queued) {
	q.verdict, q.refused = acl.Decision{}, ""
	if s.srv.rules[q.Index].clusterRefusal != nil && s.client.Options.Clustered {
		q.refused = s.srv.rules[q.Index].clusterRefusal(s.srv, q.args)
	}
	u := s.currentUser()
	if u == nil || u.Unrestricted() {
		return
	}
	if q.verdict = u.Check(q.Spec, q.args); q.verdict.Reason != acl.Allowed {
		q.refused = errs.DeniedQueued(q.verdict.Reason)
	} else if option := q.Spec.DynamicKeysOption(q.args); option != "" && q.refused == "" && !u.CanReadAllKeys(q.Spec, q.args) {
		q.refused = acl.DynamicKeysError(option)
	}
}

// accessChanged disconnects sessions whose user was deleted, and subscribers whose user may no longer listen to their
// channels. It is called under the machine's lock, so the time for comparing channels is limited. Subscribers that have not
// been compared by then are disconnected too.
func (s *Server) accessChanged(earlier, now *fsm.Access) {
	left := reviewLimit
	keeps := map[*acl.User]bool{} // results of KeepsChannels for users that have changed
	keepsChannels := func(u, was *acl.User) bool {
		keep, known := keeps[u]
		if !known {
			keep = was != nil && u.KeepsChannels(was)
			keeps[u] = keep
		}
		return keep
	}
	for _, ss := range s.sessions.all() {
		p := ss.shown.Load()
		u := now.Users.Named(p.user)
		gone := u == nil || u.Generation() != p.userGeneration
		if !gone {
			was := earlier.Users.Named(p.user)
			gone = was != u && !keepsChannels(u, was) && listensBeyond(ss.subscriber, u, &left)
		}
		if gone && !p.configuredUser && !ss.changesUsers.Load() {
			ss.ended.Store(true)
			s.node.Go(ss.kill) // in the background, since a log entry is waiting
		}
	}
}

// reviewLimit is how long subscriptions are compared with changed rules while a log entry waits: about two seconds.
const reviewLimit acl.Budget = 100_000_000

// listensBeyond reports whether a client has subscribed to a channel that u does not allow, or whether
// left was not enough to find out.
func listensBeyond(s *pubsub.Subscriber, u *acl.User, left *acl.Budget) bool {
	for kind := range pubsub.Kinds {
		if s.Len(kind) == 0 {
			continue
		}
		beyond := func(name string) bool { return !u.AllowsChannel([]byte(name), kind == pubsub.Pattern, left) }
		if s.Any(kind, beyond) {
			return true
		}
	}
	return false
}

// reviewSubscriptions closes the session if its user changed while it subscribed, and does not allow the subscriptions any more.
// accessChanged may have run before they existed.
func (s *session) reviewSubscriptions() {
	now := s.srv.node.Access()
	if now == s.client.Rights.Access {
		return
	}
	u, left := now.Users.Named(s.client.Rights.User), reviewLimit // log entries wait for the subscriptions meanwhile
	s.closing = s.closing || u == nil || listensBeyond(s.subscriber, u, &left)
}

// denied adds a denial to ACL LOG. An empty context becomes that of the session.
func (s *session) denied(d stats.Denial) {
	if d.Context == "" {
		d.Context = "toplevel"
		if s.multi.open {
			d.Context = "multi"
		}
	}
	s.srv.node.LogDenial(d, string(s.appendLine(nil, time.Now())))
}

// deniedCommand adds the denial of a command to ACL LOG.
func (s *session) deniedCommand(e *commands.Info, args [][]byte, v acl.Decision, context string) {
	s.denied(core.Denial(e.Name, args, v, context, s.client.Rights.User))
}
