package server

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/errs"
)

func monitorCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "monitor", Summary: "Show all commands that the clients of this node send", Since: "1.0.0", Group: "server",
			Flags:   command.Admin | command.NoScript | command.Loading | command.Stale,
			Handler: handler(monitorCommand),
			Hooks:   hooks{startsMessages: true},
			Differs: "Each node shows the commands of its own clients, and what the scripts in the log call."},
	}
}

// monitored sends a command of this session to the monitors. Administrative commands are not shown, as in Redis. Commands on data
// are shown when they are accepted, so a script is shown before the commands that it calls. Redis needs the flag SkipMonitor for
// that; here it has no effect.
func (s *session) monitored(e *commands.Info, db int, args [][]byte) {
	if s.srv.node.Monitors.Count.Load() > 0 && !e.Spec.Is(command.Admin) {
		s.srv.node.Monitors.Show(db, s.conn.source(), s.srv.redacted(e, args))
	}
}

// monitorCommand implements MONITOR. As in Redis, a second MONITOR gets no reply.
func monitorCommand(s *session, _ [][]byte, out reply.Sink) {
	switch {
	case s.inMulti:
		out.Error("ERR MONITOR isn't allowed for DENY BLOCKING client")
	case !s.monitoring && !s.isReplica():
		s.monitoring = true
		s.show(func(p *profile) { p.monitor = true })
		out.Status("OK")
		s.outbox.Enable()
		s.srv.node.Monitors.Add(monitorClient{s})
	}
}

// endMonitor ends MONITOR, if the session has sent it.
func (s *session) endMonitor() {
	if s.monitoring {
		s.monitoring = false
		s.srv.node.Monitors.Remove(monitorClient{s})
		s.show(func(p *profile) { p.monitor = false })
	}
}

// monitorGate refuses commands on data from monitors and replicas, because pauses do not apply to them.
func monitorGate(s *session, e *commands.Info, _ [][]byte) string {
	if (s.monitoring || s.isReplica()) && (e.Reads() || e.Writes() || e.Spec.Flags&(command.Write|command.MayReplicate) != 0) {
		return errs.ReplicaData
	}
	return ""
}

// monitorClient is a session as a core.Monitor.
type monitorClient struct{ session *session }

// Show implements core.Monitor.
func (m monitorClient) Show(line []byte) { m.session.outbox.PushBytes(line) }

// Disconnect implements core.Monitor. It ends the session in the background, because that may take long.
func (m monitorClient) Disconnect() { m.session.srv.node.Go(m.session.kill) }
