package session

import (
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

func authGate(s *session, e *commands.Info, _ [][]byte) string {
	if s.auth.isAuthenticated() || e.Spec.Is(command.NoAuth) {
		return ""
	}
	usersChanged := s.auth.awaitNewerAccess()
	if usersChanged && s.auth.isAuthenticated() {
		return ""
	}
	s.life.closing = s.life.closing || s.client.Rights.Rules == nil
	return errs.NoAuth
}

// aclGate refuses commands, keys, channels and databases that the user's rules do not allow.
func aclGate(s *session, e *commands.Info, args [][]byte) string {
	u := s.auth.currentUser()
	if u == nil || u.Unrestricted() {
		return ""
	}
	place := s.node.Place(s.db)
	if s.multi.open {
		place.DB = s.multi.db
	}
	v := u.CheckAt(place, e.Spec, args)
	if v.Reason != acl.Allowed && s.auth.awaitNewerAccess() {
		u = s.auth.currentUser()
		if u == nil { // the session ends
			return errs.NoAuth
		}
		v = u.CheckAt(place, e.Spec, args)
	}
	if v.Reason == acl.Allowed {
		if option := e.Spec.DynamicKeysOption(args); option != "" && !s.multi.open && !u.CanReadAllKeysAt(place, e.Spec, args) {
			return acl.DynamicKeysError(option)
		}
		return ""
	}
	s.status.command.Store(e) // for client-info in ACL LOG
	s.deniedCommand(e, args, v, "")
	return s.node.Wording().Refusal(v.Reason, u.Name(), e.Name)
}

// authorizeQueued checks at EXEC whether the user may run a queued command. It sets q.verdict. It also sets q.refused if the user may not
// run the command, or if cluster mode does not allow the command.
func (s *session) authorizeQueued(q *queued) {
	q.verdict = acl.Decision{}
	q.refused = ""
	if s.host.rules[q.Index].clusterRefusal != nil && s.client.Options.Clustered {
		q.refused = s.host.rules[q.Index].clusterRefusal(s.node.Machine, q.args)
	}
	u := s.auth.currentUser()
	if u == nil || u.Unrestricted() {
		return
	}
	place := s.node.Place(q.db)
	q.verdict = u.CheckAt(place, q.Spec, q.args)
	if q.verdict.Reason != acl.Allowed {
		q.refused = errs.DeniedQueued(q.verdict.Reason)
	} else if option := q.Spec.DynamicKeysOption(q.args); option != "" && q.refused == "" && !u.CanReadAllKeysAt(place, q.Spec, q.args) {
		q.refused = acl.DynamicKeysError(option)
	}
}

// AccessChanged disconnects sessions whose user was deleted, and subscribers whose user may no longer listen to their
// channels. It is called under the machine's lock, so the work of checking subscriptions against the new rules is limited to reviewLimit.
// Subscribers that still need checking when that budget runs out are disconnected too.
func (h *Host) AccessChanged(earlier, current *fsm.Access) {
	budget := reviewLimit
	keeps := map[*acl.User]bool{} // results of KeepsChannels for users that have changed
	keepsChannels := func(u, was *acl.User) bool {
		keep, known := keeps[u]
		if !known {
			keep = was != nil && u.KeepsChannels(was)
			keeps[u] = keep
		}
		return keep
	}
	for _, s := range h.sessions.all() {
		p := s.status.shown.Load()
		u := current.Users.Named(p.user)
		gone := u == nil || u.Generation() != p.userGeneration
		if !gone {
			was := earlier.Users.Named(p.user)
			gone = was != u && !keepsChannels(u, was) && hasForbiddenChannel(s.subs.subscriber, u, &budget)
		}
		if gone && !p.configuredUser && !s.auth.changesUsers.Load() {
			s.life.ended.Store(true)
			h.node.Go(s.kill) // in the background, since a log entry is waiting
		}
	}
}

// reviewLimit limits the work of comparing subscriptions with changed rules while a log entry waits. It corresponds to about two seconds.
const reviewLimit acl.Budget = 100_000_000

// hasForbiddenChannel reports whether a client has subscribed to a channel that u does not allow, or whether the budget ran out before that
// was known.
func hasForbiddenChannel(s *pubsub.Subscriber, u *acl.User, budget *acl.Budget) bool {
	for kind := range pubsub.Kinds {
		if s.Len(kind) == 0 {
			continue
		}
		forbidden := func(name string) bool { return !u.AllowsChannel([]byte(name), kind == pubsub.Pattern, budget) }
		if s.Any(kind, forbidden) {
			return true
		}
	}
	return false
}

// reviewSubscriptions closes the session if its user changed while it was subscribing, and no longer allows the subscriptions.
// AccessChanged may have run before the subscriptions existed.
func (s *session) reviewSubscriptions() {
	access := s.node.Access()
	if access == s.client.Rights.Access {
		return
	}
	u, budget := access.Users.Named(s.client.Rights.User), reviewLimit // limited, because the check holds up log entries
	s.life.closing = s.life.closing || u == nil || hasForbiddenChannel(s.subs.subscriber, u, &budget)
}

// denied adds a denial to ACL LOG. An empty d.Context defaults to "multi" inside a transaction, and to "toplevel" otherwise.
func (s *session) denied(d stats.Denial) {
	if d.Context == "" {
		d.Context = "toplevel"
		if s.multi.open {
			d.Context = "multi"
		}
	}
	s.node.LogDenial(d, string(s.appendLine(nil, time.Now())))
}

// deniedCommand adds the denial of a command to ACL LOG.
func (s *session) deniedCommand(e *commands.Info, args [][]byte, v acl.Decision, context string) {
	s.denied(core.Denial(e.Name, args, v, context, s.client.Rights.User))
}
