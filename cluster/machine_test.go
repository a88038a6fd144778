package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/waitlock"
)

// testMachine is a Machine that keeps a map and the history of its changes. An item has the form KEY=VALUE. An item that begins
// with "!" makes Apply panic. A sink is a *testSink.
type testMachine struct {
	applyTime atomic.Int64 // how long each entry takes, in ns
	movingOut atomic.Bool

	mu            sync.Mutex
	state         testState
	due           int64
	noHistory     bool // the history stays empty
	failSnapshots bool // Snapshot returns an error
	failsEarly    bool // Restore returns an error before it has read anything
	// maxLoadable is the last index whose snapshot Restore accepts; 0 means that it accepts all.
	maxLoadable uint64
	newest      uint64
	neverPanics bool // items that begin with "!" are applied
	unloads     int  // calls of Unload
	maxItems    int  // how many items of an entry Apply applies; 0 means all

	applying, restoring waitlock.Mutex // while the test has locked one, Apply or Restore waits
	housekeeping        waitlock.Mutex // while the test has locked it, UploadedBytes waits
}

type testState struct {
	Index, Term uint64
	Clock       int64
	Level       uint64
	Skipped     []string
	Values      map[string]string
	History     []testEvent
}

type testEvent struct {
	Index uint64
	Item  string
}

// separator stands between the fields of a snapshot. No item may contain it.
const separator = "\x1e"

// snapshotTrailer is the last field of a snapshot, in JSON. So a snapshot that is cut short cannot be decoded.
type snapshotTrailer struct {
	State        testState // without its values and its history
	Keys, Events int
}

// encode returns a snapshot of s: its keys and values, its events, and a trailer. The values and the history may have many megabytes, for
// which JSON is too slow.
func (s testState) encode() ([]byte, error) {
	var fields []string
	for _, key := range slices.Sorted(maps.Keys(s.Values)) {
		fields = append(fields, key, s.Values[key])
	}
	for _, e := range s.History {
		fields = append(fields, strconv.FormatUint(e.Index, 10), e.Item)
	}
	t := snapshotTrailer{State: s, Keys: len(s.Values), Events: len(s.History)}
	t.State.Values, t.State.History = nil, nil
	trailer, err := json.Marshal(t)
	if err != nil {
		return nil, err
	}
	size := len(trailer)
	for _, field := range fields {
		size += len(field) + len(separator)
	}
	raw := make([]byte, 0, size)
	for _, field := range fields {
		raw = append(raw, field...)
		raw = append(raw, separator...)
	}
	return append(raw, trailer...), nil
}

// decodeState returns the state in a snapshot.
func decodeState(raw string) (testState, error) {
	fields := strings.Split(raw, separator)
	last := len(fields) - 1
	var t snapshotTrailer
	err := json.Unmarshal([]byte(fields[last]), &t)
	if err != nil {
		return testState{}, err
	}
	if 2*(t.Keys+t.Events) != last {
		return testState{}, fmt.Errorf("%d fields for %d keys and %d events", last, t.Keys, t.Events)
	}
	s := t.State
	s.Values = make(map[string]string, t.Keys)
	for pair := range slices.Chunk(fields[:2*t.Keys], 2) {
		s.Values[pair[0]] = pair[1]
	}
	for pair := range slices.Chunk(fields[2*t.Keys:last], 2) {
		index, err := strconv.ParseUint(pair[0], 10, 64)
		if err != nil {
			return testState{}, err
		}
		s.History = append(s.History, testEvent{index, pair[1]})
	}
	return s, nil
}

// testLevelKey is the key whose value is the machine's feature level.
const testLevelKey = "level"

func testLevelItem(level uint64) []byte { return fmt.Appendf(nil, "%s=%d", testLevelKey, level) }

// testSink records the items that were applied with this sink.
type testSink struct {
	mu    sync.Mutex
	items []string
}

func (s *testSink) applied() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.items...)
}

var errUnloadable = errors.New("the test does not allow this snapshot to be loaded")

