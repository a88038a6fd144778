package node

import (
	"context"
	"log/slog"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// reconcile compares the configuration with the cluster, and may give the cluster its first password. The node must have caught up.
func reconcile(ctx context.Context, password startPassword, srv *server.Server, log *slog.Logger) error {
	o, machine := password.options, password.machine
	password.adopt(ctx, srv, log)
	if ctx.Err() != nil {
		return nil
	}
	if err := password.reconcile(log); err != nil {
		return err
	}
	if err := (renaming{o.Config, machine, password.wasAlone}).reconcile(ctx, srv, log); err != nil {
		return err
	}
	if err := server.ReconcileLogins(srv); err != nil {
		return err
	}
	compareParameters(o.Config, machine, log)
	compareUsers(srv, log)
	warnOfProtectedMode(o, machine, log)
	return nil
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
