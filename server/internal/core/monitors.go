package core

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/server/internal/access"
	"github.com/redraftdb/redraft/server/internal/tap"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A Monitor is a client that has sent MONITOR. It must be comparable. Its methods must not block: a machine's lock may be held.
type Monitor interface {
	// Show sends an encoded reply to the client.
	Show(line []byte)
	// Disconnect ends the client's session.
	Disconnect()
	// SeesAllNodes is false for a client in cluster mode, which monitors each node separately.
	SeesAllNodes() bool
}

// Monitors are the sessions that have sent MONITOR, on this node and on the others.
type Monitors struct {
	Count atomic.Int32 // length of list. Every command reads it
	// Tap exchanges lines with the other nodes. A record has the three numbers of a CallPosition, which are 0 for a command outside the log,
	// and then the line.
	Tap tap.Tap

	held *access.Holdback // the lines on their way to list

	mu    sync.Mutex
	list  []addedMonitor
	lines uint64               // how many lines have been passed to held
	shown map[int]CallPosition // by group: the last call that the monitors of all nodes have seen
}

type addedMonitor struct {
	Monitor
	after uint64 // the value of Monitors.lines when it was added
}

// A CallPosition identifies a command that the script of an entry has called. All members of the group report it, and the first report counts.
type CallPosition struct {
	Group int
	Index uint64 // of the entry
	Call  uint64 // counts from 1 in each entry
}

// Any reports whether a monitor on any node wants the commands of this node.
func (m *Monitors) Any() bool { return m.Count.Load() > 0 || m.Tap.Wanted() }

// Add adds a monitor.
func (m *Monitors) Add(s Monitor) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = append(m.list, addedMonitor{s, m.lines})
	m.Count.Store(int32(len(m.list)))
}

// Skip ignores what other members report about a group's entries up to index, which this node has applied. It is called after Add, because a
// member that lags would show the new monitor old scripts.
func (m *Monitors) Skip(group int, index uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.advance(CallPosition{group, index, math.MaxUint64})
}

// Remove removes a monitor, if it is there.
func (m *Monitors) Remove(s Monitor) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = slices.DeleteFunc(m.list, func(other addedMonitor) bool { return other.Monitor == s })
	if len(m.list) == 0 {
		m.shown = nil
	}
	m.Count.Store(int32(len(m.list)))
}

// Show sends a command to all monitors. source is the address of the client, or "lua" for a script.
func (m *Monitors) Show(db int, source string, args [][]byte) {
	m.showOwn(CallPosition{}, db, source, args)
}

// ShowLogged is like Show, but for a command that the script of an entry has called.
func (m *Monitors) ShowLogged(at CallPosition, db int, args [][]byte) { m.showOwn(at, db, "lua", args) }

func (m *Monitors) showOwn(at CallPosition, db int, source string, args [][]byte) {
	var header []byte
	for _, n := range [...]uint64{uint64(at.Group), at.Index, at.Call} {
		header = binary.AppendUvarint(header, n)
	}
	record := appendMonitorLine(header, time.Now(), db, source, args)
	if m.Tap.Wanted() {
		m.Tap.Emit(record)
	}
	m.show(at, record[len(header):], true)
}

// showRecord sends a record of another node to the monitors.
func (m *Monitors) showRecord(record []byte) {
	r := wire.NewReader(record)
	at := CallPosition{Group: int(r.Uvarint()), Index: r.Uvarint(), Call: r.Uvarint()}
	if !r.Failed() {
		m.show(at, record[len(record)-r.Len():], false)
	}
}

// show sends a line to this node's monitors, once their rights are confirmed. It keeps the line. isOwn is set if it comes from this node.
func (m *Monitors) show(at CallPosition, line []byte, isOwn bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.list) == 0 {
		return
	}
	isNew := m.advance(at)
	m.lines++
	number := m.lines
	added := m.held.Add(len(line), func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, s := range m.list {
			all := s.SeesAllNodes()
			if s.after < number && ((all && isNew) || (!all && isOwn)) {
				s.Show(line)
			}
		}
	})
	if !added {
		m.disconnectOwn()
	}
}

// advance records that a command has been shown, and returns false if it had been shown before. The caller holds the mutex.
func (m *Monitors) advance(at CallPosition) (isNew bool) {
	if at.Index == 0 {
		return true
	}
	if last := m.shown[at.Group]; cmp.Or(cmp.Compare(at.Index, last.Index), cmp.Compare(at.Call, last.Call)) <= 0 {
		return false
	}
	if m.shown == nil {
		m.shown = map[int]CallPosition{}
	}
	m.shown[at.Group] = at
	return true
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

// Disconnect disconnects all monitors, on all nodes.
func (m *Monitors) Disconnect() {
	m.Tap.Break()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.disconnectOwn()
}

// disconnectOwn disconnects the monitors of this node. The caller holds the mutex.
func (m *Monitors) disconnectOwn() {
	for _, s := range m.list {
		s.Disconnect()
	}
	m.list = nil
	m.Count.Store(0)
}
