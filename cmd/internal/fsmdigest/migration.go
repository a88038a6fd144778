package main

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

const (
	sourceAddr    = "source.invalid:6379" // only stored in the state; nothing connects to it
	replicationID = "0123456789012345678901234567890123456789"
)

// A migration plays the leader of a cluster that follows a source server.
type migration struct {
	*node
	stream fsm.ForeignStream
}

// begin starts following the source. The first attempt fails if the cluster has keys.
func (m *migration) begin() {
	m.propose(fsm.FollowSource(sourceAddr))
	m.propose(m.expand("FLUSHALL").item())
	m.block()
	m.propose(fsm.FollowSource(sourceAddr))

	// A cluster that follows a source cannot be sharded.
	if m.machine.Source().Following() {
		m.propose(changeMap(clustermap.Step{SetMode: new(clustermap.Spread)}))
		m.propose(fsm.Leave(fsm.Attempt{To: 1, Number: 1, Slots: slotsOf(m.tag)}))
	}
}

// advance takes the next step: it loads a snapshot, applies the stream, or starts again after a failure.
func (m *migration) advance() {
	source := *m.machine.Source()
	m.record(topicCalls, "source", source.Stage.String(), source.Offset, source.Stopped, source.Incomplete(), source.CheckNotLoading())
	lostStream := source.Stage == fsm.SourceStreaming && source.ID == ""
	switch {
	case !source.Following() || source.Stopped != "" || m.oneIn(100):
		m.propose(fsm.FollowSource(sourceAddr))
	case source.Stage == fsm.SourceWaiting || (lostStream && m.oneIn(3)):
		m.propose(source.Load(m.newGeneration(), 1000))
	case m.oneIn(150):
		m.propose(source.Stop("the source has gone"))
	case m.oneIn(50):
		source.Offset++ // the wrong position imitates a stale step from an earlier leader
		m.propose(source.Apply(source.Offset+1, 0, nil))
	case source.Stage == fsm.SourceLoading && !m.oneIn(10):
		m.propose(source.Apply(source.Offset+100, 0, [][]byte{m.snapshotItem()}))
	case source.ID == "":
		m.stream = fsm.ForeignStream{}
		next := fsm.Source{ID: replicationID, Skipped: 1}
		next.SourcePosition = fsm.SourcePosition{Generation: m.newGeneration(), Offset: 5000}
		m.propose(source.Stream(next))
	default:
		m.applyStream(source.SourcePosition)
	}
}

// newGeneration returns a generation number that no step has used. It is far above the indexes of entries, because the machine itself uses
// those as generations.
func (m *migration) newGeneration() uint64 { return 1<<32 + m.unique() }

// snapshotItem returns the item that loads a library, a script or a key from the source's snapshot.
func (m *migration) snapshotItem() []byte {
	switch m.IntN(10) {
	case 0:
		return fsm.LoadedLibrary([]byte(library(fmt.Sprint("loaded", m.unique()))))
	case 1:
		return fsm.LoadedScript([]byte("return 1"))
	}
	key := fmt.Appendf(nil, "{%s}loaded:%d", m.tag, m.unique())
	deadline := pick(m.dice, []int64{-1, m.now - 1000, m.now + 3000})
	return fsm.LoadedKey(m.database(), key, pick(m.dice, m.payloads), deadline, m.Int64N(3)-1, m.IntN(3)-1)
}

// applyStream applies the next commands of the source's replication stream.
func (m *migration) applyStream(position fsm.SourcePosition) {
	var items [][]byte
	for range 1 + m.IntN(3) {
		translated, err := m.machine.Translate(&m.stream, m.foreignCommand())
		m.record(topicCalls, "translated", translated, err, m.stream.DB, m.stream.InMulti())
		items = append(items, translated...)
	}
	m.propose(position.Apply(position.Offset+100, m.stream.DB, items))
}

// end stops following the source. It first proposes cutovers that must fail, and in half of the calls a cutover that may succeed.
func (m *migration) end() {
	offset := m.machine.Source().Offset
	m.propose(fsm.CutOver("another ID", offset))
	m.propose(fsm.CutOver(replicationID, offset+1))
	if m.oneIn(2) {
		m.propose(fsm.CutOver(replicationID, offset))
		m.propose(fsm.CutOver(replicationID, offset+1))
	}
	m.propose(fsm.LeaveSource())
}

// foreignCommand returns a command of another server's replication stream or append-only file. Some of them fail.
func (n *node) foreignCommand() [][]byte {
	switch n.IntN(20) {
	case 0:
		return n.commands.readOrWrite().args
	case 1:
		return n.script(n.expand("SET <string> <n>"), false).args
	case 2, 3:
		return n.words(n.oneOf("PING|MULTI|EXEC|EXEC|DISCARD", "SELECT 0|0|1", "MULTI|EXEC"))
	case 4:
		return n.words(n.oneOf(
			"SELECT 99|x",
			"UNKNOWN|FUNCTION|GET OTHER",
			"LENGTH|INCRBY <string>",
			"CLUSTER FLUSHSLOT|SYNCSLOTS x|"+fmt.Sprint(slotOf(n.tag)),
			"TRIMSLOTS RANGES 1 0 4000",
			"FLUSHDB|SELECT|INCR",
			"XADD <stream> MAXLEN = 40 KEEPREF * field <n>",
			hashIndex,
		))
	}
	return n.expand(pick(n.dice, writeTemplates())).args
}
