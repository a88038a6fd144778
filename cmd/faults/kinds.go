package faults

// Kind is a kind of run: the faults that are injected repeatedly, and what they need.
type Kind struct {
	Name   string
	inject func(*injector)
	tcp    bool   // real TCP between the nodes, where that is allowed
	disk   string // options of a tmpfs for each node; empty for none
	power  bool   // every node has a block device
	large  int    // size in bytes of the values that are written all the time, so that the log grows; 0 for none
	costly bool   // some clients send expensive commands
	bulk   bool   // some clients write values and transactions that go in parts, and add to large keys
	clocks bool   // wall clocks are set, so keys may expire at any time
	// wrongClocks: a minority of the wall clocks is wrong from the start, and no key may expire early.
	wrongClocks  bool
	impatient    bool // a run counts only if clients have given up on writes
	rolling      bool // a run counts only if nodes were replaced one after the other
	lateSnapshot bool // a run counts only if a snapshot was delayed beyond a commit
	// snapshots is set for runs with small logs. Each run takes a snapshot after a number of entries, which is one of these.
	snapshots []string

	spread  bool // the cluster is spread, and slots move all the time
	reshape bool // a spread run begins with one group, and the cluster is spread, drained and gathered amid the faults
}

// small reports whether the nodes have small logs.
func (k *Kind) small() bool { return k.snapshots != nil }

// Kinds returns the kinds of runs, in the order in which they take turns.
func Kinds() []Kind {
	const onRequest = "1000000" // more entries than a run has
	often := []string{"100", "300"}
	return []Kind{
		{Name: "kill", inject: (*injector).killSome},
		{Name: "pause", inject: (*injector).pauseSome},
		{Name: "isolate", inject: (*injector).isolate},
		{Name: "one-way", inject: (*injector).oneWay},
		{Name: "flap", inject: (*injector).flap},
		{Name: "kill-all", inject: (*injector).killAll},
		{Name: "members", inject: (*injector).changeMembers},
		{Name: "clocks", inject: (*injector).setClocks, clocks: true},
		{Name: "late", inject: (*injector).answerLate},
		{Name: "disk", inject: (*injector).fillSome, disk: "size=320m,mode=700", large: 192 << 10},
		{Name: "mixed", inject: (*injector).mix, clocks: true},
		{Name: "partition", inject: (*injector).partition, tcp: true, snapshots: often},
		{Name: "install", inject: (*injector).disturbInstall, tcp: true, snapshots: []string{"200", onRequest}},
		{Name: "power", inject: (*injector).losePower, power: true, snapshots: often},
		{Name: "damage", inject: (*injector).damageOne, tcp: true, snapshots: []string{"300", "2000"}},
		{Name: "full", inject: (*injector).fillAll, disk: "size=200m,mode=700", large: 512 << 10},
		{Name: "costly", inject: (*injector).killSome, costly: true},
		{Name: "wrong-clocks", inject: (*injector).disturbClocks, wrongClocks: true},
		{Name: "impatient", inject: (*injector).abandonWrites, impatient: true},
		{Name: "rolling-replace", inject: (*injector).replaceInTurn, rolling: true, snapshots: often},
		{Name: "large", bulk: true, inject: oneOf((*injector).killSome, (*injector).killAll, (*injector).pauseSome, (*injector).isolate,
			(*injector).flap, (*injector).transfer)},
		{Name: "late-snapshot", inject: (*injector).delaySnapshot, tcp: true, lateSnapshot: true, snapshots: []string{onRequest}},
		{Name: "clone", inject: cloneOne},
		{Name: "clone-all", inject: cloneAll},
	}
}

// mix injects a fault of another kind.
func (i *injector) mix() {
	all := []func(*injector){(*injector).killSome, (*injector).pauseSome, (*injector).isolate, (*injector).oneWay,
		(*injector).answerLate, (*injector).flap, (*injector).changeMembers, (*injector).setClocks}
	all[i.rnd.IntN(len(all))](i)
}

// SpreadKinds returns the kinds of runs with a spread cluster, in the order in which they take turns. Their program must be built with the
// tag seededbug.
func SpreadKinds() []Kind {
	step := Kind{Name: "step", inject: (*injector).disturbStep}
	often := []string{"100", "300"}
	kinds := []Kind{
		step,
		{Name: "reshape", inject: (*injector).mixSpread, reshape: true},
		{Name: "kill", inject: oneOf((*injector).killSome, (*injector).killSome, (*injector).killAll)},
		step,
		{Name: "cut", inject: oneOf((*injector).isolate, (*injector).oneWay, (*injector).flap)},
		{Name: "pause", inject: oneOf((*injector).pauseSome, (*injector).answerLate)},
		{Name: "damage", inject: (*injector).damageOne, tcp: true, snapshots: []string{"300", "2000"}},
		step,
		{Name: "replace", inject: (*injector).replaceDead},
		{Name: "clocks", inject: oneOf((*injector).setClocks, (*injector).disturbStep), clocks: true},
		{Name: "power", inject: (*injector).losePower, power: true, snapshots: often},
		{Name: "partition", inject: oneOf((*injector).partition, (*injector).disturbStep), tcp: true, snapshots: often},
		step,
		{Name: "wrong-clocks", inject: (*injector).disturbClocks, wrongClocks: true, reshape: true},
		{Name: "impatient", inject: (*injector).abandonWrites, impatient: true},
		{Name: "rolling-replace", inject: (*injector).replaceInTurn, rolling: true, snapshots: often},
		{Name: "large", inject: (*injector).mixSpread, bulk: true},
		{Name: "clone", inject: cloneOne},
		{Name: "clone-all", inject: cloneAll},
	}
	for at := range kinds {
		kinds[at].Name, kinds[at].spread = "spread-"+kinds[at].Name, true
	}
	return kinds
}

// mixSpread injects a fault after which all nodes still have their data.
func (i *injector) mixSpread() {
	oneOf((*injector).disturbStep, (*injector).disturbStep, (*injector).disturbStep, (*injector).killSome, (*injector).killAll,
		(*injector).pauseSome, (*injector).isolate, (*injector).oneWay, (*injector).transfer)(i)
}

// oneOf returns a function that injects a random one of some faults.
func oneOf(faults ...func(*injector)) func(*injector) {
	return func(i *injector) { faults[i.rnd.IntN(len(faults))](i) }
}
