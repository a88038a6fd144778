package server

import (
	"time"

	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/stats"
)

// The time of a command is its execution time. It does not include waiting: for the log and other nodes, for the consistency
// level of a read, or for an element to pop. LATENCY has events of its own for what waits for the cluster.

// commandTimer measures the commands of a session.
type commandTimer struct {
	execTimes output.Durations // execution times of the last write or read batch, or of the items proposed last
	waited    time.Duration    // part of the current command's duration that is not execution time; see untimed
}

// untimed calls wait and excludes its duration from the time of the current command.
func (t *commandTimer) untimed(wait func() string) string {
	started := time.Now()
	text := wait()
	t.waited += time.Since(started)
	return text
}

// countCall counts an executed command with its execution time in ns.
func (s *session) countCall(e *commands.Info, args [][]byte, ns int64) {
	if s.pinned { // the origin counts it
		s.member.times = append(s.member.times, ns)
		return
	}
	s.executed++
	e.Stats.Calls.Add(1)
	e.Stats.Nanos.Add(uint64(ns))
	s.srv.node.Stats.AddDuration(e, ns)
	if ns >= s.srv.node.Stats.SlowThreshold() {
		s.recordSlow(e, args, ns)
	}
}

// countCalls is countCall for several commands; args(i) returns the arguments of the i-th. It updates the counters once for
// successive calls of the same command.
func (s *session) countCalls(entries []*commands.Info, args func(i int) [][]byte, took output.Durations) {
	if s.pinned {
		s.member.times = append(s.member.times, took[:len(entries)]...)
		return
	}
	threshold := s.srv.node.Stats.SlowThreshold()
	for i := 0; i < len(entries); {
		e, from, sum := entries[i], i, int64(0)
		for ; i < len(entries) && entries[i] == e; i++ {
			sum += took[i]
			s.srv.node.Stats.AddDuration(e, took[i])
			if took[i] >= threshold {
				s.recordSlow(e, args(i), took[i])
			}
		}
		s.executed += i - from
		e.Stats.Calls.Add(uint64(i - from))
		e.Stats.Nanos.Add(uint64(sum))
	}
}

// recordSlow records a slow command for LATENCY and the slow log, each if its own threshold is reached.
func (s *session) recordSlow(e *commands.Info, args [][]byte, ns int64) {
	event := stats.EventCommand
	if e.Fast() {
		event = stats.EventFast
	}
	s.srv.node.Stats.Latencies.Add(event, time.Duration(ns))
	l := &s.srv.node.Stats.Slowlog
	if threshold := l.Threshold(); threshold >= 0 && ns/1000 >= threshold && e.LogsSlow() {
		l.Add(ns/1000, s.srv.redacted(e, args), s.conn.remote, s.profile().name)
	}
}
