package fsm

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// The items of a live migration (source.go). Clients cause the first three. The others are steps, which the leader proposes.
// A step begins with the SourcePosition that it expects. It answers 1 if the machine was at that position and the arguments are valid, and
// otherwise 0.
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
		{Name: nameFollow, Usage: "address", Summary: "Begin to follow another server", Handler: handler(followCommand)},
		{Name: nameUnfollow, Summary: "Follow no server", Handler: handler(unfollowCommand)},
		{Name: nameCutOver, Usage: "id offset", Summary: "Follow no server, if all of its writes are here", Handler: handler(cutOverCommand)},
		{Name: nameSourceLoad, Usage: "generation offset next total", Summary: "Delete all data, for a snapshot of the source",
			Handler: stepHandler(sourceLoadCommand)},
		{Name: nameSourceApply, Usage: "generation offset end db [item [item ...]]", Summary: "Apply commands of the source",
			Handler: stepHandler(sourceApplyCommand),
			Hooks: internalHooks{check: (*Machine).checkSourceApply, bringsKeys: true,
				items: func(args [][]byte) [][]byte { return args[firstSourceItem:] }}},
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

// FollowSource returns the item that makes the server at host:port the source. It answers with an error if the cluster holds keys, unless
// that server is the source already. In that case a stopped migration begins again with a full sync.
func FollowSource(addr string) []byte { return item(nameFollow, addr) }

// LeaveSource returns the item that ends a migration, if there is one. It deletes the data if they are incomplete. It answers OK.
func LeaveSource() []byte { return item(nameUnfollow) }

// CutOver returns the item that ends a migration if the source's stream with this id has been applied up to offset, and not further.
// It answers OK then, and also if it is repeated. Otherwise it answers with an error.
func CutOver(id string, offset int64) []byte { return item(nameCutOver, id, decimalText(offset)) }

// Load returns the step that deletes all keys and functions, because a snapshot of total bytes follows. The position becomes offset 0
// of the generation next, which must be a number that was never used.
func (p SourcePosition) Load(next uint64, total int64) []byte {
	return item(p.words(nameSourceLoad, strconv.FormatUint(next, 10), decimalText(total))...)
}

// Apply returns the step that runs items of Machine.Translate. The items are the source's commands from p.Offset to the offset end. db is
// the database that is selected at end. If an item fails, the migration stops.
func (p SourcePosition) Apply(end int64, db int, items [][]byte) []byte {
	args := make([][]byte, 0, firstSourceItem+len(items))
	for _, word := range p.words(nameSourceApply, decimalText(end), strconv.Itoa(db)) {
		args = append(args, []byte(word))
	}
	args = append(args, items...)
	return logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args)
}

// Stream returns the step that marks the data as complete, and continues with the stream to.ID at to.Offset. It also copies DB, Skipped
// and Generation from to. The generation must be a number that was never used.
func (p SourcePosition) Stream(to Source) []byte {
	next := strconv.FormatUint(to.Generation, 10)
	return item(p.words(nameSourceStream, next, decimalText(to.Offset), strconv.Itoa(to.DB), decimalText(to.Skipped), to.ID)...)
}

// Stop returns the step that stops the migration. The reason must not be empty.
func (p SourcePosition) Stop(reason string) []byte { return item(p.words(nameSourceStop, reason)...) }

func (p SourcePosition) words(name string, rest ...string) []string {
	return append([]string{name, strconv.FormatUint(p.Generation, 10), decimalText(p.Offset)}, rest...)
}

func decimalText(n int64) string { return strconv.FormatInt(n, 10) }

// LoadedKey returns the item, for SourcePosition.Apply, that adds a key of a snapshot. payload has the format of DUMP. deadline is in ms
// since the epoch, idle in seconds, and freq is the LFU counter. Each of these three is negative if the snapshot does not have it.
func LoadedKey(db int, key, payload []byte, deadline, idle int64, freq int) []byte {
	at := int64(0)
	if deadline >= 0 {
		at = max(deadline, 1)
	}
	args := [][]byte{[]byte("RESTORE"), key, call.Decimal(at), payload, []byte("ABSTTL")}
	if idle >= 0 {
		args = append(args, []byte("IDLETIME"), call.Decimal(idle))
	} else if freq >= 0 {
		args = append(args, []byte("FREQ"), call.Decimal(freq))
	}
	return logitem.Append(make([]byte, 0, logitem.Size(args)), db, args)
}

// LoadedLibrary returns the item, for SourcePosition.Apply, that adds a function library of a snapshot.
func LoadedLibrary(source []byte) []byte { return item("FUNCTION", "LOAD", string(source)) }

// LoadedScript returns the item, for SourcePosition.Apply, that adds a script of a snapshot to the cache.
func LoadedScript(source []byte) []byte { return item("SCRIPT", "LOAD", string(source)) }

