package server

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/sentinel"
	"github.com/redraftdb/redraft/server/stats"
)

// sentinelUser is a client of the Sentinel port that has logged in as a user of the cluster. It implements sentinel.User.
//
// The port answers even when there is no leader or the node is still starting, so a login may have been checked against outdated users.
// Therefore the password is checked again whenever the user has changed.
type sentinelUser struct {
	node     *core.Node
	rules    *acl.User // the version of the user that last accepted the password
	password []byte
	client   string // for ACL LOG
}

// login implements sentinel.Options.Login.
func (p *sentinelPort) login(name string, password []byte, client string) sentinel.User {
	u := &sentinelUser{node: p.srv.node, rules: p.srv.node.Access().Users.Named(name), password: slices.Clone(password), client: client}
	if u.rules == nil {
		u.rules = acl.NewUser(name, 0, false) // so that refusing an unknown user takes as long as refusing a wrong password
	}
	if !u.rules.CheckPassword(password) || !u.Valid() {
		u.node.LogDenial(stats.Denial{Reason: "auth", Context: "toplevel", Object: "AUTH", User: name}, client)
		return nil
	}
	return u
}

// Name implements sentinel.User.
func (u *sentinelUser) Name() string { return u.rules.Name() }

// Valid implements sentinel.User. A user without a password cannot be used to bypass sentinel-password.
func (u *sentinelUser) Valid() bool {
	current := u.node.Access().Users.Named(u.Name())
	if current == nil {
		return false
	}
	changed := current != u.rules
	if changed && !current.CheckPassword(u.password) {
		return false
	}
	u.rules = current
	return !current.NoPass() || u.node.Config.Get("sentinel-password") == ""
}

// Refusal implements sentinel.User.
func (u *sentinelUser) Refusal(spec *command.Spec, args [][]byte) string {
	v := u.rules.Check(spec, args)
	if v.Reason == acl.Allowed {
		return ""
	}
	u.node.LogDenial(core.Denial(spec.FullName(), args, v, "toplevel", u.Name()), u.client)
	return u.node.Wording().Refusal(v.Reason, u.Name(), spec.FullName())
}

// MayListen implements sentinel.User.
func (u *sentinelUser) MayListen(name string, isPattern bool) bool {
	return u.rules.AllowsChannel([]byte(name), isPattern, new(acl.Unlimited))
}

// MayFailOver implements sentinel.User.
func (u *sentinelUser) MayFailOver() bool { return mayTransfer(u.node, u.rules) }

// mayTransfer reports whether a user may send RAFT TRANSFER.
func mayTransfer(node *core.Node, u *acl.User) bool {
	spec := node.Commands.Specs.Named("raft|transfer")
	args := [][]byte{[]byte("raft"), []byte("transfer")}
	return u.Check(spec, args).Reason == acl.Allowed
}
