package uploads

import (
	"errors"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/components/feed"
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/upload"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// An item that is too large for an entry goes through the log in parts, which the state collects as an upload (package upload). No
// command sees an upload. A final item deletes the upload, and runs the original item that the parts add up to.
const (
	namePart      = "redraft-part"
	nameRunParts  = "redraft-run-parts"
	nameDropParts = "redraft-drop-parts"
)

// Errors of items that come in parts. Redis does not have them.
const (
	// UploadIncomplete is the error for a part or for the last item if earlier parts are missing.
	UploadIncomplete = "TRYAGAIN the parts of this long command took too long to reach the log; the command was not applied"
	errPartsInvalid  = "ERR the parts of this long command do not fit together; the command was not applied"
	errUploadLength  = "TOOLARGE the command is longer than max-upload-bytes; it was not applied"
	// UploadsFull is the error for a first part that does not fit at the moment, and should be retried later.
	UploadsFull = "TRYAGAIN other long commands use all of max-upload-bytes at the moment; the command was not applied"
)

// The class of an item tells the leader whether to admit the item while memory or disk space is short. The leader sees only the parts, so
// from call.LevelSizes on, each part names the class of the whole item.
const (
	classGrows  = "grows"  // a write that needs memory; also the default, for parts that name no class
	classScript = "script" // from call.LevelDefaults on
	classWrites = "writes" // any other write, or a script below that level
	classOther  = "other"  // for example PUBLISH

	classMessage = "message" // from call.LevelDefaults on: a message of more than harmlessBytes. It is admitted like classGrows
)

// storesNothing reports whether the memory of an upload is free again once its item has run.
func storesNothing(class string) bool {
	return class == classWrites || class == classOther || class == classMessage
}

// optionalArg returns args[i], or nil if there is no such argument.
func optionalArg(args [][]byte, i int) []byte {
	if i < len(args) {
		return args[i]
	}
	return nil
}

// classAt returns machine.ItemHooks.StandsFor for an item that names its class in argument i.
func classAt(i int) func(args [][]byte) command.Flags {
	return func(args [][]byte) command.Flags {
		switch string(optionalArg(args, i)) {
		case classWrites, classScript:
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
	lastHooks := machine.ItemHooks{StandsFor: classAt(3), NeverInParts: true, CarriesShortage: true,
		Footprint: func(_ *machine.Machine, f *machine.Footprint, args [][]byte) {
			transactions.AddWatched(f, watchedByUpload(args))
		},
		Check: func(m *machine.Machine, args [][]byte) error {
			return transactions.CheckWatched(m, watchedByUpload(args))
		}}
	return []*command.Spec{
		{Name: namePart, Usage: "id size offset data [class]", Group: "server", Level: call.LevelMigration,
			Summary: "Add a part to an upload", Flags: flags, Handler: machine.Handler(partCommand),
			Hooks: machine.ItemHooks{StandsFor: classAt(5), NeverInParts: true}},
		{Name: nameRunParts, Usage: "id checksum [class watched]", Group: "server", Level: call.LevelMigration,
			Summary: "Apply the item that an upload contains", Flags: flags, Handler: machine.Handler(runPartsCommand), Hooks: lastHooks},
		{Name: nameDropParts, Usage: "id", Group: "server", Level: call.LevelMigration,
			Summary: "Drop an upload", Flags: flags, Handler: machine.Handler(dropPartsCommand),
			Hooks: machine.ItemHooks{NeverInParts: true}},
	}
}

func partCommand(ctx *machine.Context) {
	size, sizeOK := number.ParseInt(ctx.Args[2])
	offset, offsetOK := number.ParseInt(ctx.Args[3])
	err := upload.ErrInvalid
	if sizeOK && offsetOK && ctx.State.Level >= call.LevelMigration {
		p := upload.Part{ID: string(ctx.Args[1]), Size: size, Offset: offset, Data: ctx.Args[4]}
		if offset == 0 && neverFits(ctx, size) {
			ctx.Out.Error(headroom.ErrNeverFits(size))
			return
		}
		class := string(optionalArg(ctx.Args, 5))
		p.Passing = ctx.State.Level >= call.LevelDefaults && storesNothing(class)
		p.Ballast = offset == 0 && class == classGrows && Of(ctx.Machine).wantsBallast(p)
		limit := MaxBytes(&ctx.State.Settings)
		if offset == 0 && ctx.Machine.Group() != 0 && machine.BeginsSharedItem(p.Data) {
			// The shared state is exempt from the limit. Otherwise a data group could not even receive a higher limit.
			limit = math.MaxInt64
		}
		err = setOf(ctx.State).Add(p, ctx.Now, limit)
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

// neverFits reports whether evictions cannot make room for an upload of size bytes, given its first part. The parts take memory themselves,
// so the keys would be gone by the time that the item could be weighed. A write that may free memory is always accepted.
func neverFits(ctx *machine.Context, size int64) bool {
	g, class := &ctx.Machine.Entry().Growth, string(optionalArg(ctx.Args, 5))
	if !g.ReliesOnEvictions(ctx.State) || (class != classGrows && class != classScript) {
		return false
	}
	return g.RefusalOfWeight(ctx.State, headroom.Weight{}, size, g.Spare(ctx.State)) != ""
}

// IsFirstPart reports whether an item is the first part of an upload.
func IsFirstPart(spec *command.Spec, args [][]byte) bool {
	return spec.Name == namePart && string(args[3]) == "0"
}

func runPartsCommand(ctx *machine.Context) {
	whole := setOf(ctx.State).Finish(string(ctx.Args[1]))
	watched := watchedByUpload(ctx.Args)
	switch {
	case whole.Data == nil && ctx.State.Level >= call.LevelProduction:
		ctx.Out.Error(incompleteUpload(string(ctx.Args[1])))
	case whole.Data == nil:
		ctx.Out.Error(UploadIncomplete)
	case formatChecksum(whole.Checksum) != string(ctx.Args[2]):
		ctx.Out.Error(errPartsInvalid)
	case len(watched) > 0 && !transactions.Unchanged(ctx, watched):
		ctx.Out.NullArray()
	default:
		runUpload(ctx, whole)
	}
}

// incompleteUpload returns the error for a last item whose parts are missing. The ID distinguishes it from any error that an uploaded
// script could return.
func incompleteUpload(id string) string { return UploadIncomplete + " (upload " + id + ")" }

// runUpload runs the item that an upload contains.
func runUpload(ctx *machine.Context, whole upload.Whole) {
	m := ctx.Machine
	size := len(whole.Data)
	spec, args, h, err := m.ReadItem(whole.Data, nil)
	if err != nil || !mayRunUpload(m, spec, args) {
		ctx.Out.Error(errPartsInvalid)
		return
	}
	db, longArg := longArgument(m, spec, h.DB, args, minInPlaceLen(size))

	growth := &m.Entry().Growth
	if spec.Is(command.Internal) && !machine.ItemHooksOf(spec).CarriesShortage {
		*growth = headroom.Growth{} // a move or a migration must not leave out a command
	}
	growth.Measure(ctx.State)
	copies := copiesOfUpload(ctx.State, longArg != nil && spec.Group == "string")
	if copies > 0 && m.CommandHasFlag(spec, args, command.DenyOOM) {
		fits := growth.Add((1 + copies) * int64(size))
		if !fits {
			ctx.Out.Error(growth.Refusal())
			return
		}
	}
	growth.Upload = int64(size)
	if longArg != nil && !whole.Shared {
		db.Offer(longArg)
		defer db.Offer(nil)
	}

	// The item needs a context of its own, because it may contain nested items, which use the machine's inner context.
	limit := ctx.State.LongItemWork(size)
	itemCtx := m.NewContext()
	itemCtx.Budget = limit
	itemCtx.Args = args
	itemCtx.Apply(whole.Data, uint64(ctx.Random), ctx.Out)
	ctx.SpendUnchecked(limit - itemCtx.Budget)
}

// copiesOfUpload returns how many copies of an upload a write may make. becomesValue says that the upload itself is stored, as a string.
func copiesOfUpload(st *state.State, becomesValue bool) (copies int64) {
	if !becomesValue {
		copies++
	}
	if feed.IsOn(st) && st.Level >= call.LevelProduction {
		copies += 2 // the feed collects the command's short arguments, and lists its words and keys
	}
	return copies
}

// minInPlaceLen returns the minimum length of a value that is stored in place, instead of being copied out of an upload of size bytes. Such a
// value keeps the whole upload in memory, so the value must make up nearly all of the upload.
func minInPlaceLen(size int) int { return size / 16 * 15 }

// longArgument returns a data command's first argument of at least minLen bytes, and that command's database. It looks into transactions,
// but not into scripts: a script could use the argument again after it has been stored and changed in place.
func longArgument(m *machine.Machine, spec *command.Spec, db int, args [][]byte, minLen int) (*keyspace.Database, []byte) {
	if items := machine.ItemHooksOf(spec).Items; items != nil {
		args = items(args)
	} else if spec.Is(command.Internal) || spec.Script != 0 {
		return nil, nil
	}
	i := slices.IndexFunc(args, func(a []byte) bool { return len(a) >= minLen })
	if i < 0 {
		return nil, nil
	}
	if !spec.Is(command.Internal) {
		return m.State().Databases[db], args[i]
	}
	spec, args, h, err := m.ReadItem(args[i], nil)
	if err != nil {
		return nil, nil
	}
	return longArgument(m, spec, h.DB, args, minLen)
}

// mayRunUpload is like machine.Machine.CheckItem, but for the item that an upload contains. No node has checked that item before it got
// into the log. All nodes get the same result, even if they run different versions. mayRunUpload does not call command.Spec.Check, because
// handlers repeat those checks.
func mayRunUpload(m *machine.Machine, spec *command.Spec, args [][]byte) bool {
	h := machine.ItemHooksOf(spec)
	if !m.State().Introduced(spec) || h.NeverInParts {
		return false
	}
	return h.Check == nil || h.Check(m, args) == nil
}

func dropPartsCommand(ctx *machine.Context) {
	setOf(ctx.State).Drop(string(ctx.Args[1]))
	ctx.Out.Status("OK")
}
