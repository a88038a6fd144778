package main

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// newCommandTable returns the commands of the machine, and those commands of the server that scripts can call.
func newCommandTable() (*command.Table, error) {
	specs := fsm.Commands()
	add := func(name, usage string, inScript any) {
		specs = append(specs, &command.Spec{Name: name, Usage: usage, Summary: "Stand in for the server", Since: "1.0.0",
			Group: "connection", Complexity: "O(1)", Handler: func() {}, InScript: inScript})
	}
	add("debug", "word [word ...]", fsm.DebugInScript)
	add("echo", "message", fsm.EchoInScript)
	add("info", "[section [section ...]]", fsm.InfoInScript)
	add("lastsave", "", fsm.LastsaveInScript)
	add("ping", "[message]", fsm.PingInScript)
	add("select", "index", fsm.SelectInScript)
	add("time", "", fsm.TimeInScript)
	add("wait", "numreplicas timeout", fsm.WaitInScript)
	add("waitaof", "numlocal numreplicas timeout", fsm.WaitAOFInScript)
	return command.NewTable(specs...)
}

// An invocation is a command with its arguments.
type invocation struct {
	spec *command.Spec
	args [][]byte // the command's name first
}

// item encodes the invocation as a log item for database 0, without any wrapper.
func (c invocation) item() []byte { return logitem.Append(nil, 0, c.args) }

// A generator makes random commands that a node's feature level allows. It takes most of them from the command table, so new commands are
// included automatically. The others come from templates.
type generator struct {
	node          *node
	level         uint64
	reads, writes []*command.Spec // the commands that exist at that level
}

func newGenerator(n *node) *generator { return &generator{node: n} }

// update lists the commands again if the feature level has changed. Later commands are left out, so that a version of fsm that adds
// commands makes the same choices at the earlier levels.
func (g *generator) update() {
	m := g.node.machine
	level, _ := m.FeatureLevels()
	if g.reads != nil && level == g.level {
		return
	}
	*g = generator{node: g.node, level: level}

	// Sorting keeps the run independent of the order in which fsm declares its commands.
	specs := slices.SortedFunc(slices.Values(g.node.table.Public()), func(a, b *command.Spec) int {
		return cmp.Compare(a.FullName(), b.FullName())
	})
	for _, spec := range specs {
		hasOwnActivity := spec.Script != 0 || spec.Is(command.WholeDatabase) || spec.Is(command.AllGroups)
		switch {
		case spec.Container() || hasOwnActivity || !m.Introduced(spec):
		case spec.IsRead():
			g.reads = append(g.reads, spec)
		case spec.IsLogged():
			g.writes = append(g.writes, spec)
		}
	}
}

// read returns a command that only reads.
func (g *generator) read() invocation {
	g.update()
	return g.choose(g.reads, readTemplates(), 6)
}

// write returns a command that goes through the log.
func (g *generator) write() invocation {
	g.update()
	return g.choose(g.writes, writeTemplates(), 3)
}

// readOrWrite returns a write, or less often a read.
func (g *generator) readOrWrite() invocation {
	if g.node.oneIn(4) {
		return g.read()
	}
	return g.write()
}

// choose returns one of specs with random arguments. Once in templateOnceIn calls on average, it expands one of the templates instead.
func (g *generator) choose(specs []*command.Spec, templates []string, templateOnceIn int) invocation {
	n := g.node
	for {
		var c invocation
		if n.oneIn(templateOnceIn) {
			c = n.expand(pick(n.dice, templates))
		} else {
			c.spec = pick(n.dice, specs)
			c.args = c.spec.Random(n.IntN, func(a *usage.Argument) []byte { return n.argument(c.spec, a) })
		}
		if g.allows(c) {
			return c
		}
	}
}

// allows reports whether the command exists at the current feature level, and takes that number of arguments.
func (g *generator) allows(c invocation) bool {
	m := g.node.machine
	return c.spec != nil && m.Introduced(c.spec) && m.Accepts(c.spec, len(c.args))
}
