package router

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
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
func (r *Rights) Update(now *fsm.Access) { r.Access, r.Rules = now, r.userIn(now) }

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

// index returns the index of the entry up to which this node knew of all changes to users when it authorized the last command.
func (r *Rights) index() uint64 {
	if r.Access == nil {
		return 0
	}
	return max(r.Access.Index, r.upTo)
}

// renew carries an authorization over to the newer ACL state now, which includes the change at index. It returns false if the user's
// permissions have changed.
func (r *Rights) renew(now *fsm.Access, index uint64) bool {
	u := r.userIn(now)
	if r.Rules == nil || u == nil {
		return false
	}
	if u != r.Rules && !u.SameRights(r.Rules) {
		return false
	}
	r.Access = now
	r.Rules = u
	r.upTo = index
	return true
}

// recheckRights returns a failure if, as far as this node or its copy g knows, the user's permissions have changed since the last command
// was authorized. That can happen while the command waits.
func (c *Client) recheckRights(g *groups.Copy) errs.Failure {
	now := c.node.Access()
	switch {
	case c.Rights.Access == nil:
	case g.Number != core.RootGroup && g.UsersChangedAt() > c.Rights.index():
		return c.reauthorizeAfter(g.UsersChangedAt())
	case now != c.Rights.Access && !c.Rights.renew(now, now.Index): // this node has applied the change, and may not have a cluster yet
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
	now := c.node.Access()
	if c.Rights.Access == nil || now == c.Rights.Access {
		return calls
	}
	u := c.Rights.userIn(now)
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
