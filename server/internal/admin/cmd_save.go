package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/health"
	"github.com/redraftdb/redraft/server/internal/session"
)

// Persistence implements SAVE and its variants, save points, and SHUTDOWN.
type Persistence struct {
	Node     *core.Node
	Groups   *groups.Set
	Health   *health.Checker
	Shutdown func(save, now bool) error // stops the process; see server.Options

	saving atomic.Bool // see InProgress

	mu        sync.Mutex
	cancelled *atomic.Bool // set to cancel the background snapshot; nil if none is running
}

// Commands declares the snapshot commands, and SHUTDOWN.
func (ps *Persistence) Commands() []*command.Spec {
	const admin = command.Admin | command.NoScript | command.NoAsyncLoading
	return []*command.Spec{
		{Name: "bgsave", Usage: "operation=[SCHEDULE | CANCEL]", Summary: "Take a snapshot of the data set in the background",
			Since: "1.0.0", Group: "server",
			Complexity: "O(1)", Flags: admin, Handler: session.Handler(ps.bgsaveCommand),
			Differs: "CANCEL, from Valkey, does not stop a snapshot that the node started in order to truncate its log."},
		{Name: "bgrewriteaof", Summary: "Take a snapshot in the background, and shorten the log", Since: "1.0.0", Group: "server",
			Complexity: "O(1)", Flags: admin, Handler: session.Handler(ps.bgrewriteaofCommand),
			Differs: "Same as BGSAVE: a snapshot replaces the beginning of the log, which corresponds to Redis' AOF."},
		{Name: "save", Summary: "Take a snapshot of the data set and wait for it", Since: "1.0.0", Group: "server",
			Complexity: "O(N) where N is the total number of keys in all databases", Flags: admin | command.NoMulti,
			Handler: session.Handler(ps.Save)},
		{Name: "lastsave", Summary: "Get the time of the last snapshot", Since: "1.0.0",
			Group: "server", Complexity: "O(1)", Flags: command.Loading | command.Stale | command.Fast,
			Categories: command.CatAdmin | command.CatDangerous, Tips: []string{"nondeterministic_output"},
			Handler: session.Handler(ps.lastsaveCommand), InScript: fsm.LastsaveInScript},
		{Name: "shutdown", Usage: "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT] [SAFE] [FAILOVER]",
			Summary: "Transfer leadership, and stop the server",
			Since:   "1.0.0", Group: "server",
			Complexity: "O(N) when saving, where N is the total number of keys in all databases when saving data, otherwise O(1)",
			Flags:      command.Admin | command.NoScript | command.Loading | command.Stale | command.NoMulti | command.AllowBusy,
			Handler:    session.Handler(ps.shutdownCommand),
			Differs: "SAFE, from Valkey, returns an error if a group would lose its majority. FAILOVER also works without cluster " +
				"mode, and overrides NOW."},
	}
}

// inBackground starts a snapshot. On success it replies with the given status.
func (ps *Persistence) inBackground(out reply.Sink, status string) {
	c := ps.Node.Cluster()
	switch {
	case c == nil:
		out.Error(errs.NotJoined)
	case !c.Status(core.RootGroup).SnapshotBegan.IsZero() || !ps.startSave(c):
		out.Error(errs.Snapshot)
	default:
		out.Status(status)
	}
}

func (ps *Persistence) bgsaveCommand(_ session.Caller, args [][]byte, out reply.Sink) {
	switch {
	case len(args) == 1 || (len(args) == 2 && command.IsWord(args[1], "SCHEDULE")):
		ps.inBackground(out, "Background saving started")
	case len(args) > 2 || !command.IsWord(args[1], "CANCEL"):
		out.Error(errs.Syntax)
	case ps.cancelSave():
		out.Status("Background saving cancelled")
	default:
		out.Error(errs.NoSave)
	}
}

// cancelSave cancels the snapshot that startSave started. It returns false if there is no such snapshot, or if the cluster cannot cancel
// snapshots.
func (ps *Persistence) cancelSave() bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if _, can := ps.Node.Cluster().(snapshotCanceller); !can || ps.cancelled == nil {
		return false
	}
	ps.cancelled.Store(true)
	return true
}

