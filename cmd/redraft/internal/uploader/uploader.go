// Package uploader keeps a cluster's archive in an object store up to date. Package bucket defines the objects.
//
// Every node runs an Uploader, but each entry is uploaded only once, by the leader of its group. The leader of group 0 coordinates the
// work in rounds:
//
//  1. It reads the lease. If another cluster holds it, nothing is uploaded. If it has expired, the cluster acquires it.
//  2. It polls all nodes. The poll permits them to write to the branch while the lease lasts, and has them save the next nonce. The leader
//     of each group uploads the entries that are waiting, and answers with its reach.
//  3. It renews the lease, with a checkpoint at the earliest reach.
//  4. It tells all nodes the result, so that each of them can report on the whole cluster.
//
// A new leader needs nothing from its predecessor: it lists the bucket, and continues where the chain ends. Followers keep the entries that
// are not uploaded yet, within the limits of their logs. No write ever waits for an upload.
//
//	coordinator.go  the rounds; acquire.go decides who may have the lease, and checkpoint.go what can be restored
//	poll.go         the messages between nodes, and how a node answers them
//	memo.go         what a node remembers across restarts
//	group.go        uploads one group; tail.go has the end of its chain, and bases.go its base backups
//	retention.go    deletes what has expired
package uploader

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/archive"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/periodic"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

const (
	// tick is how often a node checks whether it has anything to do.
	tick = time.Second
	// renewInterval is the longest time between two rounds. It leaves room for a round to fail before the lease expires.
	renewInterval = 10 * time.Second
	// lateAfter is how much older than Options.Interval the checkpoint may get before Status reports an error.
	lateAfter = 50 * time.Second
	// finalTimeout limits the last uploads of a node that shuts down, or of a group that it leaves. Before those, the node waits just as long
	// for a last checkpoint, and asks for it every urgeInterval.
	finalTimeout = 2 * time.Second
	urgeInterval = 50 * time.Millisecond
)

// Cluster is what an Uploader needs from its node.
type Cluster interface {
	ID() string
	ClusterID() string
	// Leads reports whether this node leads a group, as far as it knows.
	Leads(group int) bool
	// Members returns the IDs of all nodes, and of those that vote in group 0.
	Members() (all, voters []string)
	// Ask passes a request to Uploader.Answer on another node.
	Ask(ctx context.Context, id string, request []byte) ([]byte, error)
}

// Log has the entries of a group that this node has applied.
type Log interface {
	archive.Log
	// Confirm returns the group's present time in ms since the epoch, and an index that covers everything acknowledged before that time.
	Confirm(ctx context.Context) (index uint64, timestamp int64, err error)
}

// A Backup is an open backup of one group.
type Backup struct {
	io.ReadCloser
	Size  int64  // in bytes
	Index uint64 // the last entry that it includes
	Time  int64  // the timestamp of that entry, in ms since the epoch
}

// Options configure an Uploader. The functions are called each time their value is needed, from any goroutine.
type Options struct {
	Store      objects.Store
	Recipients encryption.Recipients
	Cluster    Cluster
	Addr       string // this node's address for clients

	Dir  string // the node's data directory
	Disk fileutil.Disk

	// Interval returns how long an acknowledged write may wait for its upload.
	Interval func() time.Duration
	// Keep returns how far back restores have to reach. 0 means that nothing is deleted.
	Keep func() time.Duration
	// LastDue returns the last time, not after now, for which a backup was scheduled. It returns zero if there is no schedule.
	LastDue func(now time.Time) time.Time
	Map     func() *clustermap.Map
	// OpenBackup opens a backup with everything that a group has acknowledged before the call.
	OpenBackup func(ctx context.Context, group int) (Backup, error)

	// Fatal receives any panic in a goroutine of the Uploader; see package panics.
	Fatal func(error)
	Log   *slog.Logger
}

// Status describes the uploads of the whole cluster, as far as this node knows.
type Status struct {
	Branch string // empty if it is not known
	// Restorable is the newest time to which the cluster can be restored, or zero.
	Restorable time.Time
	// Age is the time since then, by this node's monotonic clock. Without such a point, it is the time since the Uploader started.
	Age time.Duration
	Err error // why uploads fail or are late, or nil
}

// An Uploader does one node's part of the uploads. Its methods may be called from any goroutine.
type Uploader struct {
	Options
	memo      *memo
	baseTurns chan struct{} // holds a value during a base backup, so that a node buffers only one of them at a time
	urgent    chan struct{} // holds a value if some node has asked for a round; see poll.Urgent

	ctx     context.Context
	cancel  context.CancelCauseFunc
	running sync.WaitGroup

	mu     sync.Mutex // guards the fields below, and orders OpenGroup and Close
	groups map[int]*Group
	permit permit
	known  progress
	polled time.Time // when a coordinator on another node last polled this one, or when the Uploader started
	heard  time.Time // when any coordinator last polled this node, including its own
	// closeBy is when the last uploads have to end. It is zero until Close.
	closeBy time.Time
}

