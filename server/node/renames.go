package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
)

// A renaming compares a node's rename-command lines with the cluster's, after the node has caught up. No command can change the cluster's
// lines: as with Redis, changing them requires access to a node's configuration, and a restart.
type renaming struct {
	config   *config.Config
	machine  *fsm.Machine
	wasAlone bool // the node was the only member when it started
}

// differences lists the commands whose restriction exists only in the configuration, and those whose restriction exists only in the
// cluster.
func (r renaming) differences() (onlyHere, onlyCluster string) {
	here, _ := command.ParseRenames(r.config.Get(fsm.ParamRenames), nil) // the parameter has been validated
	cluster := r.machine.Renames()
	return strings.Join(here.Beyond(cluster), " "), strings.Join(cluster.Beyond(here), " ")
}

// replaces reports whether the node's lines differ from the cluster's, and should replace them. A node that is the only member may add
// restrictions without rename-command-override.
func (r renaming) replaces() bool {
	onlyHere, onlyCluster := r.differences()
	allowed := r.config.Bool("rename-command-override") || (r.wasAlone && onlyCluster == "")
	return onlyHere+onlyCluster != "" && allowed && r.machine.HasLevel(fsm.LevelRedis8)
}

// check returns an error if the configuration has a restriction that the cluster lacks and is not going to adopt. Somebody may be relying
// on that restriction.
func (r renaming) check() error {
	onlyHere, _ := r.differences()
	switch {
	case onlyHere == "" || r.replaces():
		return nil
	case !r.machine.HasLevel(fsm.LevelRedis8):
		return fmt.Errorf("%s needs feature level %d: upgrade all nodes without these lines. Then add them, and start one node with "+
			"`rename-command-override yes`", fsm.ParamRenames, fsm.LevelRedis8)
	}
	return fmt.Errorf("%s differs from the cluster for %s, so clients could call what this configuration forbids: give this node the "+
		"lines of the others, or start it once with `rename-command-override yes` to change the whole cluster",
		fsm.ParamRenames, onlyHere)
}

// reconcile replaces the cluster's lines if r.replaces returns true. Otherwise it reports any differences, as an error or a warning.
func (r renaming) reconcile(ctx context.Context, srv *server.Server, log *slog.Logger) error {
	onlyHere, onlyCluster := r.differences()
	if !r.replaces() {
		if onlyHere == "" && onlyCluster != "" {
			log.Warn("the cluster renames or disables commands that this node's configuration does not, and that stays in force; "+
				"`rename-command-override yes` changes the cluster", "commands", onlyCluster)
		}
		return r.check()
	}
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	proposed := false
	for r.replaces() {
		if ctx.Err() != nil {
			return fmt.Errorf("the cluster has not taken this node's lines of %s: %w", fsm.ParamRenames, ctx.Err())
		}
		if !proposed {
			proposed = srv.SetReplicated(fsm.Setting{Name: fsm.ParamRenames, Value: r.config.Get(fsm.ParamRenames)})
		}
		time.Sleep(catchUpPause)
	}
	log.Warn("this node's lines of rename-command have replaced those of the cluster", "added", onlyHere, "removed", onlyCluster)
	return nil
}
