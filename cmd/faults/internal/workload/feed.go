package workload

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/mirror"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// Feed applies the change feed to another server, which must end up with the cluster's data. An additional client makes varied writes for
// the feed to carry. Prepare needs an empty cluster, and Check deletes keys.
type Feed struct {
	Target      *node.Node    // the server that receives the feed; it starts empty, and no fault reaches it
	KeepBytes   int64         // changes-keep-bytes
	Flushes     bool          // see writeVaried
	LatestStart time.Duration // the latest time at which a consumer that begins with COPY starts

	mirror                 *mirror.Mirror
	delay                  time.Duration // from the start of the load to the start of the consumer
	consumerErr, writerErr error
}

// Prepare implements Workload. It chooses whether the consumer begins with NOW or COPY. With NOW, the consumer gets its cursor here, while
// the cluster is still empty.
func (f *Feed) Prepare(l *Load) error {
	if err := l.needsLevel(onceLevel); err != nil {
		return err
	}
	rnd := l.newRand(-1)
	nodes := l.cluster.Nodes
	f.mirror = &mirror.Mirror{Target: f.Target, Dial: nodes[0].Dialer, Rand: rnd, Start: mirror.Now, Pace: l.Pace,
		Journaled: []string{history.JSONDocuments + ":", newerPrefix}, Sources: ruleSources(), Transient: transient, MaxLag: f.KeepBytes / 2}
	for _, n := range nodes {
		f.mirror.Nodes = append(f.mirror.Nodes, n.Addr)
	}
	if _, err := l.cluster.Ask("CONFIG", "SET", "changes-keep-bytes", strconv.FormatInt(f.KeepBytes, 10)); err != nil {
		return err
	}
	if rnd.IntN(2) == 0 {
		f.mirror.Start = mirror.Copy
		f.delay = time.Duration((0.2 + 0.8*rnd.Float64()) * float64(f.LatestStart))
		return nil
	}
	return f.mirror.CatchUp()
}

// ruleSources returns the source of each compaction rule that a workload may create, by its destination.
func ruleSources() map[string]string {
	sources := map[string]string{}
	for g := range ledger(ledgers) {
		sources[g.key("sums")] = g.key("samples")
	}
	for n := range testbed.StaticTags {
		sources[staticTypesPrefix(n)+"averages"] = staticTypesPrefix(n) + "series"
	}
	return sources
}

// Start implements Workload.
func (f *Feed) Start(l *Load) {
	writer := l.newClient("varied writes")
	l.spawn(func() {
		defer writer.ended.Store(true)
		f.writerErr = writer.writeVaried(f.Flushes)
	})
	l.spawn(func() {
		select {
		case <-time.After(f.delay):
			f.consumerErr = f.mirror.Follow(l.running)
		case <-l.running.Done():
		}
	})
}

// admit reports whether a client that fills the log may write that many bytes now. It returns true if f is nil, or was dropped from the
// run.
func (f *Feed) admit(bytes int) bool { return f == nil || f.mirror == nil || f.mirror.Admit(bytes) }

// Check implements Workload. It lets the consumer catch up, and compares the target server with the cluster.
func (f *Feed) Check(l *Load) error {
	err := f.consumerErr
	if err == nil {
		err = f.mirror.CatchUp()
	}
	if err == nil {
		err = f.matchVersion(l.cluster)
	}
	if err == nil {
		err = f.mirror.Compare()
	}
	if err != nil {
		err = fmt.Errorf("the feed: %w", err)
	}
	return errors.Join(err, f.writerErr)
}

// matchVersion makes the cluster compute digests as the target server does. Redis versions after 7.0 hash the scores of sorted sets in a
// different format.
func (f *Feed) matchVersion(c *testbed.Cluster) error {
	info, err := f.Target.Ask(testbed.Timeout, "INFO", "server")
	if err != nil {
		return err
	}
	version := "8.6"
	if strings.Contains(fmt.Sprint(info), "redis_version:7.0.") {
		version = "7.0"
	}
	_, err = c.Ask("CONFIG", "SET", "redis-version", version)
	return err
}

// String implements Workload.
func (f *Feed) String() string {
	return fmt.Sprintf("feed from %s, %d changes, %d consumer restarts", f.mirror.Start, f.mirror.Changes, f.mirror.Restarts)
}
