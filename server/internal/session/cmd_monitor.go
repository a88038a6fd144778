package session

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
)

// MonitorCommands declares MONITOR.
func MonitorCommands() []*command.Spec {
	return []*command.Spec{
		{Name: "monitor", Summary: "Show all commands that the clients of this node send", Since: "1.0.0", Group: "server",
			Flags: command.Admin | command.NoScript | command.Loading | command.Stale, Handler: handler(monitorCommand),
			Hooks:   Hooks{StartsMessages: true},
			Differs: "Each node shows the commands of its own clients, and the commands called by scripts in the log."},
	}
}

// monitorCommand implements MONITOR. As in Redis, a second MONITOR gets no reply.
func monitorCommand(s *session, _ [][]byte, out reply.Sink) {
	switch {
	case s.batch.inExec:
		out.Error("ERR MONITOR isn't allowed for DENY BLOCKING client")
	case !s.subs.monitoring && !s.replica.isReplica():
		s.subs.monitoring = true
		s.status.show(func(p *profile) { p.monitor = true })
		out.Status("OK")
		s.outbox.Enable()
		s.node.Monitors.Add(monitorClient{s})
	}
}

// endMonitor ends MONITOR, if the session has sent it.
func (s *session) endMonitor() {
	if s.subs.monitoring {
		s.subs.monitoring = false
		s.node.Monitors.Remove(monitorClient{s})
		s.status.show(func(p *profile) { p.monitor = false })
	}
}

// monitorClient adapts a session to core.Monitor.
type monitorClient struct{ s *session }

// Show implements core.Monitor.
func (m monitorClient) Show(line []byte) { m.s.outbox.PushBytes(line) }

// Disconnect implements core.Monitor. It ends the session in the background, because that may take a long time.
func (m monitorClient) Disconnect() { m.s.node.Go(m.s.kill) }
