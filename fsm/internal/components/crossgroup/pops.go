package crossgroup

import (
	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// An element that a blocking command has popped exists only in its reply, and the client may leave while the transaction is stuck. Its node
// then cancels the parts (Head.Pops). If one of them has not begun, nothing is popped.

const nameCancel = "redraft-cancel-part"

// errCancelled is the reply of a cancelled part. No client is waiting for it.
const errCancelled = "ERR the client has left"

// Cancel returns the item that keeps a transaction from popping anything, unless its part in this group has begun to run.
func Cancel(id ID) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameCancel), id.Append(nil)})
}

func cancelCommand(ctx *machine.Context) {
	r := wire.NewReader(ctx.Args[1])
	if p := sectionOf(ctx.State).parts[agreement.ReadID(&r)]; p != nil && p.head.Pops && !p.started {
		p.cancelled = true
	}
	ctx.Out.Status("OK")
}
