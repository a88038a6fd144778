package capture

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// running is a Recorder's state for the current command.
type running struct {
	changed  []changedKey // not recorded yet
	names    []byte       // the storage of these keys
	key      []byte       // the only key of the command, if single is set
	single   bool
	deadline int64 // the deadline of that key before the command
	// expiringFields says that the key had both a deadline and fields with deadlines before the command.
	expiringFields bool
	// early has the keys for which RecordEarly has recorded commands, unless single is set.
	early map[string]bool
}

type changedKey struct {
	db   int
	name []byte
}

// maxBuffer is the largest capacity of a buffer that is kept for the next command.
const maxBuffer = 64 << 10

// emptied returns buffer with length 0, or nil if it is too large to keep.
func emptied[S ~[]E, E any](buffer S) S {
	if cap(buffer) > maxBuffer {
		return nil
	}
	return buffer[:0]
}

func (c *running) forget() {
	clear(c.changed)
	c.changed = emptied(c.changed)
	c.names = emptied(c.names)
	c.key = nil
}

// Changed notes that a key has changed, or is about to be deleted. The feed must be on.
func (r *Recorder) Changed(db int, key []byte) {
	c := &r.running
	if n := len(c.changed); n == 0 || c.changed[n-1].db != db || !bytes.Equal(c.changed[n-1].name, key) {
		c.names = bigcopy.Append(c.names, key)
		c.changed = append(c.changed, changedKey{db, c.names[len(c.names)-len(key):]})
	}
}

// FirstChanged returns the first key that the running command has changed. There must be one.
func (r *Recorder) FirstChanged() []byte { return r.running.changed[0].name }

// WriteChanged records the whole values of the keys that have changed and are not recorded yet.
func (r *Recorder) WriteChanged(kind changefeed.Kind) {
	if len(r.running.changed) == 0 {
		return
	}
	for _, k := range r.running.changed {
		r.writeWhole(kind, k.db, k.name)
	}
	r.running.forget()
}

// hasOneKey reports whether every invocation of a command names one key, and changes it only in the selected database.
func hasOneKey(spec *command.Spec) bool {
	return len(spec.Keys) == 1 && spec.FirstKey() == spec.LastKey() && !spec.MovableKeys() && !spec.Spread.NamesDatabases &&
		!spec.Spread.FollowsLinks
}

// BeginCommand is called before a handler that may write.
func (r *Recorder) BeginCommand(ctx *call.Context) {
	r.WriteChanged(changefeed.Write) // flush the changes of the enclosing command, if any
	if !r.On() || !call.HasEffects(ctx.Spec) {
		return
	}
	c := &r.running
	c.single = hasOneKey(ctx.Spec)
	c.deadline = 0
	c.expiringFields = false
	ctx.State.Sent.Wanted = true
	if ctx.State.Level >= call.LevelProduction {
		ctx.State.Sent.Early = r
	}
	if !c.single {
		ctx.Result.Effects.Wanted = true
		return
	}
	c.key = ctx.Args[ctx.Spec.FirstKey()]
	if ctx.DB.Expires() > 0 {
		ref, _ := ctx.DB.Find(c.key)
		c.deadline = ref.Deadline()
		c.expiringFields = c.deadline != 0 && ctx.DB.FieldDeadlines(ref) > 0
	}
}

// RecordEarly implements call.EarlyRecorder. Recording commands early is harmless even if EndCommand later records whole values, because
// those replace whatever a consumer has.
func (r *Recorder) RecordEarly(ctx *call.Context) {
	c, sent := &r.running, &ctx.State.Sent
	if c.single {
		r.writeCommands(ctx.DBNumber, c.key, sent.Commands)
		return
	}
	e, ok := divide(r.Table, sent.Commands)
	if !ok {
		sent.Whole = true
		return
	}
	if c.early == nil {
		c.early = map[string]bool{}
	}
	for _, key := range e.keys {
		r.writeCommands(ctx.DBNumber, key, e.byKey[string(key)]...)
		c.early[bigcopy.String(key)] = true
	}
}

// writeCommands records one change of a key. It streams long words into the frames.
func (r *Recorder) writeCommands(db int, key []byte, series ...call.Commands) {
	change := changefeed.Record{Kind: changefeed.Write, DB: db, Key: key}
	if flat, ok := series[0].Flat(); ok && len(series) == 1 {
		change.Commands = flat
		r.write(&change)
		return
	}
	r.writeStreamed(&change, func(emit func([]byte)) {
		for _, commands := range series {
			commands.Stream(emit)
		}
	})
}

