package source

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// The items of a live migration. The first three result from clients' commands. The others are steps, which the leader proposes.
// The first arguments of a step are the SourcePosition that it expects. It answers 1 if the machine was at that position and the arguments
// are valid, and otherwise 0.
const (
	nameFollow       = "redraft-follow"
	nameUnfollow     = "redraft-unfollow"
	nameCutOver      = "redraft-cut-over"
	nameSourceLoad   = "redraft-source-load"
	nameSourceApply  = "redraft-source-apply"
	nameSourceStream = "redraft-source-stream"
	nameSourceStop   = "redraft-source-stop"
)

// firstSourceItem is the index of the first item among the arguments of redraft-source-apply.
const firstSourceItem = 5

func sourceCommands() []*command.Spec {
	list := []*command.Spec{
		{Name: nameFollow, Usage: "address", Summary: "Begin to follow another server", Handler: machine.Handler(followCommand)},
		{Name: nameUnfollow, Summary: "Follow no server", Handler: machine.Handler(unfollowCommand)},
		{Name: nameCutOver, Usage: "id offset", Summary: "Follow no server, if all of its writes are here", Handler: machine.Handler(cutOverCommand)},
		{Name: nameSourceLoad, Usage: "generation offset next total", Summary: "Delete all data, for a snapshot of the source",
			Handler: stepHandler(sourceLoadCommand)},
		{Name: nameSourceApply, Usage: "generation offset end db [item [item ...]]", Summary: "Apply commands of the source",
			Handler: stepHandler(sourceApplyCommand),
			Hooks: machine.ItemHooks{Check: checkSourceApply, BringsKeys: true,
				Items: func(args [][]byte) [][]byte { return args[firstSourceItem:] }}},
		{Name: nameSourceStream, Usage: "generation offset next begin db skipped id", Summary: "Go on with the stream of the source",
			Handler: stepHandler(sourceStreamCommand)},
		{Name: nameSourceStop, Usage: "generation offset reason", Summary: "Stop the migration", Handler: stepHandler(sourceStopCommand)},
	}
	for _, spec := range list {
		spec.Group = "server"
		spec.Level = call.LevelMigration
		spec.Flags = command.Write | command.Internal
	}
	return list
}

func followCommand(ctx *machine.Context) {
	st := ctx.State
	s := In(st)
	addr := string(ctx.Args[1])
	same := s.Following() && s.Addr == addr
	switch {
	case st.Level < call.LevelMigration:
		ctx.Out.Error(errReplicaofLevel)
	case st.Guarded || st.ClusterMap.IsSpread():
		ctx.Out.Error(errReplicaofSharded)
	case same && s.Stopped == "":
		ctx.Out.Status("OK Already connected to specified master")
	case same:
		s.Generation = st.Index
		s.ID = ""
		s.Stopped = ""
		ctx.Out.Status("OK")
	case st.Keys() > 0:
		ctx.Out.Error(errReplicaofNotEmpty)
	default:
		*s = Source{Generation: st.Index, Stage: SourceWaiting, Addr: addr}
		waiting.Of(ctx.Machine).EndAll(errBecameReplica) // blocked commands would pop elements that the source still has
		ctx.Out.Status("OK")
	}
}

func unfollowCommand(ctx *machine.Context) {
	if In(ctx.State).Stage == SourceLoading {
		deleteForSource(ctx)
	}
	if In(ctx.State).Following() {
		*In(ctx.State) = Source{}
	}
	ctx.Out.Status("OK")
}

// deleteForSource deletes all keys and functions.
func deleteForSource(ctx *machine.Context) {
	_ = applyForeign(ctx.Machine, [][]byte{machine.Item("FLUSHALL"), machine.Item("FUNCTION", "FLUSH")}, 0) // neither can fail
}

