package fsm

import (
	"errors"
	"fmt"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/watch"
)

// A transaction is one item, so nothing can happen between its commands. Its arguments are the watched keys as Vouch returned
// them, and an item for each command.
const nameTransaction = "redraft-transaction"

func transactionCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameTransaction, Usage: "watched item [item ...]", Group: "transactions",
			Summary: "Apply commands together if no watched key has changed", Flags: command.Write | command.Internal,
			Handler: handler(transactionCommand), Hooks: internalHooks{
				check:           (*Machine).checkTransaction,
				items:           func(args [][]byte) [][]byte { return args[2:] },
				guarded:         func(args [][]byte) [][]byte { return args[2:] },
				watched:         func(args [][]byte) []byte { return args[1] },
				carriesShortage: true,
			}},
	}
}

// Transaction returns the item of an EXEC. watched are the watched keys as Vouch returned them. If none of them has changed, the
// item applies items and answers with an array of their answers. Otherwise it answers with NullArray. author is the client, and
// may be nil; see logitem.Header.
func Transaction(author *logitem.Origin, watched []byte, items [][]byte) []byte {
	d := DraftTransaction(author, watched, nil)
	d.Args = append(d.Args, items...)
	return d.Encode()
}

// DraftTransaction is Transaction for items that are not encoded yet.
func DraftTransaction(author *logitem.Origin, watched []byte, items []logitem.Draft) logitem.Draft {
	return logitem.Draft{Header: logitem.Header{Author: author}, Args: [][]byte{[]byte(nameTransaction), watched}, Inner: items}
}

// DraftScript is ForScript for an item that is not encoded yet.
func DraftScript(user string, item logitem.Draft) logitem.Draft {
	return logitem.Draft{Args: [][]byte{[]byte(nameScript), []byte(user)}, Inner: []logitem.Draft{item}}
}

// workWatched is the work, in units, of finding out whether a watched key has changed.
const workWatched = 40

// watchedUnchanged reports whether none of the keys that Vouch has returned has changed since.
func (ctx *commandContext) watchedUnchanged(keys []byte) bool {
	if ctx.CountsAll() {
		ctx.Spend(int64(watch.CountKeys(keys)) * workWatched)
	}
	watched, _ := ctx.state.readWatched(keys)
	return watched.Unchanged(&ctx.state.recent, ctx.state.lookup)
}

func transactionCommand(ctx *commandContext) {
	if !ctx.watchedUnchanged(ctx.Args[1]) {
		ctx.Out.NullArray()
		return
	}
	items := ctx.Args[2:]
	ctx.Out.Array(len(items))
	for i, item := range items {
		ctx.applyInner(item, itemSeed(uint64(ctx.Random), i), ctx.Out, nil)
		ctx.machine.timing.lap(clientOf(ctx.Out))
	}
}

var errNested = errors.New("an item contains one that it must not contain")

func (m *Machine) checkWatched(keys []byte) error {
	if _, ok := watch.ReadKeys(keys, m.Databases(), 0); !ok {
		return fmt.Errorf("the watched keys of a transaction: %w", logitem.ErrFormat)
	}
	return nil
}

// checkTransaction is CheckItem for the arguments of a transaction. It does not call Check for the commands, because the error of
// a command is a part of the transaction's answer.
func (m *Machine) checkTransaction(args [][]byte) error {
	if err := m.checkWatched(args[1]); err != nil {
		return err
	}
	var room [][]byte
	for _, item := range args[2:] {
		spec, args, _, err := m.readItem(item, room[:0])
		room = args
		if err != nil {
			return err
		}
		if hooksOf(spec).script {
			if err := m.checkScript(args); err != nil {
				return err
			}
		} else if spec.Is(command.Internal) {
			return errNested
		}
	}
	return nil
}

// Consistent runs commands like Read, but all see the same state. If a key that w watches has changed, it returns false
// without running any. If one of the commands is refused, it runs none either, sets Refused in calls[0], and returns true.
func (m *Machine) Consistent(w *watch.Watcher, elapsed int64, seed uint64, calls []Call) bool {
	r := m.newReader(false)
	defer r.close()
	if !w.Unchanged(m.state.lookup) {
		return false
	}
	for i := 0; m.state.Guarded && i < len(calls); i++ {
		calls[0].Refused = m.state.refusesCall(&calls[i], true)
		if calls[0].Refused {
			return true
		}
	}
	r.together = true
	if _, refused := r.read(elapsed, seed, calls); refused {
		calls[0].Refused = true
	}
	return true
}
