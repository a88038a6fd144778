package main

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
)

// This file contains the work that leaders and operators do between client commands.

// serveReplicas switches the replication stream on, or keeps it alive. The stream switches itself off when repl-backlog-ttl is short.
func serveReplicas(n *node) {
	if n.oneIn(2) {
		n.propose(fsm.StartReplication())
	} else {
		n.propose(fsm.PingReplicas())
	}
}

// buildIndexes takes a step in building the incomplete search indexes. If an index stalls, it takes another step without that index.
func buildIndexes(n *node) {
	if !n.machine.BuildsIndexes() {
		return
	}
	room := pick(n.dice, []int64{1, 1 << 30})
	answer := n.apply(fsm.Limited(fsm.BuildIndexes(), n.dataSize()+room, ""))
	if answer != "OK" {
		n.propose(fsm.BuildOtherIndexes([]string{answer}))
	}
}

// evict lets the machine choose keys by its policy, and deletes them.
func evict(n *node) {
	victims := n.machine.Choose(&n.eviction, n.Int64N(50), n.Uint64(), 1+n.Int64N(300))
	n.record(topicCalls, "victims", victims)
	items := [][]byte{fsm.Evict(0, n.words("<generic>"))}
	for _, v := range victims {
		items = append(items, fsm.Evict(v.DB, [][]byte{v.Key}))
	}
	n.proposeAll(items...)
}

// flush empties or swaps databases, or empties some slots.
func flush(n *node) {
	h := logitem.Header{DB: n.database(), Author: n.author()}
	c := n.expand(n.oneOf("FLUSHDB|FLUSHALL", "FLUSHDB|FLUSHALL ASYNC|OTHER", "SWAPDB 0|1 1|2", "SWAPDB 0|1|x 1|2|99|x"))
	if n.machine.HasLevel(fsm.LevelGroups) && n.oneIn(3) {
		h.Partial = true
		c = n.expand("FLUSHDB|FLUSHALL " + n.oneOf(slotsOf(n.tag).String(), slots.All().String()))
	}
	item := h.Append(nil, c.args)
	if n.machine.HasLevel(fsm.LevelOnce) && n.oneIn(4) {
		token := n.newToken(c)
		item = token.AppendItem(nil, 0, false, item)
	}
	n.proposeAll(item)
	if n.oneIn(10) {
		n.propose(pick(n.dice, [][]byte{fsm.DropIndexes(), fsm.FlushFunctions()}))
	}
}

// maintain runs one of several minor tasks that are not listed as separate activities of an episode.
func maintain(n *node) {
	m := n.machine
	n.doOneOf([]activity{
		{200, func() { n.applyEntry(nil, nil) }},
		{100, func() { n.record(topicCalls, "tidied", m.Tidy(n.IntN(200))) }},
		{15, func() { n.propose(fsm.TakeDigest()) }},
		{30, func() { passOn(n) }},
		{15, func() { beginTerm(n) }},
		{10, func() { proposeOutOfPlace(n) }},
		{5, m.RefuseTails},
		{1, func() { skipEntry(n) }},
	})
}

// proposeOutOfPlace proposes an item that the leader should reject, or that has no effect in this group or at this time.
func proposeOutOfPlace(n *node) {
	get := n.expand("GET <string>")
	set := n.expand("SET <string> <n>")
	token := n.newToken(get)
	shared, _ := n.machine.SharedItem()
	stale := fsm.Attempt{From: n.group, To: 7, Number: 0, Slots: slotsOf(n.tag)}
	n.propose(pick(n.dice, [][]byte{
		fsm.Transaction(nil, nil, [][]byte{fsm.TakeDigest()}),
		fsm.Transaction(nil, []byte("damaged"), [][]byte{set.item()}),
		fsm.ForScript("default", set.item()),
		fsm.Blocking(logitem.Origin{Node: otherNode}, 0, set.args),
		token.AppendItem(nil, 0, false, get.item()),
		logitem.Append(nil, 99, set.args),
		logitem.Header{Following: 1, User: "default"}.Append(nil, set.args),
		fsm.SetLevel(fsm.NewestLevel + 1),
		fsm.SetUser("no name", nil),
		fsm.FlushFunctions(),
		fsm.Drop(stale),
		fsm.Fence(1, 7, 0),
		shared,
	}))
}

// passOn applies a message that a data group has published.
func passOn(n *node) {
	p := fsm.Publication{Channel: []byte("news"), Message: []byte("passed on"), From: 1, Index: n.unique()}
	p.Shard = n.oneIn(3)
	p.Event = n.oneIn(3)
	n.propose(fsm.PassOn(p))
}

// beginTerm imitates an election. The first entry of the new term may have no items.
func beginTerm(n *node) {
	n.term++
	if n.oneIn(2) {
		n.index++
		n.machine.Advance(n.index, n.term)
	}
}

func skipEntry(n *node) {
	n.index++
	n.machine.Skip(n.index, n.term, fmt.Sprint("entry-", n.index))
}
