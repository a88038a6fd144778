package waiting

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/wire"
)

const (
	nameBlocking = "redraft-blocking"
	nameUnblock  = "redraft-unblock"
	nameDrop     = "redraft-drop"
	nameAway     = "redraft-away"
	nameReturn   = "redraft-return"
)

// errUnblocked is the answer to a blocking command after CLIENT UNBLOCK … ERROR.
const errUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK"

func blockingCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	return []*command.Spec{
		{Name: nameBlocking, Usage: "origin item [user]", Group: "generic",
			Summary: "Apply a command that may wait", Flags: flags, Handler: machine.Handler(blockingCommand),
			Hooks: machine.ItemHooks{Check: checkBlocking, Items: func(args [][]byte) [][]byte { return args[2:3] }}},
		{Name: nameUnblock, Usage: "origin how", Group: "generic",
			Summary: "End the wait of a command", Flags: flags, Handler: machine.Handler(unblockCommand),
			Hooks: machine.ItemHooks{Check: func(_ *machine.Machine, args [][]byte) error { return checkOrigin(args[1]) }}},
		{Name: nameDrop, Usage: "node incarnation", Group: "generic",
			Summary: "End the wait of a node's commands", Flags: flags, Handler: machine.Handler(dropCommand)},
		{Name: nameAway, Usage: "node", Group: "generic", Level: call.LevelFailover,
			Summary: "Serve no commands of a node's clients until it returns", Flags: flags, Handler: machine.Handler(awayCommand)},
		{Name: nameReturn, Usage: "node incarnation", Group: "generic", Level: call.LevelFailover,
			Summary: "Serve the commands of a node's clients again", Flags: flags, Handler: machine.Handler(returnCommand)},
	}
}

// Blocking returns the item of a command that may wait. The origin o identifies the command's client. The item answers OK, and the
// command's own reply goes to the Waiter that is registered for o.
func Blocking(o logitem.Origin, db int, args [][]byte) []byte {
	return BlockingItem(o, logitem.Append(nil, db, args))
}

// BlockingItem is like Blocking, but takes the command's item.
func BlockingItem(o logitem.Origin, item []byte) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameBlocking), o.Append(nil), item})
}

// BlockingItemFor is like BlockingItem, but the command gets nothing once the user has lost the right to run it. It needs
// call.LevelDefaults.
func BlockingItemFor(user string, o logitem.Origin, item []byte) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameBlocking), o.Append(nil), item, []byte(user)})
}

// The arguments of Unblock: how the command is answered.
const (
	UnblockTimeout = "timeout" // the same as after its timeout
	UnblockError   = "error"   // the error of CLIENT UNBLOCK … ERROR
	UnblockRefusal = "refusal" // a refusal (machine.SlotRefuser); before call.LevelGroups the same as UnblockTimeout
)

// Unblock returns the item that ends the wait of an origin's command. It answers 1 if the command was waiting, and 0
// otherwise.
func Unblock(o logitem.Origin, how string) []byte {
	return logitem.Append(nil, 0, [][]byte{[]byte(nameUnblock), o.Append(nil), []byte(how)})
}

// DropWaiting returns the item that ends the wait of all commands of a node's clients. If keptIncarnation is not 0, the commands from that
// incarnation of the node keep waiting. A node gets a new incarnation whenever it starts.
func DropWaiting(node string, keptIncarnation uint64) []byte {
	return machine.Item(nameDrop, node, strconv.FormatUint(keptIncarnation, 10))
}

// NodeAway returns the item that marks a node as unresponsive. The commands of its clients are not served until NodeReturned. If the node
// stays away for ten seconds, they end.
func NodeAway(node string) []byte { return machine.Item(nameAway, node) }

// NodeReturned returns the item with which a node announces that the given incarnation of it is running. The clients of its other
// incarnations are gone, so their commands end.
func NodeReturned(node string, incarnation uint64) []byte {
	return machine.Item(nameReturn, node, strconv.FormatUint(incarnation, 10))
}

