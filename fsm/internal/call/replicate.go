package call

import (
	"cmp"
	"iter"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/value"
)

// A replica must arrive at the same data as the cluster, even though it has a different clock, different random numbers, and perhaps a
// different version. So each command that writes declares how it is sent to replicas (command.Spec.Replicate):
//
//   - AsIs, if the command has the same effect on every replica
//   - a Replicator that rewrites it; EXPIRE, for example, is sent as PEXPIREAT
//   - ByHandler, if only the handler knows what to send, such as the members that SPOP has drawn
//   - nil, to send the new values of the keys that it has changed. That is always correct, but expensive if a small command
//     changes a large value.
//
// The change feed gets the same commands, if each names one key (package capture).
//
// What is sent for a command is a fixed format: all nodes must produce the same bytes, so changing it needs a new feature level. Sending
// does not count as work (work.go), so that a command has the same result whether or not the cluster has replicas. Instead,
// replication.MaxEntryBytes limits how much is sent.

// A Replicator sends a command to the replicas. It is called after the handler, if the handler has changed something. It must not change
// anything itself, so it does not use the lookup methods of the context.
type Replicator func(ctx *Context)

// Sent collects what the running command sends, for the change feed (package capture).
type Sent struct {
	Wanted   bool
	Whole    bool     // record the whole values of the command's keys instead of Commands
	Commands Commands // the commands that are not recorded yet
	// Early records the commands whenever many have accumulated, so that they need not all be in memory at once. It is nil below
	// LevelProduction.
	Early EarlyRecorder

	total     int  // bytes that count toward maxSent
	exclusive bool // Send currently reaches only the feed, not the replicas; see Receivers
}

// An EarlyRecorder records Sent.Commands while the command is still running. At least one more command is always added to Sent.Commands
// afterwards.
type EarlyRecorder interface{ RecordEarly(ctx *Context) }

const (
	// maxSent limits what the feed gets for one command, in bytes. A command may send its key, which may be long, for each of millions of elements.
	maxSent = 64 << 20
	// sentAtOnce is the size in bytes at which Sent.Early gets the commands.
	sentAtOnce = 64 << 10
)

// add adds a command for the feed, and returns its size in bytes.
func (s *Sent) add(ctx *Context, name string, args [][]byte) (size int) {
	if s.Early != nil && s.Commands.Size() >= sentAtOnce {
		s.Early.RecordEarly(ctx)
		s.Commands.Clear(4 * sentAtOnce)
	}
	before := s.Commands.Size()
	s.Commands.Append(name, args...)
	return s.Commands.Size() - before
}

// Sends reports whether the replicas or the change feed receive what the command sends. If not, a handler need not prepare anything to
// send.
func (st *State) Sends() bool { return st.Sent.Wanted || st.Replicating() }

// Send sends a command for the selected database to the replicas and to the change feed, whichever of them is on. A long argument must not
// change until the running command has ended; see Commands.
func (ctx *Context) Send(name string, args ...[]byte) {
	sent := &ctx.State.Sent
	if sent.Wanted && sent.total > maxSent {
		sent.Whole = true
	} else if sent.Wanted {
		sent.total += sent.add(ctx, name, args)
	}
	if !sent.exclusive {
		ctx.State.Replication.Command(ctx.DBNumber, name, args...)
	}
}

// SendElements is like Context.Send, but for a command that has a key and any number of elements, such as SREM. version comes from
// Receivers.
//
// From LevelProduction on, a long list of elements is split into several commands for the feed. These commands do not count toward maxSent,
// because repeating the key adds little: a command is only split off once its elements are at least as long as the key.
func (ctx *Context) SendElements(version int, name string, key []byte, elements []value.Value) {
	sent := &ctx.State.Sent
	if version != ChangeFeed || sent.Early == nil {
		ctx.Send(name, KeyAndElements(key, elements)...)
		return
	}
	args, size := [][]byte{key}, 0
	for i, v := range elements {
		args = append(args, v.Bytes(nil))
		size += v.Len() + 1
		if size >= max(sentAtOnce, len(key)) || i == len(elements)-1 {
			sent.add(ctx, name, args)
			args, size = args[:1], 0
		}
	}
}