func newTestMachine() *testMachine {
	return &testMachine{state: testState{Values: map[string]string{}}}
}

func (m *testMachine) ApplyAt(index, term uint64, timestamp int64, _ []int64, _ uint64, items [][]byte, local []any) int {
	m.applying.Lock()
	defer m.applying.Unlock()
	if d := m.applyTime.Load(); d > 0 {
		time.Sleep(time.Duration(d))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.step(index, term)
	if timestamp < m.state.Clock {
		panic(fmt.Sprintf("timestamp %d after %d", timestamp, m.state.Clock))
	}
	m.state.Clock = timestamp
	if m.due != 0 && m.due <= timestamp {
		m.due = 0
	}
	if len(local) != len(items) {
		panic(fmt.Sprintf("%d sinks for %d items", len(local), len(items)))
	}
	for i, item := range items {
		if m.maxItems > 0 && i == m.maxItems {
			return i
		}
		if item[0] == '!' && !m.neverPanics {
			panic(string(item))
		}
		text := string(item)
		key, value, _ := strings.Cut(text, "=")
		m.state.Values[key] = value
		if key == testLevelKey {
			m.state.Level, _ = strconv.ParseUint(value, 10, 64)
		}
		if !m.noHistory {
			m.state.History = append(m.state.History, testEvent{index, text})
		}
		if sink, ok := local[i].(*testSink); ok {
			sink.mu.Lock()
			sink.items = append(sink.items, text)
			sink.mu.Unlock()
		}
	}
	return len(items)
}

func (m *testMachine) Advance(index, term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.step(index, term)
}

// step records the entry that is applied. It panics if the entries are not in order.
func (m *testMachine) step(index, term uint64) {
	if index <= m.state.Index || term < m.state.Term {
		panic(fmt.Sprintf("entry %d of term %d after %d of %d", index, term, m.state.Index, m.state.Term))
	}
	m.state.Index, m.state.Term = index, term
}

func (m *testMachine) Applied() (index, term uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Index, m.state.Term
}

func (m *testMachine) Clock() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Clock
}

func (m *testMachine) FeatureLevels() (current, newest uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Level, m.newest
}

func (m *testMachine) Skip(index, term uint64, name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.step(index, term)
	m.state.Skipped = append(m.state.Skipped, name)
}

func (m *testMachine) Skipped() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Skipped
}

func (m *testMachine) Due() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.due
}

func (m *testMachine) Snapshot() (write func(io.Writer) error, release func(), err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failSnapshots {
		return nil, nil, errors.New("the test does not allow snapshots")
	}
	raw, err := m.state.encode()
	return func(w io.Writer) error {
		_, err := w.Write(raw)
		return err
	}, func() {}, err
}

func (m *testMachine) Restore(r io.Reader) error {
	m.restoring.Lock()
	defer m.restoring.Unlock()
	if m.failsEarly {
		return errUnloadable
	}
	raw, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	s, err := decodeState(string(raw))
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.maxLoadable > 0 && s.Index > m.maxLoadable {
		return errUnloadable
	}
	m.state = s
	return nil
}

func (m *testMachine) get(key string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Values[key]
}

func (m *testMachine) history() []testEvent {
	m.mu.Lock()
	defer m.mu.Unlock()
	return append([]testEvent(nil), m.state.History...)
}

// values returns a copy of the machine's map.
func (m *testMachine) values() map[string]string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.state.Values)
}

func (m *testMachine) disableHistory() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.noHistory, m.state.History = true, nil
}

func (m *testMachine) setFailSnapshots(yes bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failSnapshots = yes
}

func (m *testMachine) setDue(at int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.due = at
}

func (m *testMachine) Unload() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unloads++
}

// UploadedBytes is called in each round of housekeeping.
func (m *testMachine) UploadedBytes() int64 {
	m.housekeeping.Lock()
	defer m.housekeeping.Unlock()
	return 0
}

func (m *testMachine) MovingOut() bool { return m.movingOut.Load() }
