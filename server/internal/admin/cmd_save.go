package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/session"
)

// Persistence implements SAVE and its variants, save points, and SHUTDOWN.
type Persistence struct {
	Node     *core.Node
	Groups   *groups.Set
	Shutdown func(save, now bool) error // stops the process; see server.Options

	saving atomic.Bool // see InProgress
}

// Commands declares the commands about snapshots, and SHUTDOWN.
func (ps *Persistence) Commands() []*command.Spec {
	const admin = command.Admin | command.NoScript | command.NoAsyncLoading
	return []*command.Spec{
		{Name: "bgsave", Usage: "[SCHEDULE]", Summary: "Take a snapshot of the data set in the background", Since: "1.0.0", Group: "server",
			Complexity: "O(1)", Flags: admin, Handler: session.Handler(ps.bgsaveCommand)},
		{Name: "bgrewriteaof", Summary: "Take a snapshot in the background, and shorten the log", Since: "1.0.0", Group: "server",
			Complexity: "O(1)", Flags: admin, Handler: session.Handler(ps.bgrewriteaofCommand),
			Differs: "It does the same as BGSAVE: a snapshot replaces the beginning of the log, which corresponds to the AOF of Redis."},
		{Name: "save", Summary: "Take a snapshot of the data set and wait for it", Since: "1.0.0", Group: "server",
			Complexity: "O(N) where N is the total number of keys in all databases", Flags: admin | command.NoMulti,
			Handler: session.Handler(ps.Save)},
		{Name: "lastsave", Summary: "Get the time of the last snapshot", Since: "1.0.0",
			Group: "server", Complexity: "O(1)", Flags: command.Loading | command.Stale | command.Fast,
			Categories: command.CatAdmin | command.CatDangerous, Tips: []string{"nondeterministic_output"},
			Handler: session.Handler(ps.lastsaveCommand), InScript: fsm.LastsaveInScript},
		{Name: "shutdown", Usage: "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]", Summary: "Transfer leadership, and stop the server",
			Since: "1.0.0", Group: "server",
			Complexity: "O(N) when saving, where N is the total number of keys in all databases when saving data, otherwise O(1)",
			Flags:      command.Admin | command.NoScript | command.Loading | command.Stale | command.NoMulti | command.AllowBusy,
			Handler:    session.Handler(ps.shutdownCommand)},
	}
}

// inBackground starts a snapshot and replies with started, the text that Redis uses.
func (ps *Persistence) inBackground(out reply.Sink, started string) {
	c := ps.Node.Cluster()
	switch {
	case c == nil:
		out.Error(errs.NotJoined)
	case !c.Status(core.RootGroup).SnapshotBegan.IsZero() || !ps.startSave(c):
		out.Error(errs.Snapshot)
	default:
		out.Status(started)
	}
}

func (ps *Persistence) bgsaveCommand(_ session.Caller, args [][]byte, out reply.Sink) {
	if len(args) > 2 || len(args) == 2 && !strings.EqualFold(string(args[1]), "schedule") {
		out.Error(errs.Syntax)
		return
	}
	ps.inBackground(out, "Background saving started")
}

func (ps *Persistence) bgrewriteaofCommand(_ session.Caller, _ [][]byte, out reply.Sink) {
	ps.inBackground(out, "Background append only file rewriting started")
}

// Save implements SAVE and RAFT SNAPSHOT. It replies when each copy on this node has a new snapshot.
func (ps *Persistence) Save(_ session.Caller, _ [][]byte, out reply.Sink) {
	c := ps.Node.Cluster()
	switch {
	case c == nil:
		out.Error(errs.NotJoined)
	case !ps.saving.CompareAndSwap(false, true):
		out.Error(errs.Snapshot)
	default:
		err := ps.saveGroups(c)
		ps.saving.Store(false)
		if err != nil {
			out.Error("ERR " + err.Error())
			return
		}
		out.Status("OK")
	}
}

// saveGroups takes a snapshot of each group of which this node has a copy. Group 0 comes last, so that LASTSAVE changes at the end.
func (ps *Persistence) saveGroups(c core.Cluster) (err error) {
	for _, g := range slices.Backward(ps.Groups.HostedGroups()) {
		if failure := c.TakeSnapshot(ps.Node.Ctx, g.Number); g.Number == core.RootGroup {
			err = cmp.Or(err, failure)
		} else if failure != nil && g.Ctx.Err() == nil { // otherwise the node has given up the copy meanwhile
			err = fmt.Errorf("group %d: %w", g.Number, failure)
		}
	}
	return err
}

func (ps *Persistence) lastsaveCommand(_ session.Caller, _ [][]byte, out reply.Sink) {
	out.Int(ps.LastSave().Unix())
}

// LastSave returns when the newest snapshot on this node's disk was completed. If there is none, it returns when the server
// started, as in Redis.
func (ps *Persistence) LastSave() time.Time {
	if c := ps.Node.Cluster(); c != nil {
		if t := c.Status(core.RootGroup).LastSnapshot; !t.IsZero() {
			return t
		}
	}
	return ps.Node.Stats.Started
}

// shutdownCommand ends the process. Without a snapshot nothing is lost, because the log has every write.
func (ps *Persistence) shutdownCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	var save, nosave, now, force, abort bool
	for _, a := range args[1:] {
		word, ok := map[string]*bool{"save": &save, "nosave": &nosave, "now": &now, "force": &force,
			"abort": &abort}[strings.ToLower(string(a))]
		if !ok {
			out.Error(errs.Syntax)
			return
		}
		*word = true
	}
	if save && nosave || abort && len(args) > 2 {
		out.Error(errs.Syntax)
		return
	}
	if abort { // a shutdown that has begun cannot be aborted
		out.Error("ERR No shutdown in progress.")
		return
	}
	if err := ps.Shutdown(save, now); err != nil && !force {
		out.Error("ERR Errors trying to SHUTDOWN: " + err.Error())
		return
	}
	caller.CloseSilently()
}

// SaveIfDue starts a snapshot if a save point is due.
func (ps *Persistence) SaveIfDue(now time.Time) {
	points, _ := config.ParseSavePoints(ps.Node.Config.Get("save")) // its value has been checked
	c := ps.Node.Cluster()
	if len(points) == 0 || c == nil || !ps.Node.Ready.Load() {
		return
	}
	last, changes := ps.LastSave(), ps.Node.Machine.Stats().Changes
	for _, g := range ps.Groups.HostedGroups()[1:] {
		changes += g.Machine.Stats().Changes
	}
	for _, p := range points {
		if changes >= p.Changes && changes > 0 && now.Sub(last) >= p.After {
			ps.startSave(c)
			return
		}
	}
}

// startSave starts a snapshot in the background. It returns false if one that this node was asked for is in progress.
func (ps *Persistence) startSave(c core.Cluster) bool {
	return ps.Node.StartTask(&ps.saving, func() {
		if err := ps.saveGroups(c); err != nil {
			ps.Node.Log.Error("snapshot failed", "error", err)
		}
	})
}

// InProgress reports whether a snapshot that a client or a save point has asked for is being taken.
func (ps *Persistence) InProgress() bool { return ps.saving.Load() }
