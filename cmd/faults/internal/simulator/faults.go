package simulator

import (
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/inject"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/internal/workload"
	"github.com/redraftdb/redraft/fsm"
)

// A fault is a kind of fault that a plan may switch on.
type fault struct {
	name   string
	weight int // how likely it is, relative to the other faults that fit a plan
	inject func(*world, *inject.Injector)

	minNodes int
	needs    func(*Plan) bool  // reports whether a plan can have the fault; nil if any plan can
	settings map[string]string // the settings that it needs
	quiet    bool              // noise (see startNoise) would spoil its schedule
	long     bool              // it takes so long that a plan rarely has it twice
	// takesNodes means that a node loses its data or its membership. The cluster must have all its members beforehand (see awaitWhole), and
	// must not be reshaping.
	takesNodes bool
}

// upgradeFault is in each plan that begins at an earlier feature level, and in no other.
const upgradeFault = "upgrade"

// faults returns the table of faults.
func faults() []fault {
	oneGroup := func(p *Plan) bool { return !p.Sharded }
	sharded := func(p *Plan) bool { return p.Sharded && p.Nodes > 1 }
	withClocks := func(c clocks) func(*Plan) bool { return func(p *Plan) bool { return p.Clocks == c } }
	shortLog := map[string]string{"repl-backlog-size": smallBacklog}
	// Snapshots are taken only on request, because the next snapshot would repair, and so hide, what a faulty installation has broken.
	rareSnapshots := map[string]string{"repl-backlog-size": smallBacklog, "snapshot-entries": onRequest}
	onlyLog := map[string]string{"log-store": "wal", "snapshot-entries": onRequest} // so that damage seldom hits a snapshot
	return []fault{
		// Processes.
		{name: "kill", weight: 3, inject: shared(inject.KillSome)},
		{name: "kill-all", weight: 2, inject: shared(inject.KillAll)},
		{name: "stall", weight: 2, inject: shared(inject.PauseSome)},
		{name: "crash-at", weight: 5, inject: (*world).crashAt},
		{name: "impatient", weight: 1, inject: shared(inject.AbandonWrites), minNodes: 3, long: true},

		// The network.
		{name: "isolate", weight: 3, inject: shared(inject.Isolate), minNodes: 2},
		{name: "cut-off", weight: 8, inject: (*world).outlastListeners, minNodes: 3, needs: hasListeners, long: true},
		{name: "one-way", weight: 2, inject: shared(inject.OneWay), minNodes: 2},
		{name: "late", weight: 5, inject: shared(inject.AnswerLate), minNodes: 2},
		{name: "late-transfer", weight: 4, inject: shared(inject.TransferLate), minNodes: 2},
		{name: "flap", weight: 2, inject: shared(inject.Flap), minNodes: 2},
		{name: "partition", weight: 2, inject: shared(inject.Partition), minNodes: 3, long: true},
		{name: "links", weight: 3, inject: (*world).disturbLinks, minNodes: 2},

		// Zones.
		{name: zoneKill, weight: 1, inject: (*world).killZone, needs: hasZones},
		{name: zoneCut, weight: 1, inject: (*world).cutZone, needs: hasZones},

		// Disks.
		{name: "power", weight: 4, inject: shared(inject.LosePower)},
		{name: "slow-disk", weight: 4, inject: (*world).slowDisks},
		{name: "io-error", weight: 3, inject: (*world).failDisk},
		{name: "full-disk", weight: 2, inject: (*world).fillSome, minNodes: 3},
		{name: "short-disk", weight: 1, inject: (*world).leaveLittleSpace, minNodes: 3, long: true},
		{name: "full-disks", weight: 2, inject: (*world).fillAll, long: true, settings: map[string]string{"max-log-bytes": "8mb"},
			needs: storesLittle},
		{name: "damage", weight: 6, inject: shared(inject.DamageOne), minNodes: 3, takesNodes: true},
		{name: "corrupt-log", weight: 6, inject: shared(inject.CorruptBeforeElection), needs: isTrio, takesNodes: true, settings: onlyLog},
		{name: "emptied", weight: 3, inject: shared(inject.EmptyBeforeElection), minNodes: 3, takesNodes: true},

		// Snapshots.
		{name: "replay", weight: 2, inject: shared(inject.Replay)},
		{name: "install", weight: 3, inject: shared(inject.DisturbInstall), minNodes: 3, needs: oneGroup, settings: shortLog, long: true},
		{name: "install-crash", weight: 7, inject: (*world).crashInstalling, minNodes: 3, settings: rareSnapshots},
		{name: "late-snapshot", weight: 14, inject: shared(inject.DelaySnapshot), needs: suitsLateSnapshot, quiet: true, long: true,
			settings: rareSnapshots},

		// Slot moves.
		{name: "step", weight: 14, inject: shared(inject.DisturbStep), needs: sharded},
		{name: "restore-paused", weight: 12, inject: shared(inject.RestoreWhilePaused), minNodes: 3, needs: sharded},

		// Cross-group transactions.
		{name: "lag", weight: 60, inject: (*world).lag, needs: suitsLag},

		// Clocks.
		{name: "clocks-jump", weight: 30, inject: shared(inject.SetClocks), needs: withClocks(jumpingClocks)},
		{name: "wrong-clocks", weight: 40, inject: (*world).disturbClocks, needs: withClocks(minorityClocks)},

		// Operators.
		{name: "transfer", weight: 2, inject: shared(inject.Transfer), minNodes: 2},
		{name: "members", weight: 3, inject: shared(inject.ChangeMembers), minNodes: 2, needs: oneGroup, takesNodes: true},
		{name: "replace", weight: 3, inject: shared(inject.ReplaceDead), minNodes: 3, needs: sharded, takesNodes: true},
		{name: "rolling-replace", weight: 1, inject: shared(inject.ReplaceInTurn), minNodes: 3, takesNodes: true, long: true},
		{name: "terminate", weight: 2, inject: terminateTogether, minNodes: 3, takesNodes: true, quiet: true, long: true,
			settings: map[string]string{"shutdown-safe-timeout": "3600"}},
		{name: "visit", weight: 3, inject: (*world).visit, takesNodes: true, long: true},
		{name: "new-address", weight: 2, inject: (*world).changeAddresses, minNodes: 3, needs: isNewest, takesNodes: true},
		{name: "clone", weight: 3, inject: (*world).cloneOne, minNodes: 3, needs: isNewest, takesNodes: true},
		{name: "clone-all", weight: 1, inject: (*world).cloneAll, minNodes: 3, needs: isNewest, takesNodes: true},
		{name: upgradeFault, inject: (*world).upgrade},
	}
}

