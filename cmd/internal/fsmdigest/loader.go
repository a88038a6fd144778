package main

import (
	"bytes"
	"io"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
)

// load loads this node's snapshot or export into a new machine, as a new cluster would. It then runs AOF commands, and records a snapshot of
// the result.
func (n *node) load() {
	file := n.fileToLoad()
	m := n.machine.NewSibling(0)
	loader, err := m.NewLoader(n.loadOptions())
	must(err)
	length, err := loader.ReadRDB(bytes.NewReader(file))
	n.record(topicSnapshots, "read-rdb", length, err)
	if err != nil {
		return
	}

	var stream fsm.ForeignStream
	for range n.IntN(20) {
		err = loader.Run(&stream, n.foreignCommand())
		if err != nil {
			n.record(topicSnapshots, "load-failed", err)
			return
		}
	}
	summary, err := loader.Finish()
	n.record(topicSnapshots, "loaded", summary, err, stream.InMulti())
	n.snapshotOf(m)
}

// fileToLoad returns a snapshot or an export.
func (n *node) fileToLoad() []byte {
	n.finishHeld()
	if n.oneIn(2) {
		return n.snapshot()
	}
	export, err := n.machine.Export()
	if err != nil {
		return n.snapshot()
	}
	defer export.Release()
	return n.writeFile("export", func(w io.Writer) error { return export.Write(w, fsm.ExportOptions{}) })
}

func (n *node) loadOptions() fsm.LoadOptions {
	o := fsm.LoadOptions{Now: n.now + n.Int64N(3000), Seed: n.Uint64()}
	o.Settings = []fsm.Setting{
		{Name: fsm.ParamRequirePass, Value: "other"},
		{Name: fsm.ParamDatabases, Value: n.oneOf("2", "4", "4")},
		{Name: "lua-max-steps", Value: "5000"}, // an export has no configuration, and by default an infinite loop would run too long
		{Name: "lua-max-memory", Value: "1mb"},
	}
	if n.oneIn(2) {
		o.Fixed = []string{fsm.ParamRequirePass, fsm.ParamDatabases}
	}
	if n.oneIn(4) {
		o.Users = acl.New()
	}
	if !n.oneIn(4) {
		o.Unsupported = func(reason error) error {
			n.record(topicSnapshots, "unsupported", reason)
			return nil
		}
	}
	return o
}
