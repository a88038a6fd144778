package main

import (
	"bytes"
	"io"

	"github.com/redraftdb/redraft/fsm"
)

// holdSnapshot takes the view for a snapshot or an export. The file is written later, after entries have changed the state.
func (n *node) holdSnapshot() {
	if n.held != nil {
		_, _, err := n.machine.Snapshot()
		n.record(topicSnapshots, "second", err)
		n.finishHeld()
		return
	}
	if n.oneIn(3) {
		n.holdExport()
		return
	}
	write, release, err := n.machine.Snapshot()
	must(err)
	n.held = func() {
		n.writeFile("snapshot", write)
		release()
	}
}

func (n *node) holdExport() {
	export, err := n.machine.Export()
	if err != nil {
		n.record(topicSnapshots, "no-export", err)
		return
	}
	n.record(topicSnapshots, "export-view", export.Position, export.Selected, export.Version, export.Partial)
	options := fsm.ExportOptions{ReplicationID: n.oneOf("", replicationID), NoKeys: n.oneIn(8), NoFunctions: n.oneIn(8)}
	write := func(w io.Writer) error { return export.Write(w, options) }
	if n.oneIn(4) {
		write = func(w io.Writer) error { return export.WriteShard(w, []*fsm.Export{export}) }
	}
	n.held = func() {
		n.writeFile("export", write)
		export.Release()
	}
}

// finishHeld writes the snapshot or the export that is in progress, if there is one.
func (n *node) finishHeld() {
	if n.held != nil {
		n.held()
		n.held = nil
	}
}

// writeFile records and returns what write writes.
func (n *node) writeFile(label string, write func(io.Writer) error) []byte {
	var file bytes.Buffer
	err := write(&file)
	n.record(topicSnapshots, label, err, file.Bytes())
	return file.Bytes()
}

// snapshot returns a snapshot of the current state.
func (n *node) snapshot() []byte {
	n.finishHeld()
	return n.snapshotOf(n.machine)
}

func (n *node) snapshotOf(m *fsm.Machine) []byte {
	write, release, err := m.Snapshot()
	must(err)
	defer release()
	return n.writeFile("snapshot", write)
}

// restore replaces the state with a snapshot. It chooses at random among the situations in which a node does that, such as a restart.
func (n *node) restore() {
	file := n.snapshot()
	switch n.IntN(8) {
	case 0:
		err := n.machine.Reload(n.oneIn(4))
		n.record(topicSnapshots, "reloaded", err)
		return
	case 1:
		err := n.machine.Restore(bytes.NewReader(file[:n.IntN(len(file))]))
		n.record(topicSnapshots, "truncated", err)
		return
	case 2, 3:
		n.start()
	case 4, 5:
		file = n.missEntries(file)
	}
	if n.oneIn(3) {
		n.unload()
	}
	must(n.machine.Restore(bytes.NewReader(file)))
	n.inspect()
}

// missEntries applies some entries to a copy of the machine, and returns a snapshot of that copy. The node's own machine then has to catch
// up like a follower that has fallen behind.
func (n *node) missEntries(file []byte) []byte {
	original := n.machine
	n.machine = n.newMachine()
	must(n.machine.Restore(bytes.NewReader(file)))
	for range 1 + n.IntN(20) {
		n.passTime()
		n.write()
	}
	file = n.snapshotOf(n.machine)
	n.machine = original
	return file
}

// unload drops the keys, and records how the machine answers without them.
func (n *node) unload() {
	m := n.machine
	m.Unload()
	calls := n.randomCalls()
	answered := m.Read(0, n.Uint64(), calls)
	n.recordCalls(answered, calls)
	m.Watch(&n.clients.watcher, 0, n.words("<generic>"))

	_, _, err := m.Snapshot()
	n.record(topicSnapshots, "unloaded", err, m.WithData(func() {}))
	n.inspect()
}
