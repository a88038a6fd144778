package fsm

import (
	"errors"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/upload"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// An item that is too large for an entry goes through the log in parts, which the state collects as an upload (package upload). No
// command sees an upload. A last item removes the upload, and runs its bytes as an item.
const (
	namePart      = "redraft-part"
	nameRunParts  = "redraft-run-parts"
	nameDropParts = "redraft-drop-parts"
)

// bytesPerWorkLimit is the size for which an item in parts gets the work limit of one more item.
const bytesPerWorkLimit = 16 << 20

// The leader sees only parts, so from call.LevelSizes on they name the class of the whole item.
const (
	classGrows  = "grows"  // a write that needs memory; also the class of parts without one
	classWrites = "writes" // any other write, or a script
	classOther  = "other"  // for example PUBLISH
)

// optionalArg returns the argument at an index, or nil.
func optionalArg(args [][]byte, i int) []byte {
	if i < len(args) {
		return args[i]
	}
	return nil
}

// classAt returns internalHooks.standsFor for an item whose class is the argument at an index.
func classAt(i int) func(args [][]byte) command.Flags {
	return func(args [][]byte) command.Flags {
		switch string(optionalArg(args, i)) {
		case classWrites:
			return command.Write
		case classOther:
			return 0
		}
		return command.Write | command.DenyOOM
	}
}

func watchedByUpload(args [][]byte) []byte { return optionalArg(args, 4) }

func partCommands() []*command.Spec {
	const flags = command.Write | command.Internal
	return []*command.Spec{
		{Name: namePart, Usage: "id size offset data [class]", Group: "server", Level: call.LevelMigration,
			Summary: "Add a part to an upload", Flags: flags, Handler: handler(partCommand),
			Hooks: internalHooks{standsFor: classAt(5), neverInParts: true}},
		{Name: nameRunParts, Usage: "id checksum [class watched]", Group: "server", Level: call.LevelMigration,
			Summary: "Apply the item that an upload contains", Flags: flags, Handler: handler(runPartsCommand),
			Hooks: internalHooks{standsFor: classAt(3), neverInParts: true, carriesShortage: true, watched: watchedByUpload,
				check: func(m *Machine, args [][]byte) error { return m.checkWatched(watchedByUpload(args)) }}},
		{Name: nameDropParts, Usage: "id", Group: "server", Level: call.LevelMigration,
			Summary: "Drop an upload", Flags: flags, Handler: handler(dropPartsCommand), Hooks: internalHooks{neverInParts: true}},
	}
}

func partCommand(ctx *commandContext) {
	size, isSize := number.ParseInt(ctx.Args[2])
	offset, isOffset := number.ParseInt(ctx.Args[3])
	err := upload.ErrInvalid
	if isSize && isOffset && ctx.state.Level >= call.LevelMigration {
		p := upload.Part{ID: string(ctx.Args[1]), Size: size, Offset: offset, Data: ctx.Args[4]}
		p.Ballast = offset == 0 && string(optionalArg(ctx.Args, 5)) == classGrows && ctx.machine.wantsBallast(p)
		limit := ctx.state.parameters.maxUpload
		if offset == 0 && ctx.machine.group != 0 && beginsSharedItem(p.Data) { // otherwise a data group could not even get a higher limit
			limit = math.MaxInt64
		}
		err = ctx.state.uploads.Add(p, ctx.Now, limit)
	}
	switch {
	case err == nil:
		ctx.Out.Status("OK")
	case errors.Is(err, upload.ErrMissing):
		ctx.Out.Error(UploadIncomplete)
	case errors.Is(err, upload.ErrTooLarge):
		ctx.Out.Error(errUploadLength)
	case errors.Is(err, upload.ErrFull):
		ctx.Out.Error(UploadsFull)
	default:
		ctx.Out.Error(errPartsInvalid)
	}
}

// SetSpareMemory tells the machine how many more bytes the process may use. That changes no result.
func (m *Machine) SetSpareMemory(bytes int64) { m.spare.Store(bytes) }

// wantsBallast reports whether the item that begins with a part will probably be copied, and there is plenty of memory.
func (m *Machine) wantsBallast(first upload.Part) bool {
	return first.Size < m.spare.Load()/8 && logitem.CutArgument(first.Data) < uint64(keptFrom(int(first.Size)))
}

func runPartsCommand(ctx *commandContext) {
	whole := ctx.state.uploads.Finish(string(ctx.Args[1]))
	watched := watchedByUpload(ctx.Args)
	switch {
	case whole.Data == nil && ctx.state.Level >= call.LevelProduction:
		ctx.Out.Error(incompleteUpload(string(ctx.Args[1])))
	case whole.Data == nil:
		ctx.Out.Error(UploadIncomplete)
	case formatChecksum(whole.Checksum) != string(ctx.Args[2]):
		ctx.Out.Error(errPartsInvalid)
	case len(watched) > 0 && !ctx.watchedUnchanged(watched):
		ctx.Out.NullArray()
	default:
		ctx.runUpload(whole)
	}
}

// incompleteUpload returns the error of a last item whose parts are missing. The ID sets it apart from the errors of an uploaded script.
func incompleteUpload(id string) string { return UploadIncomplete + " (upload " + id + ")" }

// runUpload runs the item that an upload contains.
func (ctx *commandContext) runUpload(whole upload.Whole) {
	m := ctx.machine
	spec, args, h, err := m.readItem(whole.Data, nil)
	if err != nil || !m.mayRunUpload(spec, args) {
		ctx.Out.Error(errPartsInvalid)
		return
	}
	db, v := m.longArgument(spec, h.DB, args, keptFrom(len(whole.Data)))
	if spec.Is(command.Internal) && !hooksOf(spec).carriesShortage {
		m.growth = growth{} // a move or a migration must not leave out a command
	}
	m.growth.measure(ctx.state)
	copies := copiesOfUpload(ctx.state, v != nil && spec.Group == "string")
	if copies > 0 && m.commandHasFlag(spec, args, command.DenyOOM) && !m.growth.add((1+copies)*int64(len(whole.Data))) {
		ctx.Out.Error(m.growth.text())
		return
	}
	m.growth.upload = int64(len(whole.Data))
	if v != nil && !whole.Shared {
		db.Offer(v)
		defer db.Offer(nil)
	}
	// A context of its own, because the item may contain others, which run in Machine.inner.
	limit := ctx.state.workLimitOfUpload(len(whole.Data))
	own := newContext(m)
	own.Budget, own.Args = limit, args
	m.apply(own, whole.Data, uint64(ctx.Random), ctx.Out)
	ctx.Overspend(limit - own.Budget)
}

// copiesOfUpload returns how many copies of an upload a write may make. becomesValue says that the upload itself is stored, as a string.
func copiesOfUpload(st *state, becomesValue bool) (copies int64) {
	if !becomesValue {
		copies++
	}
	if st.feed.On && st.Level >= call.LevelProduction {
		copies += 2 // the feed collects the command's short arguments, and lists its words and keys
	}
	return copies
}

// keptFrom returns the length from which a value stays in an upload of size bytes, instead of being copied. It keeps the whole upload in
// memory, so it must be nearly all of it.
func keptFrom(size int) int { return size / 16 * 15 }

// longArgument returns an argument of at least least bytes that a command on data has, and the database of that command. It looks into
// transactions, but not into scripts, which could use an argument again after they have stored and changed it.
func (m *Machine) longArgument(spec *command.Spec, db int, args [][]byte, least int) (*keyspace.Database, []byte) {
	if items := hooksOf(spec).items; items != nil {
		args = items(args)
	} else if spec.Is(command.Internal) || spec.Script != 0 {
		return nil, nil
	}
	i := slices.IndexFunc(args, func(a []byte) bool { return len(a) >= least })
	if i < 0 {
		return nil, nil
	}
	if !spec.Is(command.Internal) {
		return m.state.Databases[db], args[i]
	}
	spec, args, h, err := m.readItem(args[i], nil)
	if err != nil {
		return nil, nil
	}
	return m.longArgument(spec, h.DB, args, least)
}

// mayRunUpload is CheckItem for the item that an upload contains. No node has checked that item before it got into the log. All nodes get
// the same result, even if they run different versions. It does not call Check, because handlers check the same.
func (m *Machine) mayRunUpload(spec *command.Spec, args [][]byte) bool {
	h := hooksOf(spec)
	return m.state.introduced(spec) && !h.neverInParts && (h.check == nil || h.check(m, args) == nil)
}

func dropPartsCommand(ctx *commandContext) {
	ctx.state.uploads.Drop(string(ctx.Args[1]))
	ctx.Out.Status("OK")
}

// workLimitOfUpload returns the work limit for an item of size bytes that comes in parts. Beyond the first bytesPerWorkLimit, it grows
// with each further one: by the usual limit, and from call.LevelSizes on by at most workPerFurtherBytes.
func (st *state) workLimitOfUpload(size int) int64 {
	const workPerFurtherBytes = 100_000_000
	times := int64(max(1, (size+bytesPerWorkLimit-1)/bytesPerWorkLimit))
	each := min(st.itemWork(), call.UnboundedWork/times)
	if st.Level < call.LevelSizes {
		return each * times
	}
	return each + (times-1)*min(each, workPerFurtherBytes)
}
