package uploader

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A model is a cluster whose logs are slices, and whose leaders the test chooses. All its nodes have every committed entry at once.
type model struct {
	t     *testing.T
	store *objectstest.Memory
	id    string
	dirs  []string
	keep  time.Duration
	// isolated is 1 plus the number of a node that reaches only the store, or 0.
	isolated atomic.Int64
	// abandoned is the number of a data group that was lost and has left the map, or 0.
	abandoned atomic.Int64
	// dropped is the number of a data group that has given away its slots and has left the map, or 0.
	dropped atomic.Int64
	// joining is 1 plus the number of a node that does not know the other nodes yet, or 0.
	joining atomic.Int64

	mu    sync.Mutex
	nodes []*Uploader // nil for a node that is down
	logs  []*modelLog // by the number of the group
}

// A modelLog is the log of a group. The model's lock guards it.
type modelLog struct {
	model   *model
	entries []archive.Entry
	first   uint64 // the entries before it count as compacted
	leader  int    // -1 for none
}

func simulate(t *testing.T, test func(t *testing.T, store *objectstest.Memory)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, objectstest.NewMemory()) })
}

// newModel returns a cluster of three nodes that are not running yet. Node 0 leads group 0, node 1 leads group 1, and so on.
func newModel(t *testing.T, store *objectstest.Memory, id string, groups int) *model {
	m := &model{t: t, store: store, id: id, nodes: make([]*Uploader, 3)}
	for range m.nodes {
		m.dirs = append(m.dirs, storagetest.MemoryDir(t))
	}
	for number := range groups {
		m.logs = append(m.logs, &modelLog{model: m, first: 1, leader: number % len(m.nodes)})
		m.write(number, 1)
	}
	t.Cleanup(m.killAll)
	return m
}

// copy returns a cluster that is made from snapshots of all disks.
func (m *model) copy() *model {
	c := newModel(m.t, m.store, m.id, len(m.logs))
	m.mu.Lock()
	defer m.mu.Unlock()
	for number, l := range m.logs {
		c.logs[number].entries = slices.Clone(l.entries)
		c.logs[number].first = l.first
	}
	for i, dir := range m.dirs {
		if memo, err := os.ReadFile(filepath.Join(dir, memoFile)); err == nil {
			check(m.t, os.WriteFile(filepath.Join(c.dirs[i], memoFile), memo, 0o600))
		}
	}
	return c
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *model) startAll() *model {
	for i := range m.nodes {
		m.start(i)
	}
	return m
}

func (m *model) start(i int) {
	u := Start(Options{Store: m.store, Cluster: modelNode{m, i}, Addr: fmt.Sprint("node-", i), Dir: m.dirs[i],
		Interval: func() time.Duration { return 10 * time.Second }, Keep: func() time.Duration { return m.keep },
		LastDue: func(now time.Time) time.Time { return now.Truncate(time.Hour) }, Map: m.clusterMap, OpenBackup: m.openBackup,
		Log: slog.New(slog.NewTextHandler(m.t.Output(), nil))})
	for number, l := range m.logs {
		u.OpenGroup(number, l)
	}
	m.change(func() { m.nodes[i] = u })
}

func (m *model) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *model) node(i int) (u *Uploader) {
	m.change(func() { u = m.nodes[i] })
	return u
}

func (m *model) kill(i int) {
	if u := m.node(i); u != nil {
		m.change(func() { m.nodes[i] = nil })
		u.Abort()
		u.Close()
	}
}

// replace starts a node with an empty directory in place of node i.
func (m *model) replace(i int) {
	m.kill(i)
	m.dirs[i] = storagetest.MemoryDir(m.t)
	m.start(i)
}

func (m *model) killAll() {
	for i := range m.nodes {
		m.kill(i)
	}
}

func (m *model) elect(group, node int) { m.change(func() { m.logs[group].leader = node }) }

// compact removes all entries from the logs.
func (m *model) compact() {
	m.change(func() {
		for _, l := range m.logs {
			l.first = uint64(len(l.entries)) + 1
		}
	})
}

// write commits an entry with an item of some size.
func (m *model) write(group, size int) {
	data := entry.Append(nil, entry.Head{Timestamp: time.Now().UnixMilli(), Seed: rand.Uint64()}, [][]byte{make([]byte, size)})
	m.change(func() {
		l := m.logs[group]
		l.entries = append(l.entries, archive.Entry{Index: uint64(len(l.entries)) + 1, Term: 1, Kind: archive.Command, Data: data})
	})
}

// work writes to every group once per step.
func (m *model) work(d, step time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(step/2 + time.Millisecond) // not at the same moment as a round
		for number := range m.logs {
			m.write(number, 10)
		}
		time.Sleep(step/2 - time.Millisecond)
	}
}

func (m *model) clusterMap() *clustermap.Map {
	cm := new(clustermap.Map)
	m.change(func() { cm.LastGroup = len(m.logs) - 1 })
	for number := range cm.LastGroup + 1 {
		if int64(number) == m.dropped.Load() && number != 0 {
			continue
		}
		if int64(number) == m.abandoned.Load() && number != 0 {
			cm.Abandoned = append(cm.Abandoned, number)
			continue
		}
		cm.Groups = append(cm.Groups, clustermap.Group{Number: number, Slots: slots.Range(number, number), Members: []string{"any"}})
	}
	return cm
}

func timeOf(e archive.Entry) int64 {
	head, _, _ := entry.Decode(e.Data, nil)
	return head.Timestamp
}

// openBackup returns a backup whose content is its last entry.
func (m *model) openBackup(_ context.Context, group int) (Backup, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	last := m.logs[group].entries[len(m.logs[group].entries)-1]
	return Backup{io.NopCloser(strings.NewReader(string(last.Data))), int64(len(last.Data)), last.Index, timeOf(last)}, nil
}

