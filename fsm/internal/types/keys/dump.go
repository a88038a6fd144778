package keys

import (
	"errors"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/fsm/value/number"
	"github.com/redraftdb/redraft/snapshot"
)

func dumpCommands() []*command.Spec {
	const (
		usage = "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]"
		cost  = "O(N) for a value of N bytes"
		flags = command.Write | command.DenyOOM | command.Large | command.Amplifies
	)
	keys := command.OneKey(command.OW | command.Update)
	return []*command.Spec{
		{Name: "dump", Usage: "key", Group: "generic", Since: "2.6.0", Complexity: cost,
			Summary: "Return the serialized value of a key, for RESTORE here or in Redis", Flags: command.ReadOnly,
			Tips: []string{"nondeterministic_output"}, Keys: command.OneKey(command.RO | command.Access),
			Handler: call.Handler(dumpCommand),
			Differs: "Strings are not compressed. The `rdb-version` parameter selects the payload version. " +
				"If it was [never set](rdb-versions.md#what-a-version-leaves-out), the version is 12 for a hash with field TTLs, " +
				"11 or 13 for a stream that needs it, and 10 otherwise."},
		{Name: "restore", Usage: usage, Group: "generic", Since: "2.6.0", Complexity: cost,
			Summary: "Create a key from a serialized value that DUMP returned, here or in Redis", Flags: flags,
			Categories: command.CatDangerous,
			Keys:       keys, Check: call.Checker(checkRestore), Handler: call.Handler(restoreCommand),
			Differs: "The payload is checked as with `sanitize-dump-payload yes`. IDLETIME and FREQ apply to all nodes."},
		{Name: "restore-asking", Usage: usage, Group: "server", Since: "3.0.0", Complexity: cost,
			Summary:    "The same as RESTORE; nodes of Redis Cluster send it when they move slots",
			Flags:      flags | command.Asking | command.SysCmd,
			Categories: command.CatDangerous | command.CatKeyspace, Keys: keys, Check: call.Checker(checkRestore),
			Handler: call.Handler(restoreCommand)},
	}
}

func dumpCommand(ctx *call.Context) {
	ref, found := ctx.Lookup(ctx.Args[1])
	if !found {
		ctx.Out.Null()
		return
	}
	const checksumFactor = 5 // the checksum makes a dump more expensive than a copy
	spendCopy(ctx, ref)
	ctx.Spend(checksumFactor * ctx.DB.Size(ref) / call.BytesPerUnit)
	ctx.UseMemory(ctx.DB.Size(ref))
	deadlines := ctx.DB.FieldDeadlines(ref)
	version := ctx.Parameters.DumpVersion(ctx.State.Level, deadlines)
	if ref.Type() == keyspace.TypeStream {
		version = ctx.Parameters.DumpVersionOfStream(ctx.DB.StreamAt(ref))
	}
	if version < snapshot.Version || (version >= snapshot.VersionFieldDeadlines && deadlines > 0) {
		const bytesConverted = 8 // bytes per unit of work, if each element must be converted
		ctx.Spend(ctx.DB.Size(ref) / bytesConverted)
	}
	if len(ctx.DB.LinksAt(ref)) > 0 {
		ctx.Scratch = ctx.DB.AppendRelinkedPayload(ctx.Scratch[:0], ref, version, module.Unlink)
	} else {
		ctx.Scratch = ctx.Host.AppendPayload(ctx.Scratch[:0], ctx.DB, ref, version)
	}
	ctx.Out.Bulk(ctx.Scratch)
}

// restoreOptions holds the options of RESTORE.
type restoreOptions struct {
	replace, absolute bool
	idle, freq        int64 // seconds, and the LFU counter; -1 if not given
}

// parse parses the options. If they are invalid, problem is the error to reply with.
func (o *restoreOptions) parse(args [][]byte) (problem string) {
	o.idle, o.freq = -1, -1
	for i := 0; i < len(args); i++ {
		switch word, hasValue := args[i], i+1 < len(args); {
		case command.IsWord(word, "REPLACE"):
			o.replace = true
		case command.IsWord(word, "ABSTTL"):
			o.absolute = true
		case command.IsWord(word, "IDLETIME") && hasValue && o.freq < 0:
			i++
			if problem := checkBetween(args[i], -1, errIdleTime); problem != "" {
				return problem
			}
			o.idle, _ = number.ParseInt(args[i])
		case command.IsWord(word, "FREQ") && hasValue && o.idle < 0:
			i++
			if problem := checkBetween(args[i], 255, errFreq); problem != "" {
				return problem
			}
			o.freq, _ = number.ParseInt(args[i])
		default:
			return call.ErrSyntax
		}
	}
	return ""
}

