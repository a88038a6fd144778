package simulator

import (
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/workload"
	"github.com/redraftdb/redraft/fsm"
)

// A workloadKind is a workload that a plan may switch on.
type workloadKind struct {
	name    string
	percent int              // the percentage of suitable plans that get the workload
	fits    func(*Plan) bool // nil if every plan fits; it may depend on the workloads that come earlier in the table
	create  func(*world) (workload.Workload, error)
}

// workloads returns the table of workloads, in the order that workload.Options requires: "feed" must come first, and "moves" last, and
// "appends" must follow "backups" and "bucket".
func workloads() []workloadKind {
	hasLevelOnce := func(p *Plan) bool { return p.Level >= fsm.LevelOnce }
	hasLevelDefaults := func(p *Plan) bool { return p.Level >= fsm.LevelDefaults }
	return []workloadKind{
		{"feed", 25, hasLevelOnce, (*world).newFeed},
		{"registers", 100, nil, plain(new(workload.Registers))},
		{"pipelines", 60, hasLevelOnce, plain(new(workload.Pipelines))},
		{"searches", 35, hasLevelOnce, plain(new(workload.Searches))},
		{"queue", 40, nil, plain(new(workload.Queue))},
		{"pubsub", 35, nil, plain(new(workload.PubSub))},
		{"messages", 30, hasLevelDefaults, plain(new(workload.Messages))},
		{"caches", 25, hasLevelDefaults, plain(new(workload.Caches))},
		{"tokens", 35, hasLevelOnce, plain(new(workload.Tokens))},
		{"expiring-tokens", 60, func(p *Plan) bool { return !p.hasWorkload("tokens") }, plain(new(workload.ExpiringTokens))},
		{"large", 4, func(p *Plan) bool { return hasLevelOnce(p) && !p.hasWorkload("feed") }, plain(new(workload.Large))},
		{"costly", 4, func(p *Plan) bool { return !p.Sharded && !p.hasWorkload("feed") }, plain(new(workload.Costly))},
		{"filler", 15, nil, (*world).newFiller},
		{"settings", 35, nil, plain(new(workload.Settings))},
		{"digests", 50, nil, plain(new(workload.Digests))},
		{"backups", 20, nil, (*world).newBackups},
		{"bucket", 15, func(p *Plan) bool { return p.Clocks == rightClocks || p.Clocks == skewedClocks }, (*world).newBucket},
		{"appends", 70, spansGroups, (*world).newAppends},
		{"bank", 50, spansGroups, (*world).newBank},
		{"pops", 35, spansGroups, plain(new(workload.Pops))},
		{"limits", 30, isNewest, (*world).newLimits},
		{"flushes", 10, spansGroups, plain(new(workload.Flushes))},
		{"types", 50, func(p *Plan) bool { return p.Level >= fsm.LevelProduction }, plain(new(workload.Types))},
		{"times", 40, func(p *Plan) bool { return p.Level >= fsm.LevelDefaults }, (*world).newTimes},
		{"lasting", 100, func(p *Plan) bool { return p.Clocks == minorityClocks }, (*world).newLasting},
		{"moves", 100, func(p *Plan) bool { return p.Sharded }, (*world).newMoves},
	}
}

// plain returns the workloadKind.create function for a workload without settings.
func plain(w workload.Workload) func(*world) (workload.Workload, error) {
	return func(*world) (workload.Workload, error) { return w, nil }
}

// newWorkloads creates the workloads of the plan.
func (w *world) newWorkloads() (list []workload.Workload, err error) {
	for _, kind := range workloads() {
		if !w.plan.hasWorkload(kind.name) {
			continue
		}
		created, err := kind.create(w)
		if err != nil {
			return nil, err
		}
		list = append(list, created)
	}
	return list, nil
}

// newFeed returns the workload for the change feed. Its target is a separate single-node cluster, which stands in for a redis-server.
func (w *world) newFeed() (workload.Workload, error) {
	target, err := w.startApart("mirror", "")
	if err != nil {
		return nil, err
	}
	w.feed = &workload.Feed{Target: target.files, KeepBytes: 32 << 20, Flushes: w.rand.IntN(2) == 0, LatestStart: 10 * time.Second}
	return w.feed, nil
}

func (w *world) newFiller() (workload.Workload, error) {
	return &workload.Filler{Clients: 1, Bytes: 8 << 10, Pause: 2 * time.Millisecond, Feed: w.feed}, nil
}

func (w *world) newBackups() (workload.Workload, error) {
	return &workload.Backups{Restore: w.restore}, nil
}

func (w *world) newTimes() (workload.Workload, error) {
	p := w.plan
	clocksAgree := p.Clocks == rightClocks || p.Clocks == skewedClocks
	disksFill := slices.ContainsFunc(p.Faults, func(name string) bool { return name == "full-disk" || name == "full-disks" || name == "short-disk" })
	return &workload.Times{AcrossGroups: spansGroups(p) && clocksAgree, DisksFill: disksFill}, nil
}

func (w *world) newLasting() (workload.Workload, error) {
	return &workload.Lasting{BeganBehind: w.wrongClocks.BeganBehind}, nil
}

func (w *world) newLimits() (workload.Workload, error) {
	return &workload.Limits{Tokens: w.plan.keepsTokens()}, nil
}

func (w *world) newMoves() (workload.Workload, error) {
	return &workload.Moves{Reshape: w.plan.Reshape, LargeSlots: w.rand.IntN(5) == 0, Flushed: w.plan.hasWorkload("flushes")}, nil
}
