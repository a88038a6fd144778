package core

import (
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A Monitor is a client that has sent MONITOR. It must be comparable. Its methods must not block: a machine's lock may be held.
type Monitor interface {
	// Show sends an encoded reply to the client.
	Show(line []byte)
	// Disconnect ends the client's session.
	Disconnect()
}

// Monitors are the sessions that have sent MONITOR.
type Monitors struct {
	Count atomic.Int32 // length of list. Every command reads it

	mu   sync.Mutex
	list []Monitor
}

// Add adds a monitor.
func (m *Monitors) Add(s Monitor) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = append(m.list, s)
	m.Count.Store(int32(len(m.list)))
}

// Remove removes a monitor, if it is there.
func (m *Monitors) Remove(s Monitor) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = slices.DeleteFunc(m.list, func(other Monitor) bool { return other == s })
	m.Count.Store(int32(len(m.list)))
}

// Show sends a command to all monitors. source is the address of the client, or "lua" for a script.
func (m *Monitors) Show(db int, source string, args [][]byte) {
	line := appendMonitorLine(nil, time.Now(), db, source, args)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.list {
		s.Show(line)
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
	size := 2 // for the line ending
	for _, a := range args {
		size += 1 + command.QuotedLength(a)
	}
	dst = bigcopy.Grow(dst, size)
	for _, a := range args {
		dst = append(dst, ' ')
		dst = command.AppendQuoted(dst, a)
	}
	return append(dst, '\r', '\n')
}

// Disconnect disconnects all monitors.
func (m *Monitors) Disconnect() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range m.list {
		s.Disconnect()
	}
	m.list = nil
	m.Count.Store(0)
}
