package node

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// startPassword compares requirepass in the configuration of a starting node with the password of the cluster. The node must have caught
// up. The cluster's password is always the one in force.
//
// CONFIG SET changes the password without changing any node's flags or file, so a member must be able to start with an outdated
// requirepass. A difference is an error only where it shows a mistake:
//
//   - The node is a new member, which somebody has just configured.
//   - Since the node last started, its requirepass has changed, and the cluster's password has not. Whoever edited the configuration believes
//     that the new password is in force.
type startPassword struct {
	options     *setup.Options
	machine     *fsm.Machine
	wasAlone    bool // the node was the only member when it started
	isNewMember bool // see cluster.Node.IsNewMember
}

// passwordRecordFile is the name of a file in the data directory. It has the digests of the configured password and of the cluster's
// password, as they were when the node last started. No file means that both were empty.
const passwordRecordFile = "password.seen"

// adoptTimeout is how long adopt keeps trying.
const adoptTimeout = time.Minute

// configured returns the password in the node's configuration, and current returns that of the cluster. Both may be empty.
func (p startPassword) configured() string { return p.options.Config.Get(fsm.ParamRequirePass) }

func (p startPassword) current() string {
	password, _ := p.machine.Setting(fsm.ParamRequirePass)
	return password
}

// differs reports whether the configuration has a requirepass that is not the password of the cluster.
func (p startPassword) differs() bool {
	return p.options.Config.Given(fsm.ParamRequirePass) && p.configured() != p.current()
}

// mayAdopt reports whether this node's requirepass may become the cluster's password. The cluster must not have a password. It must
// also be empty, or this node must have been its only member at startup. Otherwise one node with a mistake in its configuration could lock
// out the clients of all the others.
func (p startPassword) mayAdopt() bool {
	onlyNodeHasPassword := p.configured() != "" && p.current() == "" && lacksPassword(p.machine)
	return onlyNodeHasPassword && (p.wasAlone || contents(p.machine) == "")
}

// adopt makes this node's requirepass the cluster's password, if mayAdopt allows it.
func (p startPassword) adopt(ctx context.Context, srv *server.Server, log *slog.Logger) {
	if !p.mayAdopt() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	proposed := false
	for ctx.Err() == nil && p.current() == "" {
		if !proposed {
			proposed = srv.SetReplicated(fsm.Setting{Name: fsm.ParamRequirePass, Value: p.configured()})
		}
		time.Sleep(catchUpPause)
	}
	if p.current() != "" {
		log.Info("the cluster had no password, and now has the one in requirepass")
	}
}

// check returns an error if the node must not start with its requirepass.
func (p startPassword) check() error {
	if !p.differs() {
		return nil
	}
	configured, current := p.recorded()
	onlyConfigurationChanged := configured != digestText(p.configured()) && current == digestText(p.current())
	if p.isNewMember || onlyConfigurationChanged {
		return passwordError(p.current())
	}
	return nil
}

// reconcile is like check, but also warns of an outdated requirepass, and updates passwordRecordFile.
func (p startPassword) reconcile(log *slog.Logger) error {
	if err := p.check(); err != nil {
		return err
	}
	if p.differs() {
		log.Warn("requirepass in this node's configuration has no effect, because the cluster has another password or none: " +
			"update the configuration, or change the password of all nodes with CONFIG SET requirepass")
	}
	if err := p.record(); err != nil {
		log.Warn("this node cannot record with which password it has started", "error", err)
	}
	return nil
}

func (p startPassword) recordPath() string {
	return filepath.Join(p.options.Config.Get("dir"), passwordRecordFile)
}

// digestText returns the digest of a password for passwordRecordFile. It is empty for an empty password.
func digestText(password string) string {
	if password == "" {
		return ""
	}
	return hex.EncodeToString(passwordDigest(password))
}

// recorded returns the digests in passwordRecordFile. A file that cannot be read counts as missing.
func (p startPassword) recorded() (configured, current string) {
	content, _ := os.ReadFile(p.recordPath())
	configured, current, _ = strings.Cut(string(content), " ")
	return configured, current
}

// record updates passwordRecordFile if a password has changed.
func (p startPassword) record() error {
	configured, current := digestText(p.configured()), digestText(p.current())
	oldConfigured, oldCurrent := p.recorded()
	if configured == oldConfigured && current == oldCurrent {
		return nil
	}
	return p.options.Disk.WriteFile(p.recordPath(), []byte(configured+" "+current))
}

// recordChange notes that the cluster's password has changed since the start. Even if it is changed back, the configuration may have got
// the password in between.
func (p startPassword) recordChange(log *slog.Logger) {
	if err := p.options.Disk.WriteFile(p.recordPath(), []byte(digestText(p.configured())+" changed")); err != nil {
		log.Warn("this node cannot record that the password has changed", "error", err)
	}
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