// EndCommand records what the command has changed. replicated says that its handler ran to completion, and that its call.Replicator has
// run.
func (r *Recorder) EndCommand(ctx *call.Context, replicated bool) {
	if sent := &ctx.State.Sent; sent.Wanted {
		if sent.Whole {
			ctx.Spec.EachKey(ctx.Args, func(key []byte, _ bool) { r.Changed(ctx.DBNumber, key) })
		}
		complete := replicated && !sent.Whole
		if r.running.single {
			r.endWithOneKey(ctx, complete)
		} else {
			r.endWithKeys(ctx, complete)
		}
		sent.Commands.Clear(maxBuffer)
		*sent = call.Sent{Commands: sent.Commands}
		r.running.early = nil
	}
	r.WriteChanged(changefeed.Write)
}

// endWithOneKey records the commands that were sent, or leaves the key to WriteChanged.
func (r *Recorder) endWithOneKey(ctx *call.Context, complete bool) {
	c := &r.running
	commands := &ctx.State.Sent.Commands
	if commands.Size() == 0 || (!complete && len(c.changed) > 0) {
		c.key = nil
		return
	}
	if !replacesValue(commands) {
		ref, found := ctx.DB.Find(c.key)
		renewed := c.deadline != 0 && (ref.Deadline() == 0 || ref.Deadline() > c.deadline)
		whole := !found || (renewed && r.renew(c.key, ctx.DB.Size(ref), c.deadline))
		if whole {
			r.Changed(ctx.DBNumber, c.key)
			return
		}
		// On a consumer that lags behind, the hash may have disappeared when its last field expired. The commands would then recreate it
		// without a deadline, so send the deadline again.
		if c.expiringFields && ref.Deadline() == c.deadline {
			commands.Append("PEXPIREAT", c.key, call.Decimal(c.deadline))
		}
	}
	r.writeCommands(ctx.DBNumber, c.key, *commands)
	c.forget()
}

// endWithKeys is like endWithOneKey, but for a command that may have several keys.
func (r *Recorder) endWithKeys(ctx *call.Context, complete bool) {
	effects := r.effectsOf(ctx)
	if len(effects.keys) == 0 {
		return
	}
	c := &r.running
	whole := c.changed[:0]
	for _, k := range c.changed {
		if !complete || (effects.byKey[string(k.name)] == nil && !c.wasRecordedEarly(ctx, k.name)) {
			whole = append(whole, k)
			delete(effects.byKey, bigcopy.String(k.name))
		}
	}
	c.changed = whole
	for _, key := range effects.keys {
		_, found := ctx.DB.Find(key)
		switch {
		case effects.byKey[string(key)] == nil:
		case found:
			r.writeCommands(ctx.DBNumber, key, effects.byKey[string(key)]...)
		default:
			r.values.deleted(changefeed.Write, ctx.DBNumber, key)
		}
	}
}

// wasRecordedEarly reports whether RecordEarly has recorded commands for a key that still exists. A key that is gone needs a DEL.
func (c *running) wasRecordedEarly(ctx *call.Context, key []byte) bool {
	if !c.early[string(key)] {
		return false
	}
	_, found := ctx.DB.Find(key)
	return found
}

// effects holds commands, grouped by key. They share the memory of the call.Commands that they were taken from.
type effects struct {
	keys  [][]byte                   // in the order of their first commands
	byKey map[string][]call.Commands // each element is a series of consecutive commands
}

// divide divides commands among their keys. It leaves out any command that does not name exactly one key, and in that case returns false
// for ok.
func divide(table *command.Table, commands call.Commands) (e effects, ok bool) {
	var series call.Commands  // the commands, starting at the first one of the current series
	var ofKey []call.Commands // all series of seriesKey; nil between two series
	var seriesKey []byte
	ok = true
	for args, rest := commands.Next(nil); args != nil; args, rest = rest.Next(args[:0]) {
		key, spec, found := call.KeyOfEffect(table, args)
		switch {
		case !found || spec.Spread.NamesDatabases:
			ok, ofKey = false, nil
		case ofKey != nil && bytes.Equal(key, seriesKey):
			ofKey[len(ofKey)-1] = series.Before(rest)
		default:
			series, seriesKey = commands, key
			ofKey = e.add(key, series.Before(rest))
		}
		commands = rest
	}
	return e, ok
}

// add adds a series of commands, and returns all series of its key.
func (e *effects) add(key []byte, series call.Commands) []call.Commands {
	if e.byKey == nil {
		e.byKey = map[string][]call.Commands{}
	}
	ofKey := append(e.byKey[string(key)], series)
	if len(ofKey) == 1 {
		e.keys = append(e.keys, key)
	}
	e.byKey[bigcopy.String(key)] = ofKey
	return ofKey
}

// effectsOf returns the commands that were sent if each names one key, and otherwise the effects that the handler has stated.
func (r *Recorder) effectsOf(ctx *call.Context) effects {
	e, ok := divide(r.Table, ctx.State.Sent.Commands)
	if ok {
		return e
	}
	if ctx.Result.Effects.Incomplete || r.running.early != nil { // the stated effects would repeat what is recorded already
		return effects{}
	}
	e, _ = divide(r.Table, ctx.Result.Effects.Commands)
	return e
}
