package json

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

func setCommands() []*command.Spec {
	key := withPath(command.OneKey(command.RW | command.Update))
	asIs := call.Replicator(call.AsIs)
	return []*command.Spec{
		{Name: "json.set", Usage: "key path value [NX | XX] [FORMAT format] [FPHA type]", Since: "8.0.0", Complexity: perMatch, Flags: storeFlags,
			Summary: "Set a document, or the values at a path", Differs: "FORMAT BSON is rejected. FPHA rounds only the numbers that it sets.",
			Keys: key, Handler: handler(setCommand), Replicate: call.Replicator(asPlainSet)},
		{Name: "json.merge", Usage: "key path value [FORMAT format]", Since: "8.0.0", Complexity: perMatch, Flags: storeFlags,
			Summary: "Apply a merge patch to the values at a path",
			Keys:    key, Handler: handler(mergeCommand), Replicate: asIs},
		{Name: "json.mset", Usage: "key path value [key path value ...]", Since: "8.0.0", Complexity: perMatch, Flags: storeFlags,
			Hooks:   call.GroupHooks{Decides: decideMSet},
			Summary: "Set values in several documents",
			Spread:  command.Spread{Scope: command.ScopeEachSlot, Join: command.JoinOK, Divide: divideMSet},
			Keys:    withPath(command.KeyRange(1, -1, 3, command.RW|command.Update)), Handler: handler(msetCommand), Replicate: asIs},
	}
}

// An assignment stores a value at the matches of a path. If there is no match and the path names a member of an object, it adds
// that member.
type assignment struct {
	path   []byte
	value  document.Node
	merges bool // value is a patch for the matches
	nx, xx bool // with nx the assignment may only add a value, and with xx only replace one
	rounds bool // FPHA was given: round the arrays of numbers in a.value to the format a.floats
	floats document.FloatFormat
}

func setCommand(ctx *call.Context) error   { return assignment{}.run(ctx) }
func mergeCommand(ctx *call.Context) error { return assignment{merges: true}.run(ctx) }

func (a assignment) run(ctx *call.Context) error {
	if err := a.parseOptions(ctx); err != nil {
		return err
	}
	d, err := open(ctx, ctx.Args[1])
	if err != nil {
		return err
	}
	a.path = ctx.Args[2]
	if err := a.parseValue(ctx, ctx); err != nil {
		return err
	}
	overwritten := a.overwrite(&d)
	if !overwritten {
		if err := a.apply(&d); err != nil || d.changes == 0 {
			return nullOr(ctx, err)
		}
		d.reserve()
		d.store(ctx.Name())
	}
	ctx.Out.Status("OK")
	return nil
}

func (a *assignment) parseOptions(ctx *call.Context) error {
	for args := ctx.Args[4:]; len(args) > 0; args = args[1:] {
		unconditional := !a.merges && !a.nx && !a.xx
		switch {
		case unconditional && command.IsWord(args[0], "NX"):
			a.nx = true
		case unconditional && command.IsWord(args[0], "XX"):
			a.xx = true
		case !command.IsWord(args[0], "FORMAT") && (a.merges || !isFPHA(args[0])):
			return errSyntax
		case len(args) == 1:
			return errArity(ctx)
		case isFPHA(args[0]):
			a.floats, a.rounds = document.ParseFloatFormat(args[1])
			if !a.rounds {
				return errFloatFormat
			}
			args = args[1:]
		case string(args[1]) == "JSON" || string(args[1]) == "STRING":
			args = args[1:]
		case string(args[1]) == "BSON":
			return errBSON
		default:
			return errInputFormat
		}
	}
	return nil
}

func isFPHA(arg []byte) bool { return command.IsWord(arg, "FPHA") }

// parseValue reads the command's value into ctx.Scratch, and rounds it as the options say.
func (a *assignment) parseValue(ctx *call.Context, m module.Meter) (err error) {
	a.value, err = document.ParseInto(&ctx.Scratch, ctx.Args[3], m)
	if err == nil && a.rounds {
		a.value, err = document.Editor{Meter: m}.Round(a.value, a.floats)
	}
	return err
}

// asPlainSet replicates JSON.SET. It replaces FPHA, which Redis supports only since 8.8, by sending the rounded value. The command has
// succeeded, so its arguments are valid, and NX and XX can be left out.
func asPlainSet(ctx *call.Context) {
	var a assignment
	_ = a.parseOptions(ctx)
	if !a.rounds {
		call.AsIs(ctx)
		return
	}
	_ = a.parseValue(ctx, new(module.Tally))
	ctx.Send("JSON.SET", ctx.Args[1], ctx.Args[2], a.value.AppendJSON(nil))
}

