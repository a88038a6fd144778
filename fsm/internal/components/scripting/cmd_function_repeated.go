package scripting

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/snapshot"
)

// In Redis Cluster each master has its own libraries, so clients send a change to all masters. Here the first of these commands changes
// the libraries of the whole cluster, so the others would fail. This file recognises these duplicates, so that they succeed too; see
// machine.ItemHooks.Repeated.

func repeatedLoad(ctx *machine.Context) bool {
	_, source, problem := loadOptions(ctx)
	l := storeOf(ctx.State).libraries.Identical(source)
	if problem != "" || l == nil {
		return false
	}
	ctx.Out.Text(l.Name)
	return true
}

func repeatedRestore(ctx *machine.Context) bool {
	if len(ctx.Args) > 4 || (len(ctx.Args) == 4 && !command.IsWord(ctx.Args[3], "APPEND")) {
		return false
	}
	same := true
	err := snapshot.EachFunction(ctx.Args[2], func(source []byte) error {
		same = same && storeOf(ctx.State).libraries.Identical(source) != nil
		return nil
	})
	if err != nil || !same {
		return false
	}
	ctx.Out.Status("OK")
	return true
}

func repeatedDelete(ctx *machine.Context) bool {
	name := string(ctx.Args[2])
	if storeOf(ctx.State).libraries.Has(name) || !slices.Contains(Of(ctx.Machine).deleted, name) {
		return false
	}
	ctx.Out.Status("OK")
	return true
}

// deletedLibraries are the names of the last libraries that FUNCTION DELETE has deleted, the oldest first. They are not replicated.
type deletedLibraries []string

func (d *deletedLibraries) add(name string) {
	const maxNames = 64
	*d = append(*d, name)
	if len(*d) > maxNames {
		*d = slices.Delete(*d, 0, 1)
	}
}
