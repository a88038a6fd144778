package session

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// A rightsForecast describes the users as they will be at some place in a transaction.
type rightsForecast struct {
	users *acl.Users
	name  string // the client's user
	cause string // the last command that has changed users or name; empty if there is none

	ownChanged bool        // the client's rights differ from those with which the commands on data run
	losers     []*acl.User // the users that have lost a right, as they are before the transaction
}

// foreseeRights refuses the commands on data that the client may no longer run at their place, because an earlier command changes its user or
// logs in as another one. It returns an error text if the order has any other consequence.
func (s *session) foreseeRights(queue []queued) (problem string) {
	concernsRights := func(q queued) bool { return s.hooksOf(&q).ChangesUsers != nil || s.hooksOf(&q).logsIn != nil }
	first := slices.IndexFunc(queue, concernsRights)
	if first < 0 {
		return ""
	}
	s.waiter.awaitState()
	f := rightsForecast{users: s.node.Access().Users, name: s.client.Rights.User}
	for i := first; i < len(queue) && problem == ""; i++ {
		q := &queue[i]
		switch {
		case concernsRights(*q):
			q.willFail = !s.foreseeChange(&f, *q)
		case f.cause == "":
		case q.Route != commands.OnSession:
			problem = s.authorizeForeseen(&f, q)
		case s.hooksOf(q).subscribes != nil: // this decides only whether its subscriptions are reserved
			s.authorizeOrRefuse(f.users.Named(f.name), q)
		}
	}
	return problem
}

// foreseeChange updates f for a command that changes users or logs in. It returns false if the command will be refused, or its login
// will fail.
func (s *session) foreseeChange(f *rightsForecast, q queued) (succeeds bool) {
	s.authorizeAs(f.users.Named(f.name), &q)
	if q.refused != "" {
		return false
	}
	succeeds = true
	if hooks := s.hooksOf(&q); hooks.ChangesUsers != nil {
		f.users = hooks.ChangesUsers(f.users, q.args)
	} else if name, password, ok := hooks.logsIn(q.args); ok {
		u := f.users.Named(string(name))
		succeeds = u != nil && u.CheckPassword(password)
		if succeeds {
			f.name = u.Name()
		}
	}
	f.cause = q.Name
	own, actual := f.users.Named(f.name), s.client.Rights.Rules
	f.ownChanged = own == nil || actual == nil || !own.SameRights(actual)
	keepsRights := func(u *acl.User) bool { return !s.losesRights(u, f.users.Named(u.Name())) }
	f.losers = slices.DeleteFunc(slices.Clone(s.node.Access().Users.All()), keepsRights)
	return succeeds
}

// authorizeForeseen authorizes a command on data with the rights that f predicts. It returns an error text if the command cannot run as it
// would with them.
func (s *session) authorizeForeseen(f *rightsForecast, q *queued) (problem string) {
	wasRefused := q.refused != ""
	s.authorizeOrRefuse(f.users.Named(f.name), q)
	if q.refused != "" {
		return ""
	}
	// A user that is losing its access could still read what the command writes, or overwrite it.
	isExposed := q.Writes() && slices.ContainsFunc(f.losers, q.concerns)
	if wasRefused || (f.ownChanged && q.checksRightsItself()) || isExposed {
		return errs.OutOfOrder(f.cause, q.Name)
	}
	return ""
}

// authorizeOrRefuse is like authorizeAs, but refuses the command if u is nil, because the user will have been deleted.
func (s *session) authorizeOrRefuse(u *acl.User, q *queued) {
	s.authorizeAs(u, q)
	if u == nil {
		q.refused = errs.NoAuth
	}
}

// checksRightsItself reports whether a command finds its keys while it runs, and so may look at its user's rights then.
func (q *queued) checksRightsItself() bool {
	return q.Route == commands.AsScript || q.IndexHooks != nil || (q.Reads() && !q.Spec.HasKeys())
}

// concerns reports whether a write may change a key to which u has access.
func (q *queued) concerns(u *acl.User) bool {
	keys, _ := q.Spec.AppendKeys(nil, q.args) // empty if the arguments are invalid
	hasAccess := func(key []byte) bool {
		budget := acl.Unlimited
		return u.AllowsKey(key, command.Access, &budget) || u.AllowsKey(key, command.Update, &budget)
	}
	return q.Route == commands.AsScript || len(keys) == 0 || slices.ContainsFunc(keys, hasAccess)
}

// losesRights reports whether a user may lose a right by a change from before to after, which is nil if the user is deleted. It compares the
// rules as words: no rule that allows something may disappear, and none that denies something may appear.
func (s *session) losesRights(before, after *acl.User) bool {
	if after == nil {
		return true
	}
	if after == before || after.Unrestricted() {
		return false
	}
	rules := func(u *acl.User) []string { return strings.Fields(u.Describe(s.node.Commands.Specs)) }
	oldRules, newRules := rules(before), rules(after)
	isLost := func(rule string) bool {
		return strings.ContainsAny(rule[:1], "+~%&(") && !slices.Contains(newRules, rule)
	}
	isNewDenial := func(rule string) bool { return rule[0] == '-' && !slices.Contains(oldRules, rule) }
	return slices.ContainsFunc(oldRules, isLost) || slices.ContainsFunc(newRules, isNewDenial) ||
		!slices.Equal(before.Databases(), after.Databases())
}
