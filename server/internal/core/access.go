package core

import (
	"context"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/stats"
)

// Access returns the ACL users against which clients are checked. Normally these are the NewestUsers. Before Ready, the users from the
// configuration apply instead if the node has not received any users from a snapshot or the log yet, or if only the configuration requires
// a password.
func (n *Node) Access() *fsm.Access {
	ready := n.Ready.Load() // read first: if it is true, the machine has the cluster's users
	a := n.Machine.Access()
	if ready {
		return a
	}
	a = n.KnownUsers.Newest(a)
	onlyConfigNeedsAuth := a.Index != 0 && needsNoAuth(a) && !needsNoAuth(n.Start.ConfiguredAccess)
	if a.Index == 0 || onlyConfigNeedsAuth {
		return n.Start.ConfiguredAccess
	}
	return a
}

// NewestUsers returns the newest users that this node has applied. Before Ready, the machine may not have got back to them yet.
func (n *Node) NewestUsers() *fsm.Access {
	if n.Ready.Load() {
		return n.Machine.Access()
	}
	return n.KnownUsers.Newest(n.Machine.Access())
}

// AwaitUsers waits until this node has applied the change of the users at index, and has disconnected the clients that it concerns.
func (n *Node) AwaitUsers(ctx context.Context, index uint64) error {
	if n.Machine.Access().Index < index {
		return n.Cluster().WaitApplied(ctx, RootGroup, index)
	}
	n.Machine.Applied() // waits until the machine is unlocked: it publishes the users before it disconnects anybody
	return nil
}

// IsConfigured reports whether the configuration with which this node was started has a user of the same name as u, with the same
// passwords and at least the same rights.
func (n *Node) IsConfigured(u *acl.User) bool {
	configured := n.Start.ConfiguredAccess.Users.Named(u.Name())
	if configured == nil || !samePasswords(configured, u) {
		return false
	}
	return configured.Unrestricted() || configured.SameRights(u)
}

func samePasswords(a, b *acl.User) bool {
	isMissing := func(hash string) bool { return !slices.Contains(b.Passwords(), hash) }
	return a.NoPass() == b.NoPass() && len(a.Passwords()) == len(b.Passwords()) && !slices.ContainsFunc(a.Passwords(), isMissing)
}

func needsNoAuth(a *fsm.Access) bool { return a.Users.Named(acl.Default).NeedsNoAuth() }

// Denial returns the ACL LOG record for a command that decision v has denied.
func Denial(name string, args [][]byte, v acl.Decision, context, user string) stats.Denial {
	d := stats.Denial{Reason: v.Reason.Noun(), Context: context, Object: name, User: user}
	if v.Index > 0 {
		d.Object = string(args[v.Index])
	}
	return d
}

// Place returns the acl.Place for checking a command that runs in database db.
func (n *Node) Place(db int) acl.Place { return acl.Place{DB: db, Databases: n.Machine.Databases()} }

// Wording returns the wording of denials that redis-version selects.
func (n *Node) Wording() acl.Wording {
	return acl.Wording{NamesUser: n.Machine.Dialect().ACL.DenialsNameUser}
}

// DeniedScript adds the denial of a command in a script to ACL LOG. The log does not say which client ran the script.
func (n *Node) DeniedScript(user string, v acl.Decision, spec *command.Spec, args [][]byte) {
	n.LogDenial(Denial(spec.FullName(), args, v, "lua", user), "user="+user)
}

// LogDenial adds a denial to ACL LOG. client describes the client.
func (n *Node) LogDenial(d stats.Denial, client string) {
	n.Stats.Refusals.countDenial(d.Reason)
	n.Stats.ACLLog.Add(d, client, int(n.Config.Int("acllog-max-len")))
}