func (l *modelLog) Range() (first, last uint64) {
	l.model.change(func() { first, last = l.first, uint64(len(l.entries)) })
	return first, last
}

func (l *modelLog) Read(index uint64) (e archive.Entry, err error) {
	if first, last := l.Range(); index < first || index > last {
		return e, errors.New("no such entry")
	}
	l.model.change(func() { e = l.entries[index-1] })
	return e, nil
}

func (l *modelLog) Skipped() []string { return nil }

func (l *modelLog) Confirm(context.Context) (index uint64, timestamp int64, err error) {
	timestamp = time.Now().UnixMilli() - 1 // another entry may follow in this millisecond
	_, index = l.Range()
	return index, timestamp, nil
}

// modelNode implements Cluster.
type modelNode struct {
	*model
	number int
}

func (n modelNode) ClusterID() string { return n.id }

func (n modelNode) Leads(group int) (leads bool) {
	n.change(func() { leads = n.logs[group].leader == n.number })
	return leads
}

func (n modelNode) ID() string { return fmt.Sprint(n.number) }

func (n modelNode) Members() (all, voters []string) {
	if int(n.joining.Load())-1 == n.number {
		return nil, nil
	}
	return []string{"0", "1", "2"}, []string{"0", "1", "2"}
}

// Ask waits for its timeout if the other node is down, as it does when a whole host is gone.
func (n modelNode) Ask(ctx context.Context, id string, request []byte) ([]byte, error) {
	to := int(id[0] - '0')
	isCut := n.isolated.Load() != 0 && slices.Contains([]int{n.number, to}, int(n.isolated.Load())-1)
	if u := n.node(to); u != nil && !isCut {
		return u.Answer(ctx, request)
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

func (m *model) branches() bucket.Branches {
	all, err := bucket.ReadBranches(m.t.Context(), m.store, func(err error) { m.t.Error(err) })
	check(m.t, err)
	return all
}

// listings returns the objects of a branch. The empty name stands for the branch that a restore would choose.
func (m *model) listings(name string) (*bucket.Branch, map[int]*bucket.Group) {
	m.t.Helper()
	b, err := m.branches().Choose(name, time.Time{})
	check(m.t, err)
	groups := map[int]*bucket.Group{}
	for number := range m.logs {
		groups[number], err = bucket.ListGroup(m.t.Context(), m.store, b.Name, number)
		check(m.t, err)
	}
	return b, groups
}

// expectRestorable checks that a branch has the model's history up to its checkpoint, and at both ends of every period that it claims
// to cover. It returns how old the checkpoint is, and those periods.
func (m *model) expectRestorable(name string) (age time.Duration, spans []bucket.Span) {
	m.t.Helper()
	b, groups := m.listings(name)
	checkpoint := b.Lease.Checkpoint
	spans = b.Spans(groups)
	if !slices.ContainsFunc(spans, func(s bucket.Span) bool { return s.From <= checkpoint.Time && checkpoint.Time <= s.To }) {
		m.t.Fatalf("the periods %v lack the checkpoint %v", spans, checkpoint)
	}
	for _, number := range slices.Sorted(maps.Keys(groups)) {
		source := &bucket.Source{Group: groups[number], Store: m.store, Confirmed: checkpoint.Groups[number].Reach}
		for _, s := range spans {
			m.expectHistory(source, number, s.From)
			m.expectHistory(source, number, s.To)
		}
		m.expectHistory(source, number, checkpoint.Time)
	}
	return time.Since(time.UnixMilli(checkpoint.Time)), spans
}

// expectHistory restores a group to a time, and compares what it reads with the log.
func (m *model) expectHistory(source *bucket.Source, group int, at int64) {
	m.t.Helper()
	var want []archive.Entry
	m.change(func() { want = slices.Clone(m.logs[group].entries) })
	var base bucket.Base
	for _, b := range source.Bases {
		if b.Time <= at {
			base = b
		}
	}
	if base.Name != "" {
		body, _, err := m.store.Open(m.t.Context(), base.Name)
		check(m.t, err)
		content, err := io.ReadAll(body)
		check(m.t, errors.Join(err, body.Close()))
		if string(content) != string(want[base.Index-1].Data) {
			m.t.Fatalf("%s is of another history", base.Name)
		}
	}
	r := source.NewReader(m.t.Context(), base.Index+1, func(err error) { m.t.Error(err) })
	defer r.Close()
	for _, wanted := range want[base.Index:] {
		if timeOf(wanted) > at {
			break
		}
		if e, err := r.Next(); err != nil || string(e.Data) != string(wanted.Data) {
			m.t.Fatalf("group %d at %s: entry %d is missing or wrong: %v", group, bucket.FormatTime(at), wanted.Index, err)
		}
	}
}

// expectCurrent checks that the only branch is at most one interval behind, and that all running nodes say so.
func (m *model) expectCurrent(name string) []bucket.Span {
	m.t.Helper()
	age, spans := m.expectRestorable(name)
	if age > 11*time.Second {
		m.t.Fatalf("the checkpoint is %v old", age)
	}
	for i := range m.nodes {
		if u := m.node(i); u != nil && (u.Status().Err != nil || u.Status().Age > 11*time.Second) {
			m.t.Fatalf("node %d reports %+v", i, u.Status())
		}
	}
	return spans
}

// expectProblem checks that all running nodes report a problem.
func (m *model) expectProblem(text string) {
	m.t.Helper()
	for i := range m.nodes {
		if u := m.node(i); u != nil && !strings.Contains(fmt.Sprint(u.Status().Err), text) {
			m.t.Fatalf("node %d reports %v, want %q", i, u.Status().Err, text)
		}
	}
}
