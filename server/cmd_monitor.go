package server

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/resp"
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

const monitorCallCost = 100 // units of push.Budget to format a command that a script calls

// monitors are the sessions that have sent MONITOR.
type monitors struct {
	count atomic.Int32 // length of list. Every command reads it

	mu   sync.Mutex
	list []*session
}

func (m *monitors) add(s *session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = append(m.list, s)
	m.count.Store(int32(len(m.list)))
}

func (m *monitors) remove(s *session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = slices.DeleteFunc(m.list, func(other *session) bool { return other == s })
	m.count.Store(int32(len(m.list)))
}

// show sends a command to all of them. source is the address of the client, or "lua" for a script.
func (m *monitors) show(db int, source string, args [][]byte) {
	line := appendMonitorLine(nil, time.Now(), db, source, args)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.list {
		s.outbox.PushBytes(line)
	}
}

// appendMonitorLine appends the status reply with which MONITOR shows a command.
func appendMonitorLine(dst []byte, at time.Time, db int, source string, args [][]byte) []byte {
	micros := strconv.Itoa(at.Nanosecond() / 1000)
	dst = append(dst, '+')
	dst = strconv.AppendInt(dst, at.Unix(), 10)
	dst = append(dst, '.')
	dst = append(dst, "000000"[len(micros):]...)
	dst = append(dst, micros...)
	dst = append(dst, " ["...)
	dst = strconv.AppendInt(dst, int64(db), 10)
	dst = append(dst, ' ')
	dst = append(dst, resp.OneLine(source)...) // the path of a socket may contain anything
	dst = append(dst, ']')
	size := 2 // of the end of the line
	for _, a := range args {
		size += 1 + command.QuotedLength(a)
	}
	dst = slices.Grow(dst, size)
	for _, a := range args {
		dst = append(dst, ' ')
		dst = command.AppendQuoted(dst, a)
	}
	return append(dst, '\r', '\n')
}

// monitored sends a command of this session to the monitors. Administrative commands are not shown, as in Redis. Commands on data
// are shown when they are accepted, so a script is shown before the commands that it calls. Redis needs the flag SkipMonitor for
// that; here it has no effect.
func (s *session) monitored(e *commandInfo, db int, args [][]byte) {
	if s.srv.monitors.count.Load() > 0 && !s.pinned && !e.spec.Is(command.Admin) {
		s.srv.monitors.show(db, s.conn.source(), s.srv.redacted(e, args))
	}
}

// calledByScript sends a command that a script has called to the monitors, or disconnects them if that takes too long. It is
// called with the machine's lock held.
func (g *group) calledByScript(spec *command.Spec, db int, args [][]byte) {
	m := &g.srv.monitors
	count := int(m.count.Load())
	if count == 0 || spec.Is(command.Admin) {
		return
	}
	size := 0
	for _, a := range args {
		size += 4 * len(a) // as long as it may become in quotes
	}
	if g.budget.Allow(push.MonitorShare, monitorCallCost+push.SendCost(count, size)) {
		m.show(db, "lua", args)
		return
	}
	g.srv.log.Warn("clients that monitor disconnected: it takes too long to show them what a script calls", "clients", count,
		"command", spec.FullName(), "entry", g.machine.Applying())
	m.disconnect()
}

// disconnect disconnects all of them.
func (m *monitors) disconnect() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.list {
		s.srv.done.Go(s.kill) // it may take long, and the machine's lock is held
	}
	m.list = nil
	m.count.Store(0)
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
		s.srv.monitors.add(s)
	}
}

// endMonitor ends MONITOR, if the session has sent it.
func (s *session) endMonitor() {
	if s.monitoring {
		s.monitoring = false
		s.srv.monitors.remove(s)
		s.show(func(p *profile) { p.monitor = false })
	}
}

// monitorGate refuses commands on data from monitors and replicas, because pauses do not apply to them.
func monitorGate(s *session, e *commandInfo, _ [][]byte) string {
	if (s.monitoring || s.isReplica()) && (e.reads() || e.writes() || e.spec.Flags&(command.Write|command.MayReplicate) != 0) {
		return errReplicaData
	}
	return ""
}
