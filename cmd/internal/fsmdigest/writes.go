package main

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// write applies an entry with a few independent client items.
func (n *node) write() {
	count := 1
	if n.oneIn(4) {
		count += n.IntN(4)
	}
	items := make([][]byte, count)
	for i := range items {
		items[i], _ = n.clientItem()
	}
	n.proposeAll(items...)
}

// clientItem returns the item of a command, a script or a transaction, and the first command in it.
func (n *node) clientItem() ([]byte, invocation) {
	if n.oneIn(12) {
		return n.transaction(nil)
	}
	return n.commandOrScript(n.commands.write())
}

// commandOrScript returns the item of a command, or sometimes of a script that runs it. It also returns the invocation in that item.
func (n *node) commandOrScript(c invocation) ([]byte, invocation) {
	if !n.oneIn(10) {
		return n.header(c).Append(nil, c.args), c
	}
	if n.oneIn(4) {
		c = n.commands.read()
	}
	c = n.script(c, false)
	return fsm.ForScript(n.randomUser(), n.header(c).Append(nil, c.args)), c
}

// transaction returns the item of an EXEC, and its first command. watched is the result of Machine.Vouch, or nil.
func (n *node) transaction(watched []byte) ([]byte, invocation) {
	item, first := n.commandOrScript(n.commands.readOrWrite())
	items := [][]byte{item}
	for range n.IntN(3) {
		item, _ = n.commandOrScript(n.commands.readOrWrite())
		items = append(items, item)
	}
	return fsm.Transaction(n.author(), watched, items), first
}

// header returns a random header for a command, with the flags that the feature level allows.
func (n *node) header(c invocation) logitem.Header {
	m := n.machine
	h := logitem.Header{DB: n.database(), Author: n.author()}
	h.Tracked = h.Author != nil && n.oneIn(2)
	h.Partial = m.HasLevel(fsm.LevelGroups) && n.oneIn(10)
	h.Imports = m.HasLevel(fsm.LevelRedis8) && n.oneIn(20)
	if fsm.IndexHooksOf(c.spec) != nil {
		h.User = n.randomUser()
	}
	return h
}

// database returns the number of a database, which is usually 0.
func (n *node) database() int {
	if (n.group == 0 && n.oneIn(5)) || n.oneIn(50) {
		return 1 + n.IntN(2)
	}
	return 0
}

// author returns a client, or nil.
func (n *node) author() *logitem.Origin {
	if n.oneIn(2) {
		return nil
	}
	return &logitem.Origin{Node: n.oneOf(thisNode, otherNode), Incarnation: 1, Session: n.Uint64N(3)}
}

// writePipeline applies the pipeline of one client, in which reads are proposed together with the writes around them
// (logitem.Header.Travels).
func (n *node) writePipeline() {
	if !n.machine.HasLevel(fsm.LevelPipelines) {
		return
	}
	var items [][]byte
	for following := 1 + n.IntN(5); following >= 0; following-- {
		c := n.commands.readOrWrite()
		if n.oneIn(100) {
			c = n.expand("SRANDMEMBER <set> -40000") // more work than the reads of a pipeline may do
		}
		h := n.header(c)
		h.Following = following
		h.Travels = following > 0 && fsm.MayTravel(c.spec)
		items = append(items, h.Append(nil, c.args))
	}
	n.proposeAll(items...)
}