func followCommand(ctx *commandContext) {
	st, addr := ctx.state, string(ctx.Args[1])
	same := st.source.Following() && st.source.Addr == addr
	switch {
	case st.Level < call.LevelMigration:
		ctx.Out.Error(errReplicaofLevel)
	case st.Guarded || st.clusterMap.IsSpread():
		ctx.Out.Error(errFollowSpread)
	case same && st.source.Stopped == "":
		ctx.Out.Status("OK Already connected to specified master")
	case same:
		st.source.Generation = st.index
		st.source.ID = ""
		st.source.Stopped = ""
		ctx.Out.Status("OK")
	case st.keys() > 0:
		ctx.Out.Error(errFollowKeys)
	default:
		st.source = Source{SourcePosition: SourcePosition{Generation: st.index}, Stage: SourceWaiting, Addr: addr}
		ctx.machine.refuseBlocked()
		ctx.Out.Status("OK")
	}
}

// refuseBlocked unblocks all blocked commands with an error. Otherwise they would pop elements that the source still has.
func (m *Machine) refuseBlocked() {
	for _, c := range m.state.Blocked.Select(func(*logitem.Origin) bool { return true }) {
		m.state.Blocked.Remove(c)
		m.waiters.sink(c.Origin).Error(errBecameReplica)
		m.waiters.answered(c.Origin)
	}
}

func unfollowCommand(ctx *commandContext) {
	if ctx.state.source.Stage == SourceLoading {
		ctx.deleteForSource()
	}
	if ctx.state.source.Following() {
		ctx.state.source = Source{}
	}
	ctx.Out.Status("OK")
}

// deleteForSource deletes all keys and functions.
func (ctx *commandContext) deleteForSource() {
	_ = ctx.machine.applyForeign([][]byte{item("FLUSHALL"), item("FUNCTION", "FLUSH")}, 0) // neither can fail
}

func cutOverCommand(ctx *commandContext) {
	s, id := &ctx.state.source, string(ctx.Args[1])
	offset, ok := number.ParseInt(ctx.Args[2])
	sameID := id != "" && id == s.ID
	switch {
	case !ok:
		ctx.Out.Error(call.ErrNotInteger)
	case !s.Following() && (!sameID || offset != s.Offset):
		ctx.Out.Error(errFailoverToMaster)
	case !sameID:
		ctx.Out.Error(errCutOverID)
	case offset != s.Offset || s.Stopped != "":
		ctx.Out.Error(fmt.Sprintf("%s: it has the stream up to offset %d, and the server is at %d", errCutOverBehind, s.Offset, offset))
	default:
		*s = Source{SourcePosition: SourcePosition{Offset: offset}, ID: id}
		ctx.Out.Status("OK")
	}
}

// stepArguments reads the arguments of a step one after the other. If one is invalid, failed is set.
type stepArguments struct {
	rest   [][]byte
	failed bool
}

// number reads an unsigned number that fits into bits bits.
func (a *stepArguments) number(bits int) uint64 {
	n, err := strconv.ParseUint(string(a.rest[0]), 10, bits)
	a.rest, a.failed = a.rest[1:], a.failed || err != nil
	return n
}

func (a *stepArguments) generation() uint64 { return a.number(64) }

func (a *stepArguments) count() int64 { return int64(a.number(63)) }

func (a *stepArguments) db(st *state) int {
	n := int(a.number(31))
	a.failed = a.failed || n >= len(st.Databases)
	return n
}

// stepHandler returns the handler of a step. It calls do with the remaining arguments if the machine is at the expected position.
// do reports whether they were valid.
func stepHandler(do func(ctx *commandContext, s *Source, a *stepArguments) bool) call.Handler {
	return handler(func(ctx *commandContext) {
		s, a := &ctx.state.source, &stepArguments{rest: ctx.Args[1:]}
		expected := SourcePosition{a.generation(), a.count()}
		if !a.failed && s.Following() && s.Stopped == "" && s.SourcePosition == expected && do(ctx, s, a) {
			ctx.Out.Int(1)
			return
		}
		ctx.Out.Int(0)
	})
}

func sourceLoadCommand(ctx *commandContext, s *Source, a *stepArguments) bool {
	next, total := a.generation(), a.count()
	if a.failed {
		return false
	}
	ctx.deleteForSource()
	*s = Source{SourcePosition: SourcePosition{Generation: next}, Stage: SourceLoading, Addr: s.Addr, Total: total}
	return true
}

func sourceApplyCommand(ctx *commandContext, s *Source, a *stepArguments) bool {
	end, db := a.count(), a.db(ctx.state)
	if a.failed || end <= s.Offset || s.Stage == SourceWaiting {
		return false
	}
	if err := ctx.machine.applyForeign(a.rest, uint64(ctx.Random)); err != nil {
		s.Stopped = err.Error()
		return true
	}
	s.Offset, s.DB = end, db
	return true
}

// checkSourceApply is CheckItem for the arguments of redraft-source-apply.
func (m *Machine) checkSourceApply(args [][]byte) error {
	for _, item := range args[firstSourceItem:] {
		spec, _, _, err := m.readItem(item, nil)
		if err != nil {
			return err
		}
		if spec.Is(command.Internal) || !call.MayChange(spec) || !m.Introduced(spec) {
			return errNested
		}
	}
	return nil
}

func sourceStreamCommand(ctx *commandContext, s *Source, a *stepArguments) bool {
	next := a.generation()
	begin := a.count()
	db := a.db(ctx.state)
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

func sourceStopCommand(_ *commandContext, s *Source, a *stepArguments) bool {
	s.Stopped = string(a.rest[0])
	return s.Stopped != ""
}
