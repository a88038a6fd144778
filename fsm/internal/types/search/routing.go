package search

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/reply"
)

// This file has what a node needs in order to run commands on indexes in a sharded cluster.

// HooksOf returns the hooks of a command, or nil if it names no search index. The items of such a command need logitem.Header.User.
func HooksOf(spec *command.Spec) *call.IndexHooks {
	h, _ := spec.Hooks.(*call.IndexHooks)
	return h
}

// IsBusy reports whether an error says that a command on a search index has had no effect, and may succeed a moment later.
func IsBusy(problem string) bool { return problem == ErrBuilding || problem == ErrChanging }

// Merge writes the reply to a command with command.JoinByCommand. results are the groups' replies to it as a Partial call. There is
// at least one, and together they cover each slot once. Merge takes no lock.
func Merge(m *machine.Machine, spec *command.Spec, args, results [][]byte, out reply.Sink) {
	work := m.Settings().CommandWork
	for _, result := range results {
		work += machine.ViewWorkPerByte * int64(len(result))
	}
	HooksOf(spec).Merge(args, results, out, work)
}
