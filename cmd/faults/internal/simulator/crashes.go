package simulator

import (
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/simdisk"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// This file crashes nodes at exact points of their work.

// drawCrashPoint returns a trap for a random crash point: one of the next changes to the disk, often of a rare kind, or one of the next log
// lines.
func drawCrashPoint(i *inject.Injector) *trap {
	opIn := func(ops ...simdisk.Op) func(event) bool {
		return func(e event) bool { return slices.Contains(ops, e.op) }
	}
	traps := []*trap{
		{matches: opIn(simdisk.SyncData), skip: 3},
		{matches: opIn(simdisk.Transact), skip: 3},
		{matches: opIn(simdisk.Rename, simdisk.Remove, simdisk.Link, simdisk.Mkdir), skip: 6},
		{matches: opIn(simdisk.Sync), skip: 12},
		{matches: isRareChange, skip: 40},
		{matches: opIn(""), skip: 8}, // a log line
	}
	t := traps[i.Rand.IntN(len(traps))]
	t.skip = i.Rand.IntN(t.skip) // the values above are upper limits
	return t
}

// isRareChange reports whether an event changes the disk, other than by one of the changes that happen all the time: log appends and writes
// of applied.json.
func isRareChange(e event) bool {
	name := filepath.Base(e.path)
	appendsToWAL := strings.HasSuffix(name, ".wal") && (e.op == simdisk.Write || e.op == simdisk.SyncData)
	isAppend := appendsToWAL || name == "log.db"
	return e.op != "" && e.op != simdisk.Read && !isAppend && !strings.HasPrefix(name, "applied.json")
}

// crash sets the trap t and calls each function in provoke. It kills the node when the trap springs, or after the timeout. Usually the
// machine loses power too.
func (w *world) crash(i *inject.Injector, n *testbed.Node, t *trap, timeout time.Duration, provoke ...func()) {
	losesPower := i.Chance(70)
	t.act = func(p *process, e event) error {
		w.Journal.Note("%s crashes at %v", n.ID, e)
		w.paths.add(pathCrashPoint)
		if losesPower {
			w.network.Abandon(p.machine.name)
		}
		p.kill()
		return nil
	}
	reached := machineOf(n).await(t, timeout, provoke...)
	if !reached {
		i.Note("%s did not reach the chosen point, and crashes now", n.ID)
	}
	if losesPower {
		i.Fail(n.LosePower(i.Rand))
	} else {
		n.Kill()
	}
}

// restart starts a node after a crash. Sometimes it crashes again while it recovers.
func (w *world) restart(i *inject.Injector, n *testbed.Node) {
	start := func() {
		i.Note("start %s", n.ID)
		i.Fail(n.Start())
	}
	for i.Chance(30) {
		w.crash(i, n, drawCrashPoint(i), time.Second, start)
	}
	start()
}

// crashAt crashes a node at a random point, often while it takes a snapshot. Sometimes all other machines lose their power at the same time.
func (w *world) crashAt(i *inject.Injector) {
	n := i.Minority()[0]
	var asking sync.WaitGroup
	defer asking.Wait()
	wantsSnapshot := i.Chance(60)
	w.crash(i, n, drawCrashPoint(i), 2*time.Second, func() {
		if wantsSnapshot {
			asking.Go(func() { _, _ = n.Ask(time.Second, "RAFT", "SNAPSHOT") })
		}
	})
	down := []*testbed.Node{n}
	if i.Chance(30) {
		i.Note("the others lose their power too")
		for _, other := range i.Others(n) {
			i.Fail(other.LosePower(i.Rand))
			down = append(down, other)
		}
	}
	i.Wait(i.Between(0, 2*time.Second))
	for _, n := range down {
		w.restart(i, n)
	}
	i.Wait(i.Between(0, 2*time.Second))
}

// crashInstalling keeps a node down until it needs snapshots, and usually crashes it at some point while it installs them.
func (w *world) crashInstalling(i *inject.Injector) {
	n := i.Others(nil)[0]
	outage := i.Stop(n)
	i.TruncateLogs(n)
	if i.Chance(25) {
		outage.End()
		i.Wait(i.Between(500*time.Millisecond, 2*time.Second))
		return
	}
	began := false // guarded by traps.mu
	t := &trap{skip: i.Rand.IntN(24), matches: func(e event) bool {
		began = began || (e.op == simdisk.Mkdir && strings.Contains(e.path, "snapshots/"))
		return began && isRareChange(e)
	}}
	if i.Chance(40) { // the snapshot is complete, and the old log is still there
		t = &trap{matches: func(e event) bool { return e.logged == "raft: copied to local snapshot" }}
	}
	w.crash(i, n, t, 3*time.Second, outage.End)
	i.Wait(i.Between(0, time.Second))
	w.restart(i, n)
}
