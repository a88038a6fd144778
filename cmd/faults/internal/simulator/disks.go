package simulator

import (
	"context"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/simdisk"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// slowDisks slows down the syncs of some disks; see takesTime. Often machines then lose power, while a lot of data is written but not
// synced. Rarely, a disk hangs for so long that its node gives up.
func (w *world) slowDisks(i *inject.Injector) {
	slow := i.Minority()
	if i.Chance(40) {
		slow = i.Others(nil)[:1+i.Rand.IntN(len(i.Nodes))]
	}
	delay := i.Between(20*time.Millisecond, 600*time.Millisecond)
	duration := i.FaultDuration()
	if i.Chance(6) {
		delay, duration = 12*time.Second, 12*time.Second
	}
	i.Note("syncs of %v take %v", testbed.IDs(slow), delay)
	for _, n := range slow {
		n.AllowExit(delay > 10*time.Second)
		machineOf(n).timing.slowSync.Store(int64(delay))
	}
	time.Sleep(duration)
	for _, n := range slow {
		machineOf(n).timing.slowSync.Store(0)
	}
	i.Note("the disks are fast again")
	if i.Chance(60) {
		inject.LosePower(i)
	}
}

// failDisk makes one of the next operations of a disk fail, which may make the node exit. Sometimes the machine loses power after the node
// has restarted. That loses the data of a failed sync, unless the node has rewritten it.
func (w *world) failDisk(i *inject.Injector) {
	n := i.Minority()[0]
	m := machineOf(n)
	t := drawFailure(i)
	t.act = func(_ *process, e event) error {
		w.Journal.Note("an I/O error on %s: %v", n.ID, e)
		w.paths.add(pathIOError)
		return syscall.EIO
	}
	n.AllowExit(true)
	failed := m.await(t, 2*time.Second, func() {
		if i.Chance(50) {
			_, _ = n.Ask(time.Second, "BGSAVE")
		}
	})
	if !failed {
		i.Skip(n.ID + " has not come to the operation that was to fail")
		return
	}
	i.Wait(i.Between(100*time.Millisecond, 2*time.Second))
	if n.Ended() {
		w.restart(i, n)
		i.Wait(i.Between(0, 2*time.Second))
	}
	if i.Chance(40) {
		inject.LosePower(i)
	}
}

// drawFailure returns a trap for an operation that should fail.
func drawFailure(i *inject.Injector) *trap {
	if i.Chance(50) {
		return &trap{matches: isRareChange, skip: i.Rand.IntN(30)}
	}
	ops := []simdisk.Op{simdisk.Write, simdisk.SyncData, simdisk.SyncData, simdisk.Transact}
	op := ops[i.Rand.IntN(len(ops))]
	return &trap{matches: func(e event) bool { return e.op == op }, skip: i.Rand.IntN(3)}
}

// fillSome is like inject.FillSome, but with enough writes for the nodes to notice.
func (w *world) fillSome(i *inject.Injector) {
	stopWriting := w.writeHeavily()
	defer stopWriting()
	inject.FillSome(i)
}

// leaveLittleSpace leaves a minority of the disks with less free space than their nodes reserve, long enough for a leader to hand over the
// leadership.
func (w *world) leaveLittleSpace(i *inject.Injector) {
	short := i.Minority()
	i.Note("leave little space on %v", testbed.IDs(short))
	for _, n := range short {
		n.AllowExit(true)
		i.Fail(n.FillDisk(int64(1+i.Rand.IntN(3)) << 20))
	}
	i.Wait(i.Between(6*time.Second, 9*time.Second))
	i.Note("room again")
	for _, n := range short {
		i.Fail(n.FreeDisk())
	}
}

// fillAll leaves each disk only enough space for a few log segments per group, while a client writes much more.
func (w *world) fillAll(i *inject.Injector) {
	groups := 1
	if w.Spread {
		groups += min(len(w.Nodes), 4) // a node can be in more than three data groups while groups change their members
	}
	stopWriting := w.writeHeavily()
	defer stopWriting()
	inject.FillAll(2+groups, 4+3*groups)(i)
}

// writeHeavily makes the logs grow by a few MiB per second, until stop is called.
func (w *world) writeHeavily() (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	nodes := slices.Clone(w.Nodes)
	var writing sync.WaitGroup
	writing.Go(func() {
		for n := 0; ctx.Err() == nil; n++ {
			inject.WriteBallast(nodes[n%len(nodes)], n)
			time.Sleep(100 * time.Millisecond)
		}
	})
	return func() {
		cancel()
		writing.Wait()
	}
}