// KeyAndElements returns a key and elements as the arguments of a command.
func KeyAndElements(key []byte, elements []value.Value) [][]byte {
	args := append(make([][]byte, 0, 1+len(elements)), key)
	for _, v := range elements {
		args = append(args, v.Bytes(nil))
	}
	return args
}

// ChangeFeed is the version that Receivers yields for the change feed. It is above every version of Redis.
const ChangeFeed = math.MaxInt

// Receivers yields the version of Redis of each receiver: the replicas, and the change feed. What the loop body sends reaches only that
// receiver.
func (ctx *Context) Receivers() iter.Seq[int] {
	return func(yield func(int) bool) {
		sent := &ctx.State.Sent
		wanted := sent.Wanted
		exclusive := sent.exclusive
		more := true
		if ctx.State.Replicating() && !exclusive {
			sent.Wanted = false
			more = yield(ctx.Parameters.ReplicaVersion)
			sent.Wanted = wanted
		}
		if wanted && more {
			sent.exclusive = true
			yield(ChangeFeed)
			sent.exclusive = exclusive
		}
	}
}

// SendOwnKey sends the value of the command's first key.
func (ctx *Context) SendOwnKey() {
	key := ctx.Args[ctx.Spec.FirstKey()]
	for version := range ctx.Receivers() {
		if version == ChangeFeed {
			ctx.State.Sent.Whole = true
		} else {
			ctx.Host.SendKey(ctx.DBNumber, key)
		}
	}
}

// Decimal returns the digits of an integer, as an argument of Send.
func Decimal[T int | int64](n T) []byte { return strconv.AppendInt(nil, int64(n), 10) }

// AsIs sends a command with its own arguments.
func AsIs(ctx *Context) {
	if ctx.State.Sends() {
		spec := cmp.Or(ctx.Spec.Parent(), ctx.Spec)
		ctx.Send(spec.Name, ctx.Args[1:]...)
	}
}

// ByHandler is for a command whose handler sends its effects.
func ByHandler(*Context) {}

// AsDeadline sends the deadline of the command's key, or DEL if the key was deleted.
func AsDeadline(ctx *Context) {
	key := ctx.Args[1]
	ref, found := ctx.DB.Find(key)
	switch {
	case !found:
		ctx.Send("DEL", key)
	case ref.Deadline() == 0:
		ctx.Send("PERSIST", key)
	default:
		ctx.Send("PEXPIREAT", key, Decimal(ref.Deadline()))
	}
}

// AsPop returns a replicator for a command that pops from the first of several keys that has elements. The replicator sends the command
// name, with the key that was popped from as its argument.
func AsPop(name string) Replicator {
	return func(ctx *Context) { ctx.Send(name, ctx.Host.FirstChanged()) }
}

// AsMultiPop is like AsPop, but for a command that has a count, and says at which end it pops: LMPOP, ZMPOP, and their blocking forms.
func AsMultiPop(ctx *Context) {
	direction := ctx.Args[len(ctx.Args)-1]
	if lastByte := direction[len(direction)-1]; '0' <= lastByte && lastByte <= '9' {
		direction = ctx.Args[len(ctx.Args)-3] // the command ends in COUNT and a number, so the direction precedes them
	}
	for _, pop := range [][2]string{{"LEFT", "LPOP"}, {"RIGHT", "RPOP"}, {"MIN", "ZPOPMIN"}, {"MAX", "ZPOPMAX"}} {
		if command.IsWord(direction, pop[0]) {
			ctx.Send(pop[1], ctx.Host.FirstChanged(), Decimal(int(ctx.Result.Changes)))
		}
	}
}

// OnlySince70 is like AsIs, but for a command of a feature that Redis 6.2 does not have. For that version, nothing is sent.
func OnlySince70(ctx *Context) {
	if ctx.Parameters.ReplicaVersion >= Redis70 {
		AsIs(ctx)
	}
}