// IsBlocking reports whether name is the command of the items that Blocking returns.
func IsBlocking(name []byte) bool { return string(name) == nameBlocking }

// ReadBlocking is the inverse of BlockingItem, given the arguments of a valid item.
func ReadBlocking(args [][]byte) (o logitem.Origin, item []byte) {
	o, _ = readOrigin(args[1])
	return o, args[2]
}

// IsReturn reports whether name is the command of the items that NodeReturned returns.
func IsReturn(name []byte) bool { return string(name) == nameReturn }

// ReadReturn is the inverse of NodeReturned, given the arguments of its item.
func ReadReturn(args [][]byte) logitem.Process {
	incarnation, _ := strconv.ParseUint(string(args[2]), 10, 64)
	return logitem.Process{Node: string(args[1]), Incarnation: incarnation}
}

func readOrigin(b []byte) (o logitem.Origin, ok bool) {
	r := wire.NewReader(b)
	o = logitem.ReadOrigin(&r)
	return o, r.Done()
}

func checkOrigin(b []byte) error {
	if _, ok := readOrigin(b); !ok {
		return fmt.Errorf("an origin: %w", logitem.ErrFormat)
	}
	return nil
}

// checkBlocking checks the arguments of redraft-blocking before it is proposed.
func checkBlocking(m *machine.Machine, args [][]byte) error {
	if err := checkOrigin(args[1]); err != nil {
		return err
	}
	return checkMayWait(m, m.Settings().Databases, args[2])
}

// checkMayWait returns an error unless an item contains a command that may wait. The item's database number must be less than numDatabases.
func checkMayWait(m *machine.Machine, numDatabases int, item []byte) error {
	spec, _, _, err := m.Catalog().ReadItem(numDatabases, item, nil)
	if err == nil && !spec.Is(command.Blocking|command.Write) {
		err = machine.ErrNested
	}
	return err
}

func blockingCommand(ctx *machine.Context) {
	origin, item := ReadBlocking(ctx.Args)
	var user string
	if len(ctx.Args) > 3 {
		user = string(ctx.Args[3])
	}
	w := Of(ctx.Machine)
	ctx.Machine.Entry().Author = &origin
	ctx.ApplyInner(item, uint64(ctx.Random), w.waiters.sink(origin), &origin)
	if c := ctx.State.Blocked.Of(origin); c != nil {
		c.User = user
		w.waiters.began(c, ctx.Now)
	} else {
		w.waiters.answered(origin)
	}
	ctx.Out.Status("OK")
}

func unblockCommand(ctx *machine.Context) {
	origin, _ := readOrigin(ctx.Args[1])
	c := ctx.State.Blocked.Of(origin)
	if c == nil {
		ctx.Out.Int(0)
		return
	}
	w := Of(ctx.Machine)
	how := string(ctx.Args[2])
	switch {
	case how == UnblockError:
		w.end(c, func(out reply.Sink) { out.Error(errUnblocked) })
	case how == UnblockRefusal && ctx.State.Level >= call.LevelGroups:
		w.end(c, machine.RefuseSlot)
	default:
		w.end(c, reply.Sink.NullArray)
	}
	ctx.Out.Int(1)
}

func dropCommand(ctx *machine.Context) {
	keptIncarnation, _ := strconv.ParseUint(string(ctx.Args[2]), 10, 64)
	Of(ctx.Machine).DropNode(string(ctx.Args[1]), keptIncarnation)
	ctx.Out.Status("OK")
}

func awayCommand(ctx *machine.Context) {
	Of(ctx.Machine).markAway(string(ctx.Args[1]))
	ctx.Out.Status("OK")
}

func returnCommand(ctx *machine.Context) {
	p := ReadReturn(ctx.Args)
	Of(ctx.Machine).returned(p.Node, p.Incarnation)
	ctx.Out.Status("OK")
}
