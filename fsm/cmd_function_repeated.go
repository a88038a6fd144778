package fsm

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// In Redis Cluster each master has its own libraries, so clients send a change to all masters. Here the first of these commands changes
// the libraries of the whole cluster, and the others fail. This file recognises the others.

// AnswerRepeated is for a command that has failed in group 0, after this machine has applied it. If the command has failed only because
// the same one came before it, AnswerRepeated writes the reply of that one to out and returns true. It waits for the read lock.
func (m *Machine) AnswerRepeated(spec *command.Spec, args [][]byte, out reply.Sink) bool {
	repeated := hooksOf(spec).repeated
	if repeated == nil {
		return false
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	ctx := newContext(m)
	ctx.begin(m.state, &Call{Spec: spec, Args: args, Out: out}, 0)
	return repeated(ctx)
}

func repeatedLoad(ctx *commandContext) bool {
	_, source, problem := ctx.loadOptions()
	l := ctx.state.functions.Identical(source)
	if problem != "" || l == nil {
		return false
	}
	ctx.Out.Text(l.Name)
	return true
}

func repeatedRestore(ctx *commandContext) bool {
	if len(ctx.Args) > 4 || len(ctx.Args) == 4 && !command.IsWord(ctx.Args[3], "APPEND") {
		return false
	}
	same := true
	err := snapshot.EachFunction(ctx.Args[2], func(source []byte) error {
		same = same && ctx.state.functions.Identical(source) != nil
		return nil
	})
	if err != nil || !same {
		return false
	}
	ctx.Out.Status("OK")
	return true
}

func repeatedDelete(ctx *commandContext) bool {
	name := string(ctx.Args[2])
	if ctx.state.functions.Has(name) || !slices.Contains(ctx.machine.deletedLibraries, name) {
		return false
	}
	ctx.Out.Status("OK")
	return true
}

// deletedLibraries are the names of the last libraries that FUNCTION DELETE has deleted, the oldest first. They are not replicated.
type deletedLibraries []string

func (d *deletedLibraries) add(name string) {
	const most = 64
	*d = append(*d, name)
	if len(*d) > most {
		*d = slices.Delete(*d, 0, 1)
	}
}
