package call

import (
	"cmp"
	"iter"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/value"
)

// A replica must arrive at the same data as the cluster, although it has another clock, other random numbers, and perhaps another
// version. So each command that writes declares how it is sent to replicas (command.Spec.Replicate):
//
//   - AsIs, if the command has the same effect on every replica
//   - a Replicator that rewrites it; EXPIRE, for example, is sent as PEXPIREAT
//   - ByHandler, if only the handler knows what to send, such as the members that SPOP has drawn
//   - nil, to send the new values of the keys that it has changed. That is always right, but expensive if a small command
//     changes a large value.
//
// The change feed gets the same commands, if each names one key (package capture).
//
// What is sent for a command is a format. All nodes must produce the same bytes, so a change needs a feature level. Sending costs no
// work (work.go): a command has the same result whether the cluster has replicas or not. replication.MaxEntryBytes limits it instead.

// A Replicator sends a command to the replicas. It is called after the handler, if the handler has changed something. It must not change
// anything itself, so it does not use the lookup methods of the context.
type Replicator func(ctx *Context)

// Sent collects what the running command sends, for the change feed (package capture).
type Sent struct {
	Wanted   bool
	Whole    bool     // the values of the command's keys take the place of the commands
	Commands Commands // the commands that are not recorded yet
	// Early takes the commands whenever many have accumulated, so that they need not be in memory at once. It is nil below LevelProduction.
	Early EarlyRecorder

	total     int  // bytes that count toward maxSent
	exclusive bool // the replicas currently get nothing; see Receivers
}

// An EarlyRecorder records Sent.Commands while the command is still running. At least one more command follows them.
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

// Sends reports whether anybody gets what the command sends. If not, a handler need not prepare it.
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
// From LevelProduction on, the feed gets many elements as several commands. These do not count toward maxSent, because the elements of each
// are longer than the key that it repeats.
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

// AsPop returns a replicator for a command that pops from the first of several keys that has elements. It sends the command with the
// given name for that key.
func AsPop(name string) Replicator {
	return func(ctx *Context) { ctx.Send(name, ctx.Host.FirstChanged()) }
}

// AsMultiPop is like AsPop, but for a command that has a count, and says at which end it pops: LMPOP, ZMPOP, and their blocking forms.
func AsMultiPop(ctx *Context) {
	end := ctx.Args[len(ctx.Args)-1]
	if last := end[len(end)-1]; '0' <= last && last <= '9' {
		end = ctx.Args[len(ctx.Args)-3] // COUNT and a number follow it
	}
	for _, pop := range [][2]string{{"LEFT", "LPOP"}, {"RIGHT", "RPOP"}, {"MIN", "ZPOPMIN"}, {"MAX", "ZPOPMAX"}} {
		if command.IsWord(end, pop[0]) {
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