// overwrite tries to carry out the assignment in place.
func (a *assignment) overwrite(d *draft) bool {
	at, simple := jsonpath.Simple(make(document.Location, 0, simpleSteps), a.path)
	return simple && d.stored != nil && !a.nx && d.overwrite(at, a.value, d.ctx.Name())
}

// apply carries out the assignment in a draft. As in Redis, the path refers to the document as it was before the command.
func (a *assignment) apply(d *draft) error {
	switch {
	case d.stored != nil: // the key exists, so continue below
	case a.xx:
		return nil
	case jsonpath.IsRoot(a.path):
		return d.set(nil, a.value)
	default:
		return errNotAtRoot
	}
	matches, target, err := locate(d.ctx, d.stored.Root(), a.path)
	switch {
	case err != nil:
		return err
	case len(matches) > 0 && !a.nx:
		return a.replace(d, matches)
	case a.xx:
		return nil
	case target == nil:
		return errNotStatic
	case len(matches) > 0:
		return nil
	}
	return a.add(d, target)
}

func (a *assignment) replace(d *draft, matches []match) error {
	if !a.merges {
		matches = outermost(d.ctx, matches)
	}
	nesting := a.value.Nesting()
	for _, m := range matches {
		old, found := d.current(m)
		if !found {
			continue
		}
		if len(m.at)+nesting > document.MaxNesting {
			return errTooDeep
		}
		value := a.value
		if a.merges {
			value = editor(d.ctx).Merge(old, value)
		}
		if err := d.set(m.at, value); err != nil {
			return err
		}
	}
	return nil
}

func (a *assignment) add(d *draft, at document.Location) error {
	last := len(at) - 1
	if at[last].Name == nil {
		return errNoElement
	}
	_, hadParent := d.stored.Root().At(at[:last], d.ctx)
	parent, _ := d.root.At(at[:last], d.ctx)
	if _, exists := parent.At(at[last:], d.ctx); exists || !hadParent || parent.Kind() != document.Object {
		return nil
	}
	if len(at)+a.value.Nesting() > document.MaxNesting {
		return errTooDeep
	}
	return d.set(at, a.value)
}

func msetCommand(ctx *call.Context) error {
	if len(ctx.Args)%3 != 1 {
		return errArity(ctx)
	}
	var b batch
	if _, err := b.prepare(ctx); err != nil {
		return err
	}
	for _, d := range b.changed {
		d.store(ctx.Name())
	}
	ctx.Out.Status("OK")
	return nil
}

// divideMSet divides JSON.MSET among the groups of a sharded cluster. It finds invalid JSON before any group has stored anything.
func divideMSet(args [][]byte) command.Division {
	d := command.Division{Keys: args[1:], Conditional: true}
	for i := 3; i < len(args) && d.Problem == ""; i += 3 {
		if _, err := document.Parse(args[i], new(module.Tally)); err != nil {
			d.Problem = err.Error()
		}
	}
	return d
}

// decideMSet finds the first assignment of a JSON.MSET that fails, and answers with its error (call.GroupHooks.Decides).
func decideMSet(ctx *call.Context) int {
	failed, err := new(batch).prepare(ctx)
	if err != nil {
		refuse(ctx, err)
	}
	return failed
}

// A batch holds the drafts of JSON.MSET.
type batch struct {
	byKey   map[string]*draft
	drafts  []*draft // one for each key
	changed []*draft // one per assignment that changed something, because each has its own event
}

// prepare makes the drafts for the command's assignments, and stores nothing. It returns the position of the one that has failed, or -1.
func (b *batch) prepare(ctx *call.Context) (failed int, err error) {
	b.byKey = map[string]*draft{}
	for i, args := 0, ctx.Args[1:]; len(args) > 0; i, args = i+1, args[3:] {
		if err := b.assign(ctx, args[0], args[1], args[2]); err != nil {
			return i, err
		}
	}
	for _, d := range b.drafts {
		d.reserve()
	}
	return -1, nil
}

func (b *batch) assign(ctx *call.Context, key, path, text []byte) (err error) {
	ctx.Spend(call.WorkStore)
	d := b.byKey[string(key)]
	if d == nil {
		d = new(draft)
		*d, err = open(ctx, key)
		if err != nil {
			return err
		}
		b.byKey[string(key)] = d
		b.drafts = append(b.drafts, d)
	}
	a, before := assignment{path: path}, d.changes
	a.value, err = document.Parse(text, ctx)
	if err != nil {
		return err
	}
	err = a.apply(d)
	if d.changes > before {
		b.changed = append(b.changed, d)
	}
	return err
}
