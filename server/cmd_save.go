package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func saveCommands() []*command.Spec {
	const admin = command.Admin | command.NoScript | command.NoAsyncLoading
	return []*command.Spec{
		{Name: "bgsave", Usage: "[SCHEDULE]", Summary: "Take a snapshot of the data set in the background", Since: "1.0.0", Group: "server",
			Complexity: "O(1)", Flags: admin, Handler: handler(bgsaveCommand)},
		{Name: "bgrewriteaof", Summary: "Take a snapshot in the background, and shorten the log", Since: "1.0.0", Group: "server",
			Complexity: "O(1)", Flags: admin, Handler: handler(bgrewriteaofCommand),
			Differs: "It does the same as BGSAVE: a snapshot replaces the beginning of the log, which corresponds to the AOF of Redis."},
		{Name: "save", Summary: "Take a snapshot of the data set and wait for it", Since: "1.0.0", Group: "server",
			Complexity: "O(N) where N is the total number of keys in all databases", Flags: admin | command.NoMulti,
			Handler: handler(saveCommand)},
		{Name: "lastsave", Summary: "Get the time of the last snapshot", Since: "1.0.0",
			Group: "server", Complexity: "O(1)", Flags: command.Loading | command.Stale | command.Fast,
			Categories: command.CatAdmin | command.CatDangerous, Tips: []string{"nondeterministic_output"}, Handler: handler(lastsaveCommand), InScript: fsm.LastsaveInScript},
		{Name: "shutdown", Usage: "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]", Summary: "Transfer leadership, and stop the server",
			Since: "1.0.0", Group: "server", Complexity: "O(N) when saving, where N is the total number of keys in all databases when saving data, otherwise O(1)",
			Flags:   command.Admin | command.NoScript | command.Loading | command.Stale | command.NoMulti | command.AllowBusy,
			Handler: handler(shutdownCommand)},
	}
}

// inBackground starts a snapshot and replies with started, the text that Redis uses.
func (s *session) inBackground(out reply.Sink, started string) {
	c := s.srv.node.Cluster()
	switch {
	case c == nil:
		out.Error(errs.NotJoined)
	case !c.Status(core.RootGroup).SnapshotBegan.IsZero() || !s.srv.startSave(c):
		out.Error(errs.Snapshot)
	default:
		out.Status(started)
	}
}

func bgsaveCommand(s *session, args [][]byte, out reply.Sink) {
	if len(args) > 2 || len(args) == 2 && !strings.EqualFold(string(args[1]), "schedule") {
		out.Error(errs.Syntax)
		return
	}
	s.inBackground(out, "Background saving started")
}

func bgrewriteaofCommand(s *session, _ [][]byte, out reply.Sink) {
	s.inBackground(out, "Background append only file rewriting started")
}

func saveCommand(s *session, _ [][]byte, out reply.Sink) {
	c := s.srv.node.Cluster()
	switch {
	case c == nil:
		out.Error(errs.NotJoined)
	case !s.srv.saving.CompareAndSwap(false, true):
		out.Error(errs.Snapshot)
	default:
		err := s.srv.saveGroups(c)
		s.srv.saving.Store(false)
		if err != nil {
			out.Error("ERR " + err.Error())
			return
		}
		out.Status("OK")
	}
}

// saveGroups takes a snapshot of each group of which this node has a copy. Group 0 comes last, so that LASTSAVE changes at the end.
func (s *Server) saveGroups(c core.Cluster) (err error) {
	for _, g := range slices.Backward(s.groups.HostedGroups()) {
		if failure := c.TakeSnapshot(s.node.Ctx, g.Number); g.Number == core.RootGroup {
			err = cmp.Or(err, failure)
		} else if failure != nil && g.Ctx.Err() == nil { // otherwise the node has given up the copy meanwhile
			err = fmt.Errorf("group %d: %w", g.Number, failure)
		}
	}
	return err
}

func lastsaveCommand(s *session, _ [][]byte, out reply.Sink) { out.Int(s.srv.lastSave().Unix()) }

// lastSave returns when the newest snapshot on this node's disk was completed. If there is none, it returns when the server
// started, as in Redis.
func (s *Server) lastSave() time.Time {
	if c := s.node.Cluster(); c != nil {
		if t := c.Status(core.RootGroup).LastSnapshot; !t.IsZero() {
			return t
		}
	}
	return s.node.Stats.Started
}

// shutdownCommand ends the process. Without a snapshot nothing is lost, because the log has every write.
func shutdownCommand(s *session, args [][]byte, out reply.Sink) {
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
	if err := s.srv.options.Shutdown(save, now); err != nil && !force {
		out.Error("ERR Errors trying to SHUTDOWN: " + err.Error())
		return
	}
	s.silent, s.closing = true, true
}

// saveIfDue starts a snapshot if a save point is due.
func (s *Server) saveIfDue(now time.Time) {
	points, _ := config.ParseSavePoints(s.node.Config.Get("save")) // its value has been checked
	c := s.node.Cluster()
	if len(points) == 0 || c == nil || !s.node.Ready.Load() {
		return
	}
	last, changes := s.lastSave(), s.node.Machine.Stats().Changes
	for _, g := range s.groups.HostedGroups()[1:] {
		changes += g.Machine.Stats().Changes
	}
	for _, p := range points {
		if changes >= p.Changes && changes > 0 && now.Sub(last) >= p.After {
			s.startSave(c)
			return
		}
	}
}

// startSave starts a snapshot in the background. It returns false if one that this node was asked for is in progress.
func (s *Server) startSave(c core.Cluster) bool {
	return s.node.StartTask(&s.saving, func() {
		if err := s.saveGroups(c); err != nil {
			s.node.Log.Error("snapshot failed", "error", err)
		}
	})
}
