package main

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
)

// inspect records the statistics and settings that a node can read from its machine.
func (n *node) inspect() {
	m := n.machine
	index, term := m.Applied()
	level, _ := m.FeatureLevels()
	n.record(topicCalls, "position", index, term, m.Applying(), level, m.Skipped(), m.SharedVersion(), m.Unloaded())
	n.record(topicCalls, "stats", m.Stats())

	libraries, functions := m.FunctionCounts()
	n.record(topicCalls, "contents", libraries, functions, m.HasIndexes(), m.UsesOtherDatabases(), m.Source(), m.Access().Index)

	digestIndex, digest := m.Digest()
	stateIndex, stateDigest := fsm.StateDigest(m)
	n.record(topicCalls, "digests", digestIndex, digest, stateIndex, stateDigest)

	n.record(topicReplicas, "position", m.Replication())
	n.record(topicFeed, "position", fsm.ChangeFeedOf(m).Position(), fsm.ChangeFeedOf(m).KeepMillis())
	n.inspectSettings()
}

func (n *node) inspectSettings() {
	m := n.machine
	events, eventsSet := m.Setting(fsm.ParamEvents)
	n.record(topicCalls, "settings", m.Settings(), events, eventsSet, m.WasSet(fsm.ParamRDBVersion))

	replicas, lag := m.MinReplicas()
	n.record(topicCalls, "limits", m.MaxMemory(), m.EvictionPolicy(), m.Tenacity(), m.MaxUpload(), m.ProtoMaxBulk(), replicas, lag)
	n.record(topicCalls, "modes", m.Databases(), m.AllChannels(), m.ImportMode(), m.AutoBalance(), m.MoveRate(), m.ReplicaPingPeriod())
	n.record(topicCalls, "dialect", m.Dialect().Release, m.Renames() != nil, len(m.Modules()), m.ForeignReadOptions().StreamExtras)
}

// inspectKeys records what DEBUG and CLUSTER report about the keys.
func (n *node) inspectKeys() {
	m := n.machine
	slot := slotOf(n.tag)
	keys, bytes := m.SlotBytes(slot)
	n.record(topicCalls, "slot", keys, bytes, m.CountKeysInSlot(uint16(slot)), m.BytesInSlot(uint16(slot)), m.KeysInSlot(uint16(slot), 10))

	for _, key := range n.words("<generic> <generic> <generic>") {
		text, found := m.DebugObject(0, key, n.Int64N(50))
		n.record(topicCalls, "object", key, text, found, m.DebugDigestValue(0, key))
	}

	var lengths []any
	cursor := m.ScanLengths(n.database(), 0, func(typ string, length int) { lengths = append(lengths, typ, length) })
	n.record(topicCalls, "lengths", cursor, lengths)

	if n.oneIn(5) {
		part := m.DebugDigestPart()
		n.record(topicCalls, "debug-digests", m.DebugDigest(), m.DigestSlots(slotsOf(n.tag)), m.DebugDigestWith([][]byte{part}))
	}
}

// copyFeedPage copies some keys, as a new consumer of the change feed does.
func (n *node) copyFeedPage() {
	if !n.machine.HasLevel(fsm.LevelOnce) {
		return
	}
	feed := fsm.ChangeFeedOf(n.machine)
	from := changefeed.Place{DB: n.database(), Cursor: uint64(slotOf(n.tag)) << 32}
	wants := func(key []byte) (wanted, more bool) { return len(key)%4 != 0, true }
	page, ok := feed.Page(from, 1+n.IntN(40), wants)
	n.record(topicFeed, "page", ok, page.Group, page.Offset, page.Next, page.Frames)

	page, ok = feed.PageBySize(page.Next, 10, wants, func(_ []byte, size int64) bool { return size < 500 })
	n.record(topicFeed, "page", ok, page.Group, page.Offset, page.Next, page.Frames)
	feed.Sync()
}
