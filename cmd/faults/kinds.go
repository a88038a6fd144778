package faults

import "github.com/redraftdb/redraft/cmd/faults/internal/inject"

// Kind is a kind of run: the fault that is injected repeatedly, and what it needs.
type Kind struct {
	Name   string
	fault  inject.Fault
	tcp    bool   // real TCP between the nodes, where that is allowed
	disk   string // options of a tmpfs for each node; empty for none
	power  bool   // every node has a block device
	large  int    // if not 0, values of this many bytes are written continuously, so that the log grows
	clocks bool   // wall clocks are changed, so keys may expire at any time

	rolling      bool // a run counts only if at least inject.MinReplacements nodes were replaced
	lateSnapshot bool // a run counts only if a snapshot was delayed beyond a commit
	// snapshots is set for runs with small logs. Each run picks one of these values as the number of entries between snapshots.
	snapshots []string

	spread  bool // the cluster is sharded, and slots move all the time
	reshape bool // the run starts with one group, and the cluster is sharded, drained and gathered amid the faults
}

// small reports whether the nodes have small logs.
func (k *Kind) small() bool { return k.snapshots != nil }

// Kinds returns the kinds of runs, in the order in which they take turns. The kinds "mixed" and "rolling-replace" are meant for clusters
// whose nodes run different versions.
func Kinds() []Kind {
	const onRequest = "1000000" // more entries than a run has, so snapshots are only taken on request
	often := []string{"100", "300"}
	return []Kind{
		{Name: "pause", fault: inject.PauseSome},
		{Name: "late", fault: inject.OneOf(inject.AnswerLate, inject.AnswerLate, inject.TransferLate)},
		{Name: "partition", fault: inject.Partition, tcp: true, snapshots: often},
		{Name: "install", fault: inject.DisturbInstall, tcp: true, snapshots: []string{"200", onRequest}},
		{Name: "power", fault: inject.LosePower, power: true, snapshots: often},
		{Name: "damage", fault: inject.DamageOne, tcp: true, snapshots: []string{"300", "2000"}},
		{Name: "disk", fault: inject.FillSome, disk: "size=320m,mode=700", large: 192 << 10},
		{Name: "full", fault: inject.FillAll(8, 63), disk: "size=200m,mode=700", large: 512 << 10},
		{Name: "late-snapshot", fault: inject.DelaySnapshot, tcp: true, lateSnapshot: true, snapshots: []string{onRequest}},
		{Name: "mixed", clocks: true, fault: inject.OneOf(inject.KillSome, inject.KillAll, inject.PauseSome, inject.Isolate, inject.OneWay,
			inject.AnswerLate, inject.TransferLate, inject.Flap, inject.ChangeMembers, inject.SetClocks)},
		{Name: "rolling-replace", fault: inject.ReplaceInTurn, rolling: true, snapshots: often},
	}
}

// SpreadKinds returns the kinds of runs with a sharded cluster, in the order in which they take turns. Their program must be built with the
// tag seededbug.
func SpreadKinds() []Kind {
	often := []string{"100", "300"}
	kinds := []Kind{
		{Name: "step", fault: inject.DisturbStep},
		{Name: "reshape", reshape: true, fault: inject.OneOf(inject.DisturbStep, inject.DisturbStep, inject.DisturbStep, inject.KillSome,
			inject.KillAll, inject.PauseSome, inject.Isolate, inject.OneWay, inject.Transfer)},
		{Name: "pause", fault: inject.OneOf(inject.PauseSome, inject.AnswerLate, inject.TransferLate)},
		{Name: "power", fault: inject.LosePower, power: true, snapshots: often},
		{Name: "partition", fault: inject.OneOf(inject.Partition, inject.DisturbStep), tcp: true, snapshots: often},
		{Name: "rolling-replace", fault: inject.ReplaceInTurn, rolling: true, snapshots: often},
	}
	for at := range kinds {
		kinds[at].Name = "spread-" + kinds[at].Name
		kinds[at].spread = true
	}
	return kinds
}