// faultNamed returns a fault from the table.
func faultNamed(name string) fault {
	all := faults()
	return all[slices.IndexFunc(all, func(f fault) bool { return f.name == name })]
}

// shared converts a fault from package inject to the type of fault.inject. Those faults are shared with the runs that use real processes.
func shared(f inject.Fault) func(*world, *inject.Injector) {
	return func(_ *world, i *inject.Injector) { f(i) }
}

// fits reports whether a plan may have the fault.
func (f *fault) fits(p *Plan) bool {
	if f.takesNodes && (p.Reshape || p.Clocks == minorityClocks) { // without one node, the wrong clocks may be a majority
		return false
	}
	if f.takesNodes && hasZones(p) { // the planner repairs a layout only while no slots move, and in a run they always do
		return false
	}
	return p.Nodes >= f.minNodes && (f.needs == nil || f.needs(p))
}

// schedule yields the faults of the plan.
func (w *world) schedule(yield func(inject.Fault) bool) {
	if w.plan.Noise {
		stopNoise := w.startNoise()
		defer stopNoise()
	}
	for number, name := range w.plan.Faults {
		f := faultNamed(name)
		if !yield(func(i *inject.Injector) { w.play(number+1, f, i) }) {
			return
		}
	}
}

// play injects one fault.
func (w *world) play(number int, f fault, i *inject.Injector) {
	if f.takesNodes {
		if err := w.awaitWhole(); err != nil {
			i.RecordViolation(err)
			return
		}
	}
	i.Note("fault %d: %s", number, f.name)
	f.inject(w, i)
	i.RecordViolation(testbed.Await("a node does not come back after "+f.name, w.restartExited))
}

// restartExited starts the nodes that were allowed to exit and have done so. It returns nil when all of them are ready, so that the next fault
// finds them running. From then on an exit is a violation again.
func (w *world) restartExited() (err error) {
	for _, n := range w.Nodes {
		if !n.MayExit() {
			continue
		}
		if notYet := n.Revive(); notYet != nil {
			err = fmt.Errorf("%s: %w", n.ID, notYet)
		}
	}
	if err != nil {
		return err
	}
	for _, n := range w.Nodes {
		n.AllowExit(false)
	}
	return nil
}

// awaitWhole waits until the cluster can tolerate the loss of any node.
func (w *world) awaitWhole() error {
	if err := w.Recover(); err != nil {
		return err
	}
	if !w.Spread {
		return nil
	}
	return w.AwaitComplete()
}

func terminateTogether(_ *world, i *inject.Injector) {
	inject.TerminateTogether(i, func(n *testbed.Node) { machineOf(n).process.terminate() })
}

// outlastListeners cuts a node off for longer than it may keep its subscribers or caches waiting. All other faults are over before that.
func (w *world) outlastListeners(i *inject.Injector) {
	limit := workload.StaleLimit
	if w.plan.hasWorkload("messages") {
		limit = workload.MessageDelay
	}
	inject.CutOff(i, limit+5*time.Second)
}

// hasListeners reports whether the plan has clients that check that they are not left without news.
func hasListeners(p *Plan) bool { return p.hasWorkload("messages") || p.hasWorkload("caches") }

func (w *world) disturbClocks(i *inject.Injector) { w.wrongClocks.Disturb(i) }

// suitsLateSnapshot reports whether a late snapshot can do harm: its receiver must hold the only reachable copy of some entries, and must
// have no newer snapshot. So nothing may make the nodes take snapshots.
func suitsLateSnapshot(p *Plan) bool {
	takesSnapshots := p.Backups || slices.ContainsFunc([]string{"backups", "bucket", "settings", "filler", "large"}, p.hasWorkload)
	return isTrio(p) && !p.WAN && !takesSnapshots
}

// storesLittle reports whether a few MiB are enough for each node's disk reserve. The reserve does not cover backups and the archive,
// because they belong on another disk.
func storesLittle(p *Plan) bool {
	return !p.hasWorkload("large") && !p.hasWorkload("feed") && !p.Backups
}

// isTrio reports whether the cluster is one group of three nodes, in which the vote of one follower decides an election.
func isTrio(p *Plan) bool { return p.Nodes == 3 && !p.Sharded }

// isNewest reports whether the cluster starts at the newest feature level.
func isNewest(p *Plan) bool { return p.Level == fsm.NewestLevel }
