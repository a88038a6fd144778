package server

import (
	"math"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/stats"
)

// The time of a command is its execution time. It does not include waiting: for the log and other nodes, for the consistency
// level of a read, or for an element to pop. LATENCY has events of its own for what waits for the cluster.

// durations are the execution times of successive commands, in ns.
type durations []int64

// padded returns t with n elements. Commands that were not executed or not measured count as 0.
func (t durations) padded(n int) durations {
	for len(t) < n {
		t = append(t, 0)
	}
	return t[:n]
}

func (t durations) sum() (d time.Duration) {
	for _, ns := range t {
		d += time.Duration(ns)
	}
	return d
}

// appendReads appends the execution times of calls that took d together. The machine measures only some calls (fsm.Call.Took);
// the others share the rest of d equally.
func (t durations) appendReads(calls []fsm.Call, d time.Duration) durations {
	others := 0
	for i := range calls {
		if calls[i].Took == 0 {
			others++
		}
		d -= time.Duration(calls[i].Took)
	}
	for i := range calls {
		if took := calls[i].Took; took > 0 {
			t = append(t, took)
		} else {
			t = append(t, int64(max(0, d))/int64(others))
		}
	}
	return t
}

// commandTimer measures the commands of a session.
type commandTimer struct {
	execTimes durations     // execution times of the last write or read batch, or of the items proposed last
	waited    time.Duration // part of the current command's duration that is not execution time; see untimed
}

// untimed calls wait and excludes its duration from the time of the current command.
func (t *commandTimer) untimed(wait func() string) string {
	started := time.Now()
	text := wait()
	t.waited += time.Since(started)
	return text
}

// countCall counts an executed command with its execution time in ns.
func (s *session) countCall(e *commandInfo, args [][]byte, ns int64) {
	if s.pinned { // the origin counts it
		s.member.times = append(s.member.times, ns)
		return
	}
	s.executed++
	e.stats.Calls.Add(1)
	e.stats.Nanos.Add(uint64(ns))
	s.srv.addDuration(e, ns)
	if ns >= s.srv.slowThreshold() {
		s.recordSlow(e, args, ns)
	}
}

// countCalls is countCall for several commands; args(i) returns the arguments of the i-th. It updates the counters once for
// successive calls of the same command.
func (s *session) countCalls(entries []*commandInfo, args func(i int) [][]byte, took durations) {
	if s.pinned {
		s.member.times = append(s.member.times, took[:len(entries)]...)
		return
	}
	threshold := s.srv.slowThreshold()
	for i := 0; i < len(entries); {
		e, from, sum := entries[i], i, int64(0)
		for ; i < len(entries) && entries[i] == e; i++ {
			sum += took[i]
			s.srv.addDuration(e, took[i])
			if took[i] >= threshold {
				s.recordSlow(e, args(i), took[i])
			}
		}
		s.executed += i - from
		e.stats.Calls.Add(uint64(i - from))
		e.stats.Nanos.Add(uint64(sum))
	}
}

// addDuration adds an execution time to the command's histogram, if latency-tracking is on.
func (m *monitoring) addDuration(e *commandInfo, ns int64) {
	if m.tracksLatency.Load() {
		e.stats.AddDuration(ns)
	}
}

// slowThreshold returns the execution time in ns from which on LATENCY or the slow log record a command.
func (m *monitoring) slowThreshold() int64 {
	threshold := int64(math.MaxInt64)
	if micros := m.slowlog.Threshold(); micros >= 0 && micros < math.MaxInt64/1000 {
		threshold = micros * 1000
	}
	if ms := m.latencies.Threshold(); ms > 0 {
		threshold = min(threshold, ms*int64(time.Millisecond))
	}
	return threshold
}

// recordSlow records a slow command for LATENCY and the slow log, each if its own threshold is reached.
func (s *session) recordSlow(e *commandInfo, args [][]byte, ns int64) {
	event := stats.EventCommand
	if e.fast() {
		event = stats.EventFast
	}
	s.srv.latencies.Add(event, time.Duration(ns))
	l := &s.srv.slowlog
	if threshold := l.Threshold(); threshold >= 0 && ns/1000 >= threshold && e.logsSlow() {
		l.Add(ns/1000, s.srv.redacted(e, args), s.conn.remote, s.profile().name)
	}
}