// checkBetween checks that arg is an integer from 0 to limit; a negative limit means no upper limit. It returns the error to
// reply with, which is errRange for an integer that is out of range.
func checkBetween(arg []byte, limit int64, errRange string) (problem string) {
	n, ok := number.ParseInt(arg)
	switch {
	case !ok:
		return call.ErrNotInteger
	case n < 0 || (limit >= 0 && n > limit):
		return errRange
	}
	return ""
}

// checkRestore checks a RESTORE without looking at the keys. A damaged payload must not get into the log, because every node
// would read it.
func checkRestore(ctx *call.Context) (problem string) {
	var o restoreOptions
	problem = o.parse(ctx.Args[4:])
	if problem == "" {
		problem = checkBetween(ctx.Args[2], -1, errTTL)
		if problem == "" {
			problem = readPayload(ctx, ctx.Args[3], nil)
		}
	}
	return problem
}

func restoreCommand(ctx *call.Context) {
	var o restoreOptions
	if problem := o.parse(ctx.Args[4:]); problem != "" {
		ctx.Out.Error(problem)
		return
	}
	key := ctx.Args[1]
	if _, taken := ctx.LookupWrite(key); taken && !o.replace {
		ctx.Out.Error(errBusyKey)
		return
	}
	if problem := checkBetween(ctx.Args[2], -1, errTTL); problem != "" {
		ctx.Out.Error(problem)
		return
	}
	deadline, _ := number.ParseInt(ctx.Args[2])
	if deadline != 0 && !o.absolute {
		deadline += ctx.Now // an overflow makes the time negative, so the key counts as expired, as in Redis
	}
	ctx.Host.CountPayloadCheck()
	allowed := true
	problem := readPayload(ctx, ctx.Args[3], func(scratch *keyspace.Database, ref keyspace.Ref) {
		allowed = mayRestoreLinks(ctx, key, scratch, ref)
		if allowed {
			needRoomToRestore(ctx, key, scratch.Size(ref))
			restore(ctx, key, scratch, ref, deadline, o)
		}
	})
	if !allowed {
		problem = errLinkSlots
	}
	if problem != "" {
		ctx.Fail(problem, errLinkSlots, errUnsupportedData)
		return
	}
	ctx.Out.Status("OK")
}

// needRoomToRestore stops the command unless the key may get a value of the given size, which can be far larger than a compressed payload.
func needRoomToRestore(ctx *call.Context, key []byte, size int64) {
	if ctx.State.Level < call.LevelDefaults || ctx.State.Foreign {
		return
	}
	growth := size
	if old, found := ctx.DB.Find(key); found {
		growth -= ctx.DB.Size(old)
	}
	ctx.NeedMemoryToGrow(size-growth, size)
	ctx.UseMemory(max(0, growth)) // the scratch database still has the value while it is copied
}

// restore copies the value at ref from a scratch database to key. The key expires at deadline, in ms since the epoch, or never if deadline
// is 0. If deadline has already passed, restore only deletes the existing key.
func restore(ctx *call.Context, key []byte, scratch *keyspace.Database, ref keyspace.Ref, deadline int64, o restoreOptions) {
	target, found := ctx.DB.Find(key)
	old := ctx.OldValueAt(ctx.DB, target)
	if found {
		ctx.DB.Delete(target)
	}
	if deadline != 0 && ctx.HasPassed(deadline) {
		if found {
			ctx.Touched(key)
			ctx.Event(call.EventGeneric, "del", key)
		}
		if ctx.Dialect().Keys.RestoreCountsExpired {
			ctx.Host.CountExpired()
		}
		return
	}
	ctx.DB.PutCopy(key, scratch, ref)
	if deadline != 0 {
		ref, _ := ctx.DB.Find(key)
		ctx.DB.SetDeadline(ref, deadline)
	}
	ctx.Touched(key)
	setAccessInfo(ctx, key, o)
	ctx.Event(call.EventGeneric, "restore", key)
	ctx.Overwritten(key, old)
}

