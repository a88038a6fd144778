package capture

import (
	"bytes"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// running is what a Recorder knows of the command that is running.
type running struct {
	changed  []changedKey // not recorded yet
	names    []byte       // the storage of these keys
	key      []byte       // the only key of the command, if single is set
	single   bool
	deadline int64 // of that key before the command
	// expiringFields says that the key had both a deadline and fields with deadlines before the command.
	expiringFields bool
}

type changedKey struct {
	db   int
	name []byte
}

// maxBuffer is the size up to which a buffer is kept for the next command.
const maxBuffer = 64 << 10

// emptied returns an empty buffer.
func emptied[S ~[]E, E any](buffer S) S {
	if cap(buffer) > maxBuffer {
		return nil
	}
	return buffer[:0]
}

func (c *running) forget() {
	clear(c.changed)
	c.changed, c.names, c.key = emptied(c.changed), emptied(c.names), nil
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
	return len(spec.Keys) == 1 && spec.FirstKey() == spec.LastKey() && !spec.MovableKeys() && !spec.Spread.NamesDatabases
}

// BeginCommand is called before a handler that may write.
func (r *Recorder) BeginCommand(ctx *call.Context) {
	r.WriteChanged(changefeed.Write) // by the command that runs this one
	if !r.On() || !call.HasEffects(ctx.Spec) {
		return
	}
	c := &r.running
	ctx.State.Sent.Wanted, c.single, c.deadline, c.expiringFields = true, hasOneKey(ctx.Spec), 0, false
	if ctx.Result.Effects.Wanted = !c.single; !c.single {
		return
	}
	if c.key = ctx.Args[ctx.Spec.FirstKey()]; ctx.DB.Expires() > 0 {
		ref, _ := ctx.DB.Find(c.key)
		c.deadline = ref.Deadline()
		c.expiringFields = c.deadline != 0 && ctx.DB.FieldDeadlines(ref) > 0
	}
}

// EndCommand records what the command has changed. replicated says that it has ended, and that its call.Replicator has run.
func (r *Recorder) EndCommand(ctx *call.Context, replicated bool) {
	if sent := &ctx.State.Sent; sent.Wanted {
		if sent.Whole {
			ctx.Spec.EachKey(ctx.Args, func(key []byte, _ bool) { r.Changed(ctx.DBNumber, key) })
		}
		if complete := replicated && !sent.Whole; r.running.single {
			r.endWithOneKey(ctx, complete)
		} else {
			r.endWithKeys(ctx, complete)
		}
		*sent = call.Sent{Commands: emptied(sent.Commands)}
	}
	r.WriteChanged(changefeed.Write)
}

// maxRenewed is the size in bytes up to which a key is recorded whole when its deadline is postponed or removed. A Redis that gets the
// change late has deleted the key at the old deadline. For a larger key that would cost too much, since EXPIRE often follows each write.
const maxRenewed = 16 << 10

// endWithOneKey records the commands that were sent, or leaves the key to WriteChanged.
func (r *Recorder) endWithOneKey(ctx *call.Context, complete bool) {
	c, commands := &r.running, ctx.State.Sent.Commands
	if len(commands) == 0 || !complete && len(c.changed) > 0 {
		c.key = nil
		return
	}
	if !replacesValue(commands) {
		ref, found := ctx.DB.Find(c.key)
		renewed := c.deadline != 0 && (ref.Deadline() == 0 || ref.Deadline() > c.deadline)
		if !found || renewed && ctx.DB.Size(ref) <= maxRenewed {
			r.Changed(ctx.DBNumber, c.key)
			return
		}
		// At a late consumer the hash may have expired with its last field. Then the commands create it again, without a deadline.
		if c.expiringFields && ref.Deadline() == c.deadline {
			commands = commands.Append("PEXPIREAT", c.key, call.Decimal(c.deadline))
		}
	}
	r.write(&changefeed.Record{Kind: changefeed.Write, DB: ctx.DBNumber, Key: c.key, Commands: commands})
	c.forget()
}

// endWithKeys is endWithOneKey for a command that may have several keys.
func (r *Recorder) endWithKeys(ctx *call.Context, complete bool) {
	effects := r.effectsOf(ctx)
	if len(effects.keys) == 0 {
		return
	}
	c := &r.running
	whole := c.changed[:0]
	for _, k := range c.changed {
		if !complete || effects.byKey[string(k.name)] == nil {
			whole = append(whole, k)
			delete(effects.byKey, bigcopy.String(k.name))
		}
	}
	c.changed = whole
	for _, key := range effects.keys {
		switch _, found := ctx.DB.Find(key); {
		case effects.byKey[string(key)] == nil:
		case found:
			r.write(&changefeed.Record{Kind: changefeed.Write, DB: ctx.DBNumber, Key: key, Commands: effects.byKey[string(key)]})
		default:
			r.values.deleted(changefeed.Write, ctx.DBNumber, key)
		}
	}
}

// effects are commands by their keys.
type effects struct {
	keys  [][]byte // in the order of their first commands
	byKey map[string]changefeed.Commands
}

// add adds a command, and reports whether it names one key.
func (e *effects) add(table *command.Table, args [][]byte) bool {
	key, spec, ok := call.KeyOfEffect(table, args)
	if !ok || spec.Spread.NamesDatabases {
		return false
	}
	if e.byKey == nil {
		e.byKey = map[string]changefeed.Commands{}
	}
	if e.byKey[string(key)] == nil {
		e.keys = append(e.keys, key)
	}
	e.byKey[bigcopy.String(key)] = e.byKey[string(key)].Append(string(args[0]), args[1:]...)
	return true
}

// effectsOf returns the commands that were sent if each names one key, and otherwise the effects that the handler has stated.
func (r *Recorder) effectsOf(ctx *call.Context) (e effects) {
	args, rest := ctx.State.Sent.Commands.Next(nil)
	for args != nil && e.add(r.Table, args) {
		args, rest = rest.Next(args[:0])
	}
	if args == nil {
		return e
	}
	if e = (effects{}); !ctx.Result.Effects.Incomplete {
		for _, item := range ctx.Result.Effects.Items {
			_, args, _ = logitem.Read(item, args[:0])
			e.add(r.Table, args)
		}
	}
	return e
}