// A permit allows a node to write to a branch.
type permit struct {
	branch   string
	acquired string // see bucket.Lease; if it changes, others may have changed the bucket in between
	until    time.Time
}

// progress is what a node knows about the uploads of the cluster.
type progress struct {
	branch  string
	time    int64     // the time of the checkpoint, by the log's clock; 0 if there is none
	asOf    time.Time // the same moment by this node's clock
	problem string
}

// Start starts the uploads of a node, which must be a member of its cluster. The caller must call Close or Abort.
func Start(o Options) *Uploader {
	now := time.Now()
	u := &Uploader{Options: o, groups: map[int]*Group{}, baseTurns: make(chan struct{}, 1), urgent: make(chan struct{}, 1),
		known: progress{asOf: now}, polled: now, heard: now}
	u.memo = loadMemo(o.Disk, o.Dir, o.Store.URL(""), o.Cluster.ClusterID())
	u.ctx, u.cancel = context.WithCancelCause(context.Background())
	u.spawn(func() { (&coordinator{Uploader: u}).run(u.ctx) })
	return u
}

func (u *Uploader) spawn(f func()) { u.running.Go(panics.Guard(u.Fatal, f)) }

// nextTick returns a channel that receives a value at the next tick.
func nextTick() <-chan time.Time { return time.After(periodic.UntilNextMultiple(tick)) }

// errAborted ends the context of an Uploader that must not upload anything more.
var errAborted = errors.New("the uploads were aborted")

// Abort stops all uploads at once, as a crash would. The caller must still call Close.
func (u *Uploader) Abort() { u.cancel(errAborted) }

// Close tries briefly to upload the entries that are waiting, and returns when all work has stopped. The node must stay open until then.
func (u *Uploader) Close() {
	u.awaitCheckpoint()
	u.mu.Lock()
	u.closeBy = time.Now().Add(finalTimeout)
	u.cancel(nil)
	u.mu.Unlock()
	u.running.Wait()
	u.Store.Close()
}

// awaitCheckpoint waits briefly for a checkpoint that covers the present, unless the uploads are failing. The whole cluster may be stopping,
// and a checkpoint needs a majority of every group, so followers wait too.
func (u *Uploader) awaitCheckpoint() {
	began := time.Now()
	ctx, cancel := context.WithTimeout(u.ctx, finalTimeout)
	defer cancel()
	for known := u.progress(); ctx.Err() == nil && known.problem == "" && known.asOf.Before(began); known = u.progress() {
		u.pollAll(ctx, poll{Urgent: true}, always)
		select {
		case <-time.After(urgeInterval):
		case <-ctx.Done():
		}
	}
}

// finalContext returns the context for the last steps before a stop. It has ended already if the Uploader was aborted.
func (u *Uploader) finalContext() (context.Context, context.CancelFunc) {
	if errors.Is(context.Cause(u.ctx), errAborted) {
		return context.WithCancel(u.ctx)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.closeBy.IsZero() {
		return context.WithTimeout(context.Background(), finalTimeout)
	}
	return context.WithDeadline(context.Background(), u.closeBy)
}

// ledGroups returns the open groups that this node leads, ordered by number.
func (u *Uploader) ledGroups() (led []*Group) {
	u.mu.Lock()
	groups := maps.Clone(u.groups)
	u.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(groups)) {
		if u.Cluster.Leads(number) {
			led = append(led, groups[number])
		}
	}
	return led
}

// currentPermit returns the node's permit. ok is false if it has expired.
func (u *Uploader) currentPermit() (p permit, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.permit, time.Now().Before(u.permit.until)
}

func (u *Uploader) progress() progress {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.known
}

var (
	errNoRounds = errors.New("no node coordinates the uploads: check that the cluster has a leader, and that all nodes have the same " +
		"backup-url")
	errNothingYet = errors.New("nothing can be restored yet, because the first base backups have not been uploaded")
	errLate       = errors.New("the uploads cannot keep up with the writes, or a base backup is still being uploaded")
)

// Status returns the current state. It does not block.
func (u *Uploader) Status() Status {
	interval := u.Interval()
	u.mu.Lock()
	defer u.mu.Unlock()
	s := Status{Branch: u.known.branch, Age: time.Since(u.known.asOf)}
	if u.known.time != 0 {
		s.Restorable = time.UnixMilli(u.known.time)
	}
	switch {
	case u.known.problem != "":
		s.Err = errors.New(u.known.problem)
	case s.Age <= interval+lateAfter:
	case time.Since(u.heard) > lateAfter:
		s.Err = errNoRounds
	case u.known.time == 0:
		s.Err = errNothingYet
	default:
		s.Err = errLate
	}
	return s
}

// A backoff spaces out the attempts after a failure. The pause doubles from one tick up to renewInterval.
type backoff struct{ pause time.Duration }

// next returns how long to wait after another failure.
func (b *backoff) next() time.Duration {
	b.pause = min(max(tick, 2*b.pause), renewInterval)
	return b.pause
}

// isDue reports whether a task that runs on ticks should run now, if it is meant for the given time. It rounds to the nearest tick.
func isDue(at time.Time) bool { return time.Until(at) < tick/2 }