func cutOverCommand(ctx *machine.Context) {
	s, id := In(ctx.State), string(ctx.Args[1])
	offset, ok := number.ParseInt(ctx.Args[2])
	sameID := id != "" && id == s.ID
	switch {
	case !ok:
		ctx.Out.Error(call.ErrNotInteger)
	case !s.Following() && (!sameID || offset != s.Offset):
		ctx.Out.Error(errFailoverToMaster)
	case !sameID:
		ctx.Out.Error(errFailoverID)
	case offset != s.Offset || s.Stopped != "":
		ctx.Out.Error(fmt.Sprintf("%s: it has the stream up to offset %d, and the server is at %d", errFailoverBehind, s.Offset, offset))
	default:
		*s = Source{Offset: offset, ID: id}
		ctx.Out.Status("OK")
	}
}

// stepArguments reads the arguments of a step one after the other. If one is invalid, failed is set.
type stepArguments struct {
	rest   [][]byte
	failed bool
}

// number reads an unsigned number of at most bitSize bits.
func (a *stepArguments) number(bitSize int) uint64 {
	n, err := strconv.ParseUint(string(a.rest[0]), 10, bitSize)
	a.rest = a.rest[1:]
	a.failed = a.failed || err != nil
	return n
}

func (a *stepArguments) generation() uint64 { return a.number(64) }

func (a *stepArguments) count() int64 { return int64(a.number(63)) }

func (a *stepArguments) db(st *state.State) int {
	n := int(a.number(31))
	a.failed = a.failed || n >= len(st.Databases)
	return n
}

// stepHandler returns the handler of a step. It calls do with the remaining arguments if the machine is at the expected position.
// do reports whether the arguments were valid.
func stepHandler(do func(ctx *machine.Context, s *Source, a *stepArguments) bool) call.Handler {
	return machine.Handler(func(ctx *machine.Context) {
		s := In(ctx.State)
		a := &stepArguments{rest: ctx.Args[1:]}
		var expected SourcePosition
		expected.Generation = a.generation()
		expected.Offset = a.count()
		running := s.Following() && s.Stopped == ""
		if a.failed || !running || s.SourcePosition != expected {
			ctx.Out.Int(0)
			return
		}
		valid := do(ctx, s, a)
		if valid {
			ctx.Out.Int(1)
		} else {
			ctx.Out.Int(0)
		}
	})
}

func sourceLoadCommand(ctx *machine.Context, s *Source, a *stepArguments) bool {
	next := a.generation()
	total := a.count()
	if a.failed {
		return false
	}
	deleteForSource(ctx)
	*s = Source{Generation: next, Stage: SourceLoading, Addr: s.Addr, Total: total}
	return true
}

func sourceApplyCommand(ctx *machine.Context, s *Source, a *stepArguments) bool {
	end := a.count()
	db := a.db(ctx.State)
	if a.failed || end <= s.Offset || s.Stage == SourceWaiting {
		return false
	}
	if err := applyForeign(ctx.Machine, a.rest, uint64(ctx.Random)); err != nil {
		s.Stopped = err.Error()
		return true
	}
	s.Offset, s.DB = end, db
	return true
}

// checkSourceApply checks the arguments of redraft-source-apply before it is proposed.
func checkSourceApply(m *machine.Machine, args [][]byte) error {
	for _, item := range args[firstSourceItem:] {
		spec, _, _, err := m.ReadItem(item, nil)
		if err != nil {
			return err
		}
		if spec.Is(command.Internal) || !call.MayChange(spec) || !m.HasLevel(spec.Level) {
			return machine.ErrNested
		}
	}
	return nil
}

func sourceStreamCommand(ctx *machine.Context, s *Source, a *stepArguments) bool {
	next := a.generation()
	begin := a.count()
	db := a.db(ctx.State)
	skipped := a.count()
	if a.failed || s.Stage == SourceWaiting {
		return false
	}
	s.Stage = SourceStreaming
	s.SourcePosition = SourcePosition{next, begin}
	s.ID = string(a.rest[0])
	s.DB = db
	s.Skipped = skipped
	return true
}

func sourceStopCommand(_ *machine.Context, s *Source, a *stepArguments) bool {
	s.Stopped = string(a.rest[0])
	return s.Stopped != ""
}
