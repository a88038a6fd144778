package uploader

import (
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

// A group takes its log with it when it is dropped. Its last moments can be restored only if that log has reached the bucket.
func TestPeriodsAroundDroppedGroup(t *testing.T) {
	for name, c := range map[string]struct {
		isNew, hasOutage bool // the group is created after the last checkpoint; the store is down until the group is gone
	}{
		"old group":                 {},
		"new group":                 {isNew: true},
		"old group, with an outage": {hasOutage: true},
		"new group, with an outage": {isNew: true, hasOutage: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T, store *objectstest.Memory) {
				m := newModel(t, store, "a", 1).startAll()
				if !c.isNew {
					m.addGroup()
				}
				m.work(22*time.Second, time.Second)
				if c.hasOutage {
					store.SetFault(outage)
				}
				if c.isNew {
					m.addGroup()
				}
				m.work(2*time.Second, time.Second)
				shortlyBefore := time.Now()
				m.work(2*time.Second, time.Second)
				m.dropGroup(1)
				store.SetFault(nil)
				m.work(time.Minute, time.Second)
				m.expectListed(shortlyBefore, !c.hasOutage)
				m.expectListed(time.Now().Add(-20*time.Second), true)
			})
		})
	}
}

// Group 0 may reach the bucket long before the first checkpoint.
func TestGroupDroppedBeforeFirstCheckpoint(t *testing.T) {
	simulate(t, func(t *testing.T, store *objectstest.Memory) {
		m := newModel(t, store, "a", 2)
		m.elect(1, -1)
		m.startAll()
		m.work(20*time.Second, time.Second)
		shortlyBefore := time.Now()
		m.work(2*time.Second, time.Second)
		m.dropGroup(1)
		m.work(time.Minute, time.Second)
		m.expectListed(shortlyBefore, false)
		m.expectListed(time.Now().Add(-20*time.Second), true)
	})
}

// addGroup creates a data group with slots. All nodes must be running.
func (m *model) addGroup() {
	l := &modelLog{model: m, first: 1, leader: 1}
	number := len(m.logs)
	m.change(func() { m.logs = append(m.logs, l) })
	m.write(number, 1)
	for i := range m.nodes {
		m.node(i).OpenGroup(number, l)
	}
}

// dropGroup removes a data group that has given away its slots from the map, and then from all nodes.
func (m *model) dropGroup(number int) {
	m.dropped.Store(int64(number))
	for i := range m.nodes {
		u := m.node(i)
		u.mu.Lock()
		g := u.groups[number]
		u.mu.Unlock()
		g.Close(m.t.Context())
	}
}

// expectListed checks whether a time is in one of the periods that can be restored.
func (m *model) expectListed(at time.Time, want bool) {
	m.t.Helper()
	b, groups := m.listings("")
	spans := b.Spans(groups)
	covers := func(s bucket.Span) bool { return s.From <= at.UnixMilli() && at.UnixMilli() <= s.To }
	if got := slices.ContainsFunc(spans, covers); got != want {
		m.t.Errorf("%s is listed: %v, want %v. The periods are %s", bucket.FormatTime(at.UnixMilli()), got, want, bucket.DescribeSpans(spans))
	}
}
