package core

import (
	"context"
	"log/slog"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/running"
)

// Overdue returns the oldest script if it has been running for longer than busy-reply-threshold, else nil.
func (n *Node) Overdue() *running.Script { return n.Scripts.Overdue(n.Settings.busyLimit()) }

// KillScripts stops the scripts, or the functions, that exceed busy-reply-threshold. It returns an error text for the client, or "" on
// success.
func (n *Node) KillScripts(functions bool) string {
	killed, obstacle := n.Scripts.TryKill(functions, n.Settings.busyLimit())
	switch {
	case killed:
		return ""
	case obstacle == nil:
		return errs.NotBusy
	case obstacle.Logged:
		return errs.Unkillable
	default:
		return errs.BusyText(obstacle)
	}
}

// Interrupted returns a function that reports whether a script that runs as a read must stop: it was killed, or the server is closing.
func (n *Node) Interrupted(r *running.Script) func() bool {
	return func() bool { return r.Killed() || n.Ctx.Err() != nil }
}

// CountCall counts a command that a script has called.
func (n *Node) CountCall(spec *command.Spec, rejected bool, problem string) {
	if problem != "" {
		n.Stats.Errors.Add(problem)
	}
	e := n.Commands.Of(spec)
	switch {
	case e == nil:
	case rejected:
		e.Stats.Shared.Rejected.Add(1)
	default:
		e.Stats.Shared.Calls.Add(1)
		if problem != "" {
			e.Stats.Shared.Failed.Add(1)
		}
	}
}

// LogScript logs a message from a script's redis.log call.
func (n *Node) LogScript(level int, text string) {
	levels := [...]slog.Level{slog.LevelDebug, slog.LevelInfo - 1, slog.LevelInfo, slog.LevelWarn}
	n.Log.Log(context.Background(), levels[level], text)
}
