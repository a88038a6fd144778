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
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/stats"
)

// authorization holds the user of a session, and the ACL state by which its last command was authorized.
type authorization struct {
	user          string
	generation    uint64 // of the user; a later user of the same name has another one
	authenticated bool
	provisional   bool // authenticated was determined before Ready, so it is checked again; password is the one given, if any
	password      []byte

	access *fsm.Access
	rules  *acl.User // the user in access; nil if it was deleted
	upTo   uint64    // index of the entry up to which the user is known to be unchanged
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
	s.authorization = authorization{user: u.Name(), generation: u.Generation(), authenticated: authenticated}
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
		s.show(func(p *profile) { p.configuredUser = u == s.srv.node.Start.ConfiguredAccess.Users.Named(s.user) })
	}
	return true
}

// isAuthenticated reports whether the session may use commands that require authentication.
func (s *session) isAuthenticated() bool {
	if s.provisional {
		s.provisional = !s.srv.node.Ready.Load()
		s.access = nil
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
	if u := now.Users.Named(s.user); u != nil && now != s.srv.node.Start.ConfiguredAccess && s.shown.Load().configuredUser {
		s.generation = u.Generation()
		s.show(func(p *profile) { p.userGeneration, p.configuredUser = u.Generation(), false })
	}
}

// currentUser returns the session's user as this node knows it now, or nil if it was deleted. When users have changed, it first
// executes the pending batch, which was authorized by the old ones.
func (s *session) currentUser() *acl.User {
	if now := s.srv.node.Access(); now != s.access {
		s.flushPending()
		s.authorization.update(now)
	}
	return s.rules
}

// update sets the ACL state by which the next commands are authorized.
func (a *authorization) update(now *fsm.Access) {
	a.access, a.rules = now, now.Users.Named(a.user)
	if a.rules != nil && a.rules.Generation() != a.generation {
		a.rules = nil // another user of the same name
	}
}

// awaitNewerAccess calls awaitState, and reports whether the ACL users have changed since the command was refused. It is called
// before the client gets the error, since the user may just have got the right through another node.
func (s *session) awaitNewerAccess() bool {
	s.awaitState()
	return s.srv.node.Access() != s.access
}

func authGate(s *session, e *commands.Info, _ [][]byte) string {
	if s.isAuthenticated() || e.Spec.Is(command.NoAuth) || s.awaitNewerAccess() && s.isAuthenticated() {
		return ""
	}
	s.closing = s.closing || s.rules == nil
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
	if s.srv.rules[q.Index].clusterRefusal != nil && s.clustered {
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

// aclIndex returns the index of the entry up to which this node knew all ACL changes when it authorized
// the session's last command.
func (a *authorization) aclIndex() uint64 {
	if a.access == nil {
		return 0
	}
	return max(a.access.Index, a.upTo)
}

// recheckACL checks, before a proposal on this node, that ACL users have not changed since the session's last command was
// authorized. They may have while the command waited, and this node may have become the leader meanwhile. If the user's rights
// have changed, it returns the error text for the client.
func (s *session) recheckACL() string {
	if g := s.group; g.Number != core.RootGroup && s.access != nil && g.UsersChangedAt() > s.aclIndex() {
		return s.reauthorizeAfter(g.UsersChangedAt())
	}
	if now := s.srv.node.Access(); s.access != nil && now != s.access {
		return s.reauthorizeAfter(now.Index)
	}
	return ""
}

// recheckReads authorizes the reads in r.calls[from:] again if ACL users have changed during the wait for newer state. If refusal
// is empty, r.calls[from:to] may run. Otherwise refusal is the reply to each of them.
func (s *session) recheckReads(r *readBatch, from int) (to int, refusal string) {
	now := s.srv.node.Access()
	if s.access == nil || now == s.access {
		return len(r.calls), ""
	}
	u := now.Users.Named(s.user)
	if u == nil || u.Generation() != s.generation {
		return len(r.calls), errs.Rights
	}
	for to = from; to < len(r.calls); to++ {
		v := u.Check(r.calls[to].Spec, r.calls[to].Args)
		if v.Reason == acl.Allowed {
			continue
		}
		if to > from {
			break
		}
		s.deniedCommand(r.entries[to], r.calls[to].Args, v, "")
		return to + 1, errs.DeniedCommand(r.entries[to].Name, v.Reason)
	}
	return to, ""
}

// reauthorizeAfter authorizes commands again that were authorized before the entry at index changed ACL users. The leader returns a
// frame if this node did not know that entry, so reauthorizeAfter waits for it. If the user's rights are the same, it returns an empty
// string, and the frame may be sent again. Otherwise it returns the error text for the client.
func (s *session) reauthorizeAfter(index uint64) string {
	changed := s.srv.groups.Root.NextLeaderChange()
	err := s.srv.node.Cluster().WaitApplied(s.beginRequest(), core.RootGroup, index)
	s.endRequest(changed, errs.OutcomeOf(err))
	if err != nil || !s.authorization.renew(s.srv.node.Access(), index) {
		return errs.Rights
	}
	return ""
}

// renew makes what was authorized by earlier ACL users count as authorized by those of now, which include the change at index. It
// returns false if the rights of the user are not the same any more.
func (a *authorization) renew(now *fsm.Access, index uint64) bool {
	u := now.Users.Named(a.user)
	if a.rules == nil || u != a.rules && (u == nil || u.Generation() != a.generation || !u.SameRights(a.rules)) {
		return false
	}
	a.access, a.rules, a.upTo = now, u, index
	return true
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
		if ss.pinned { // the origin disconnects its client
			continue
		}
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
	if now == s.access {
		return
	}
	u, left := now.Users.Named(s.user), reviewLimit // log entries wait for the subscriptions meanwhile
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
	s.srv.node.Stats.ACLLog.Add(d, string(s.appendLine(nil, time.Now())), int(s.srv.node.Config.Int("acllog-max-len")))
}

// deniedCommand adds the denial of a command to ACL LOG.
func (s *session) deniedCommand(e *commands.Info, args [][]byte, v acl.Decision, context string) {
	s.denied(core.Denial(e.Name, args, v, context, s.user))
}
