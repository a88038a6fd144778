package main

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/internal/fsmdigest/recording"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A node is the leader of one group. It drives a machine as packages cluster and server would, and records what the machine does.
type node struct {
	*world
	group       int
	index, term uint64 // of the last entry
	commands    *generator
	parts       [][]byte // the items of an upload that remain to be proposed

	process
}

// A process holds the parts of a node that a restart replaces.
type process struct {
	machine  *fsm.Machine
	clients  clients
	eviction fsm.Eviction
	held     func() // writes and releases the snapshot or export in progress; nil if neither is in progress
}

func newNode(w *world, group int) *node {
	n := &node{world: w, group: group, term: 1}
	n.commands = newGenerator(n)
	n.start()
	return n
}

// start gives the node an empty machine.
func (n *node) start() {
	n.process = process{machine: n.newMachine()}
	hooks{n}.install()
}

// newMachine returns an empty machine for the node's group, without hooks.
func (n *node) newMachine() *fsm.Machine {
	m := fsm.New()
	if n.group != 0 {
		m = fsm.NewDataMachine(n.group)
	}
	m.SetCommandTable(n.table)
	return m
}

func (n *node) record(t topic, label string, values ...any) {
	n.recorder.record(t, n.group, label, values...)
}

// accepts reports whether a leader would put an item into the log.
func (n *node) accepts(item []byte) bool {
	_, args, err := logitem.Read(item, nil)
	must(err)
	spec, found := n.table.Lookup(args)
	if found != command.Found || !n.machine.Introduced(spec) {
		return false
	}
	err = n.machine.CheckItem(item)
	if err != nil {
		n.record(topicCalls, "rejected", item, err)
	}
	return err == nil
}

// propose applies an item if the leader accepts it, and returns the reply without its type prefix and its newline. It returns "" if the
// leader rejects the item.
func (n *node) propose(item []byte) string {
	if !n.accepts(item) {
		return ""
	}
	return n.apply(n.limit(item))
}

// apply is like propose, but for an item that needs no check and no further wrapping.
func (n *node) apply(item []byte) string {
	out := n.newSink()
	n.applyEntry([][]byte{item}, []any{out})
	n.record(topicReplies, "reply", out.String())
	return strings.Trim(out.String(), "+-:\n")
}

// proposeAll applies the client items that the leader accepts. If they exceed the work limit of an entry, the remaining items get up to two
// more entries, and are then dropped.
func (n *node) proposeAll(items ...[]byte) {
	var admitted [][]byte
	for _, item := range items {
		if n.accepts(item) {
			admitted = append(admitted, n.admit(item))
		}
	}
	for entries := 0; entries < 3 && len(admitted) > 0; entries++ {
		sinks := make([]any, len(admitted))
		for i := range sinks {
			sinks[i] = n.randomSink()
		}
		applied := n.applyEntry(admitted, sinks)
		for _, s := range sinks {
			out, ok := s.(interface{ String() string })
			if ok {
				n.record(topicReplies, "reply", out.String())
			}
		}
		admitted = admitted[applied:]
	}
}

// admit returns what the leader proposes for a client's item. Now and then the leader pretends to be short of memory or disk space.
func (n *node) admit(item []byte) []byte {
	m := n.machine
	if !n.oneIn(25) {
		return n.limit(item)
	}
	disksFull := n.oneIn(2)
	admitted := m.AdmitShort(item, disksFull)
	n.record(topicCalls, "shortage", admitted, m.NeedsSpace(item), m.HasFlag(item, command.Write), m.ConcernsAllGroups(item))
	switch {
	case admitted != nil && m.NeedsLimit(item):
		return fsm.Limited(admitted, n.dataSize()+5000, n.oneOf("", "OOM the leader has its reasons"))
	case admitted != nil:
		return admitted
	case !m.HasLevel(fsm.LevelFailover):
		return item
	case n.oneIn(3):
		return fsm.RefusalWith("OOM the leader has its reasons")
	}
	return fsm.Refusal(disksFull)
}

// limit wraps an item in a limit on the growth of the data, if the item needs a limit. Some of the limits are too low on purpose.
func (n *node) limit(item []byte) []byte {
	m := n.machine
	if !m.NeedsLimit(item) {
		return item
	}
	limit := int64(1 << 30)
	if n.oneIn(8) {
		limit = n.dataSize() + 1<<n.IntN(22)
	}
	var tokenLimit int64
	if m.HasLevel(fsm.LevelProduction) && n.oneIn(8) {
		tokenLimit = 1 << n.IntN(16)
	}
	return fsm.LimitedWithTokens(item, limit, tokenLimit, "")
}

// dataSize returns a little less than the size that the machine compares with a limit. Machine.Used is far too high for so few keys,
// because it includes the fixed size of the tables.
func (n *node) dataSize() int64 {
	memory := n.machine.Stats().Memory
	return memory.Data + memory.Expires
}

// applyEntry applies the next entry, and returns how many of its items have run.
func (n *node) applyEntry(items [][]byte, sinks []any) (applied int) {
	m := n.machine
	n.index++
	n.recorder.nextEntry()
	n.record(topicItems, "entry", n.index, n.term, n.now, items)
	seed := n.Uint64()
	n.log.add(recording.Entry{Group: n.group, Index: n.index, Term: n.term, Time: n.now, Seed: seed, Items: items})
	applied = m.Apply(n.index, n.term, n.now, seed, items, sinks)
	n.record(topicCalls, "applied", applied, m.Clock(), m.Due(), m.Used(), fsm.TokenBytes(m), m.UploadedBytes(), m.Room(), m.BuildsIndexes())
	position, note := m.LastFlush()
	if note != nil {
		n.record(topicCalls, "flush", position, note.String(), note)
	}
	return applied
}

// copySharedState gives a data group the shared state of group 0.
func (n *node) copySharedState(root *node) {
	item, version := root.machine.SharedItem()
	root.record(topicCalls, "shared-item", item, version)
	if n.oneIn(8) {
		n.proposeInParts(item)
	} else {
		n.propose(item)
	}
}

// A sink records a reply. Unlike a plain reply.Recorder, it also implements the optional methods through which a machine reports a refused
// slot, a flush, and the duration of a command.
type sink struct {
	reply.Recorder
	node *node
}

func (n *node) newSink() *sink { return &sink{reply.Recorder{Protocol3: n.oneIn(2)}, n} }

// randomSink returns a random destination for the reply to an item: nil, a plain reply.Recorder, or usually a sink. Apply accepts all
// three.
func (n *node) randomSink() any {
	switch n.IntN(16) {
	case 0:
		return nil
	case 1:
		return new(reply.Recorder)
	}
	return n.newSink()
}

func (s *sink) RefuseSlot() { s.Status("(slot refused)") }

func (s *sink) Flushed(command string, index uint64) {
	s.node.record(topicCalls, "flushed", command, index)
}

func (s *sink) Took(ns int64) { s.node.record(topicCalls, "took", ns) }

// bulk returns the reply if it is a string.
func (s *sink) bulk() (value []byte, ok bool) {
	text, err := strconv.Unquote(strings.TrimSuffix(s.String(), "\n"))
	return []byte(text), err == nil
}