// setAccessInfo sets the access time or the LFU counter of a restored key according to the options IDLETIME and FREQ. An option
// that does not apply to the eviction policy has no effect.
func setAccessInfo(ctx *call.Context, key []byte, o restoreOptions) {
	access := ctx.Access.Time
	usesLFU := ctx.Parameters.Eviction.Policy.LFU()
	switch {
	case usesLFU && o.freq >= 0:
		access = access.WithCount(uint8(o.freq))
	case !usesLFU && o.idle >= 0:
		access = ctx.Parameters.AccessedAt(ctx.Now - min(o.idle, ctx.Now/1000)*1000)
	default:
		return
	}
	ref, _ := ctx.DB.Find(key)
	ref.SetAccess(access)
}

// maxScratchDB is the maximum memory in bytes that a scratch database keeps between two payloads.
const maxScratchDB = 1 << 20

// readPayload reads the payload of a RESTORE into a scratch database, and calls onValue, if it is not nil, with a reference to the value.
// The value gets the encoding that Redis would give it, like a value from another server's RDB file. If the payload is damaged, problem is
// the error to reply with, and nothing outside the scratch database has changed.
func readPayload(ctx *call.Context, payload []byte, onValue func(scratch *keyspace.Database, ref keyspace.Ref)) (problem string) {
	const bytesSummed = 16 // bytes checksummed per unit of work
	ctx.Spend(int64(len(payload) / bytesSummed))
	reader, t, ok := openPayload(ctx, payload)
	if !ok || !ctx.AcceptsVersion(payload) {
		return errPayload
	}
	if ctx.State.Level >= call.LevelSizes { // the limit is at least len(payload), so only a compressed string can exceed it
		reader.AllowStrings(uint64(max(int64(len(payload)), ctx.Parameters.ProtoMaxBulk, listpack.MaxSize)))
	}
	const bytesParsed = 8 // bytes per unit of work
	reader.Progress(func(bytes int) {
		ctx.Spend(call.WorkStore + int64(bytes/bytesParsed))
		const elementOverhead = 32 // approximate, in bytes
		ctx.UseMemory(elementOverhead + int64(bytes))
	})
	reader.BeforeExpanding(func(bytes int) { ctx.UseMemory(int64(bytes)) })
	reader.CountModuleWork(ctx.Spend)
	if ctx.ScratchDB == nil || ctx.ScratchDB.Memory().Seed != ctx.State.Seed {
		ctx.ScratchDB = keyspace.New(ctx.State.Seed)
	}
	scratch := ctx.ScratchDB
	ctx.ScratchDB = nil // put back only on success, so that a database with a partly read value is never reused
	e := snapshot.Entry{Op: snapshot.OpKey, Type: t}
	options := keyspace.ReadOptions{Limits: ctx.Parameters.Limits, Foreign: true, StreamExtras: ctx.HasRedis8(), Modules: ctx.Host.Codecs()}
	if err := scratch.ReadKey(reader, e, options); err != nil {
		return payloadProblem(ctx, err)
	}
	ref, ok := scratch.Find(e.Key)
	if !ok {
		return errBadData
	}
	if onValue != nil {
		onValue(scratch, ref)
	}
	scratch.Delete(ref)
	scratch.FreeAll()
	if scratch.Memory().Arena.Stats().Mapped <= maxScratchDB {
		ctx.ScratchDB = scratch
	}
	return ""
}

// openPayload checks the version and the checksum of a payload. It accepts a checksum of 0, which means that there is none, if the dialect
// allows that, or if another server has already accepted the payload and ctx.HasRedis8 is true.
func openPayload(ctx *call.Context, payload []byte) (*snapshot.Reader, snapshot.Type, bool) {
	if ctx.Dialect().Keys.OptionalChecksum || (ctx.State.Foreign && ctx.HasRedis8()) {
		return snapshot.OpenPayloadOptionalSum(payload)
	}
	return snapshot.OpenPayload(payload)
}

// payloadProblem returns the error to reply with for a payload whose value cannot be read. For a damaged payload this is Redis'
// message. For an unsupported type, it also names the type.
func payloadProblem(ctx *call.Context, err error) string {
	var unsupported *snapshot.UnsupportedError
	if ctx.State.Level < call.LevelMigration || !errors.As(err, &unsupported) {
		return errBadData
	}
	return errUnsupportedData + unsupported.What
}
