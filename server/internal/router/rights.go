package router

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// Rights holds a client's user, and the ACL state that authorized its last command.
type Rights struct {
	User       string
	Generation uint64      // the user's generation; a later user with the same name has a different one
	Access     *fsm.Access // nil until a command has been authorized
	Rules      *acl.User   // the user in Access; nil if it was deleted
	upTo       uint64      // index of the entry up to which the user is known to be unchanged
}

// Update sets the ACL state that authorizes the next commands.
func (r *Rights) Update(latest *fsm.Access) { r.Access, r.Rules = latest, r.userIn(latest) }

// userIn returns the client's user in an ACL state, or nil if it was deleted.
func (r *Rights) userIn(a *fsm.Access) *acl.User {
	if u := a.Users.Named(r.User); u != nil && u.Generation() == r.Generation {
		return u
	}
	return nil
}

// identity returns the acl.User.Identity of the client's user. For a deleted user it returns a number that no other user of that name has.
func (r *Rights) identity() uint64 {
	if r.Rules == nil {
		return r.Generation
	}
	return r.Rules.Identity()
}

// index returns the log index on which the last command's authorization is based: at that time, this node knew of all changes to users up
// to that index.
func (r *Rights) index() uint64 {
	if r.Access == nil {
		return 0
	}
	return max(r.Access.Index, r.upTo)
}

// renew carries an authorization over to the newer ACL state latest, which includes the change at index. It returns false if the user has
// been deleted, or its permissions have changed.
func (r *Rights) renew(latest *fsm.Access, index uint64) bool {
	u := r.userIn(latest)
	if r.Rules == nil || u == nil {
		return false
	}
	if u != r.Rules && !u.SameRights(r.Rules) {
		return false
	}
	r.Access = latest
	r.Rules = u
	r.upTo = index
	return true
}

// listsKeys reports whether a command replies with the names of keys that are not among its arguments, and uses no index.
func listsKeys(spec *command.Spec) bool {
	join := spec.Spread.Join
	return join == command.JoinKeys || join == command.JoinRandomKey || join == command.JoinByCursor || spec.Flags&command.NamesLinks != 0
}

// filteredUser returns the name of the user for whom the machine has to filter a list of keys, or "" if the client's user sees all keys.
func (c *Client) filteredUser() string {
	if u := c.Rights.userIn(c.node.Access()); u != nil && u.SeesAllKeys() {
		return ""
	}
	return c.Rights.User
}

// recheckRights returns a failure if, as far as this node or its copy g knows, the user's permissions have changed since the last command
// was authorized. That can happen while the command waits.
func (c *Client) recheckRights(g *groups.Copy) errs.Failure {
	latest := c.node.Access()
	switch {
	case c.Rights.Access == nil:
	case g.Number != core.RootGroup && g.UsersChangedAt() > c.Rights.index():
		return c.reauthorizeAfter(g.UsersChangedAt())
	case latest != c.Rights.Access && !c.Rights.renew(latest, latest.Index): // already applied, so no wait; the cluster may still be nil
		return errs.Rights
	}
	return ""
}

// reauthorizeAfter waits for the entry at index, which changed the ACL users. It returns a failure unless the user's rights are still the
// same.
func (c *Client) reauthorizeAfter(index uint64) errs.Failure {
	if c.awaitApplied(c.router.groups.Root, index) != nil || !c.Rights.renew(c.node.Access(), index) {
		return errs.Rights
	}
	return ""
}

// allowedReads reauthorizes reads if the users changed while the reads were waiting. It returns the reads that precede the first denied
// read. If the very first read is denied, allowedReads answers it with the error.
func (t *copyTarget) allowedReads(calls []Call) []Call {
	c := t.client
	latest := c.node.Access()
	if c.Rights.Access == nil || latest == c.Rights.Access {
		return calls
	}
	u := c.Rights.userIn(latest)
	if u == nil {
		calls[0].fail(errs.Rights)
		return nil
	}
	for i := range calls {
		call := &calls[i]
		if v := u.CheckAt(c.node.Place(call.DB), call.Spec, call.Args); v.Reason != acl.Allowed {
			if i == 0 {
				c.conn.Denied(call.Info, call.Args, v)
				call.fail(errs.Failure(c.node.Wording().Refusal(v.Reason, u.Name(), call.Name)))
			}
			return calls[:i]
		}
	}
	return calls
}
