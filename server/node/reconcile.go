package node

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// reconcile compares the configuration with the cluster, and may give the cluster its first password. The node must have caught up.
// wasAlone is set if the node was the only member when it started.
func reconcile(ctx context.Context, o *setup.Options, srv *server.Server, machine *fsm.Machine, wasAlone bool, log *slog.Logger) error {
	adoptPassword(ctx, o, srv, machine, wasAlone, log)
	if ctx.Err() != nil {
		return nil
	}
	if err := comparePassword(o.Config, machine); err != nil {
		return err
	}
	if err := (renaming{o.Config, machine, wasAlone}).reconcile(ctx, srv, log); err != nil {
		return err
	}
	compareParameters(o.Config, machine, log)
	compareUsers(srv, log)
	warnOfProtectedMode(o, machine, log)
	return nil
}

// adoptTimeout is how long adoptPassword keeps trying. After that, comparePassword stops the node.
const adoptTimeout = time.Minute

// mayAdoptPassword reports whether this node's requirepass may become the cluster's password. The cluster must not have a password. It must
// also be empty, or this node must have been its only member at startup. Otherwise one node with a mistake in its configuration could lock
// out the clients of all the others.
func mayAdoptPassword(o *setup.Options, machine *fsm.Machine, wasAlone bool) bool {
	current, _ := machine.Setting(fsm.ParamRequirePass)
	onlyNodeHasPassword := o.Config.Get(fsm.ParamRequirePass) != "" && current == "" && lacksPassword(machine)
	return onlyNodeHasPassword && (wasAlone || contents(machine) == "")
}

// adoptPassword makes this node's requirepass the cluster's password, if mayAdoptPassword allows it.
func adoptPassword(ctx context.Context, o *setup.Options, srv *server.Server, machine *fsm.Machine, wasAlone bool, log *slog.Logger) {
	password := o.Config.Get(fsm.ParamRequirePass)
	isSet := func() bool {
		value, _ := machine.Setting(fsm.ParamRequirePass)
		return value != ""
	}
	if !mayAdoptPassword(o, machine, wasAlone) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	proposed := false
	for ctx.Err() == nil && !isSet() {
		if !proposed {
			proposed = srv.SetReplicated(fsm.Setting{Name: fsm.ParamRequirePass, Value: password})
		}
		time.Sleep(catchUpPause)
	}
	if isSet() {
		log.Info("the cluster had no password, and now has the one in requirepass")
	}
}

// lacksPassword reports whether the default user of the cluster needs no password.
func lacksPassword(m *fsm.Machine) bool { return m.Access().Users.Named(acl.Default).NoPass() }

// warnOfProtectedMode logs which setting is missing if the node listens for clients on other machines, but would reject all of them.
func warnOfProtectedMode(o *setup.Options, machine *fsm.Machine, log *slog.Logger) {
	if !o.Config.Bool("protected-mode") || setup.OnLoopback(o.Addresses.Listen) || !lacksPassword(machine) {
		return
	}
	log.Warn("clients on other machines are refused, because there is no password (protected mode): " +
		o.HowToSet(fsm.ParamRequirePass, "PASSWORD") + ", and likewise on the other nodes. " +
		"`redis-cli CONFIG SET requirepass PASSWORD` on this machine sets it for the whole cluster without a restart")
}

// compareUsers warns if the users of the cluster differ from those in the configuration.
func compareUsers(srv *server.Server, log *slog.Logger) {
	if srv.UsersDiffer() {
		log.Warn("the users of the cluster differ from those in aclfile or in the configuration file, which have no effect; " +
			"ACL LOAD replaces the users of the cluster by those in aclfile")
	}
}

// comparePassword returns an error if requirepass in the file or the flags is not the password of the cluster. This is an error rather than
// a warning, because somebody may rely on that password.
func comparePassword(c *config.Config, m *fsm.Machine) error {
	const name = fsm.ParamRequirePass
	current, _ := m.Setting(name)
	if !c.Given(name) || c.Get(name) == current {
		return nil
	}
	return passwordError(current)
}

// passwordError returns the error for a node whose requirepass differs from clusterPassword.
func passwordError(clusterPassword string) error {
	const name = fsm.ParamRequirePass
	if clusterPassword == "" {
		return fmt.Errorf("%s is set, but the cluster has no such password: set it for all nodes with `CONFIG SET %s PASSWORD` at a node "+
			"that runs without this setting, and start this node again", name, name)
	}
	return fmt.Errorf("%s differs from the password of the cluster, which comes from the node that has created it, or from a later "+
		"change: give this node that password, and start it again. Afterwards CONFIG SET %s changes it for all nodes", name, name)
}

// compareParameters compares the replicated parameters in the file and the flags with the cluster's values, which take precedence. It logs
// a warning for each difference, except in the passwords and rename-command.
func compareParameters(c *config.Config, m *fsm.Machine, log *slog.Logger) {
	for _, s := range m.Settings() {
		isPassword := s.Name == fsm.ParamRequirePass || s.Name == fsm.ParamSourcePassword // this node needs its own masterauth to join
		if !c.Given(s.Name) || c.Get(s.Name) == s.Value || isPassword || s.Name == fsm.ParamRenames {
			continue
		}
		p, _ := c.Lookup(s.Name)
		if needed := p.LevelOf(c.Get(s.Name)); !m.HasLevel(needed) {
			log.Warn("a parameter has no effect, because the cluster lacks its feature level; when all nodes are upgraded, CONFIG SET "+
				s.Name+" changes it", "parameter", s.Name, "here", c.Get(s.Name), "cluster", s.Value, "needs_level", needed)
			continue
		}
		log.Warn("a parameter has a different value in the cluster, which is in force; CONFIG SET "+s.Name+" changes it",
			"parameter", s.Name, "here", c.Get(s.Name), "cluster", s.Value)
	}
}