// A snapshotCanceller is a core.Cluster that can abort a snapshot while it is being written.
type snapshotCanceller interface {
	TakeSnapshotUnless(ctx context.Context, group int, cancelled *atomic.Bool) error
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
		err := ps.saveGroups(c.TakeSnapshot)
		ps.saving.Store(false)
		if err != nil {
			out.Error("ERR " + err.Error())
			return
		}
		out.Status("OK")
	}
}

// saveGroups takes a snapshot of each group that this node has a copy of. Group 0 comes last, so that LASTSAVE, which reports group 0's
// snapshot, changes only after the other groups have been saved.
func (ps *Persistence) saveGroups(take func(ctx context.Context, group int) error) (err error) {
	for _, g := range slices.Backward(ps.Groups.HostedGroups()) {
		failure := take(ps.Node.Ctx, g.Number)
		if g.Number == core.RootGroup {
			err = cmp.Or(err, failure)
		} else if failure != nil && g.Ctx.Err() == nil { // otherwise the node dropped the copy in the meantime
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

// shutdownCommand stops the process. Nothing is lost even if no snapshot is taken, because the log has every write.
func (ps *Persistence) shutdownCommand(caller session.Caller, args [][]byte, out reply.Sink) {
	var save, nosave, now, force, abort, safe, failover bool
	for _, a := range args[1:] {
		option, ok := map[string]*bool{"save": &save, "nosave": &nosave, "now": &now, "force": &force,
			"abort": &abort, "safe": &safe, "failover": &failover}[strings.ToLower(string(a))]
		if !ok {
			out.Error(errs.Syntax)
			return
		}
		*option = true
	}
	if (save && nosave) || (abort && len(args) > 2) {
		out.Error(errs.Syntax)
		return
	}
	if abort { // a shutdown that has begun cannot be aborted
		out.Error("ERR No shutdown in progress.")
		return
	}
	var err error
	if safe && !force {
		err = ps.checkSafe(caller)
	}
	if err == nil {
		err = ps.Shutdown(save, now && !failover)
	}
	if err != nil && !force {
		out.Error("ERR Errors trying to SHUTDOWN: " + err.Error())
		return
	}
	caller.CloseSilently()
}

// checkSafe returns an error if SHUTDOWN SAFE must not stop the node. As in Valkey, a single node outside cluster mode may stop.
func (ps *Persistence) checkSafe(caller session.Caller) error {
	if c := ps.Node.Cluster(); c != nil && ps.Node.ClusterMode == nil && len(c.Members(core.RootGroup)) == 1 {
		return nil
	}
	caller.HandOff()
	return ps.Health.CheckSafeToStop()
}

// SaveIfDue starts a snapshot if a save point is due.
func (ps *Persistence) SaveIfDue(now time.Time) {
	points, _ := config.ParseSavePoints(ps.Node.Config.Get("save")) // the value has been validated
	c := ps.Node.Cluster()
	if len(points) == 0 || c == nil || !ps.Node.Ready.Load() {
		return
	}
	lastSave := ps.LastSave()
	changes := ps.Node.Machine.Stats().Changes
	for _, g := range ps.Groups.HostedGroups()[1:] {
		changes += g.Machine.Stats().Changes
	}
	for _, p := range points {
		if changes >= p.Changes && changes > 0 && now.Sub(lastSave) >= p.After {
			ps.startSave(c)
			return
		}
	}
}

// startSave starts a snapshot in the background. It returns false if a requested snapshot is already in progress.
func (ps *Persistence) startSave(c core.Cluster) bool {
	take, cancelled := c.TakeSnapshot, new(atomic.Bool)
	if c, can := c.(snapshotCanceller); can {
		take = func(ctx context.Context, group int) error { return c.TakeSnapshotUnless(ctx, group, cancelled) }
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	started := ps.Node.StartTask(&ps.saving, func() {
		err := ps.saveGroups(take)
		if err != nil && cancelled.Load() {
			ps.Node.Log.Info("a client has cancelled the snapshot")
		} else if err != nil {
			ps.Node.Log.Error("snapshot failed", "error", err)
		}
		ps.mu.Lock()
		defer ps.mu.Unlock()
		ps.cancelled = nil
	})
	if started {
		ps.cancelled = cancelled
	}
	return started
}

// InProgress reports whether a snapshot that a client or a save point has asked for is being taken.
func (ps *Persistence) InProgress() bool { return ps.saving.Load() }
