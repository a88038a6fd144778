package json

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

// An update is a command that changes each match of a suitable kind. Its keyspace event is named after the command.
type update struct {
	accepts func(document.Node) bool
	// change returns the replacement for old, and the result to reply with. nesting is the number of containers that enclose old. If
	// result.valid is false, the value is left unchanged.
	change func(old document.Node, nesting int) (document.Node, result, error)
	// answer writes the reply, and counts no work. It returns an error only if nothing was changed.
	answer func(*call.Context, outcome) error
}

// An outcome is what an update has done.
type outcome struct {
	results  []result // for all matches, in the order of the path
	legacy   bool     // the path is a legacy path
	accepted bool     // a match had a suitable kind

	// For a legacy path, the reply is the result for one of the accepted matches, and each command chooses one of these indexes into
	// results. lastMatched is the last accepted match in the order of the path, and lastChanged is the last in the order of sortForChange.
	lastMatched, lastChanged int
}

func (u update) run(ctx *call.Context, path []byte) error {
	d, matches, err := openMatches(ctx, path)
	if err != nil {
		return err
	}
	o := outcome{results: make([]result, len(matches)), legacy: jsonpath.IsLegacy(path)}
	sortForChange(ctx, matches)
	for _, m := range matches {
		if !u.accepts(m.value) {
			continue
		}
		o.accepted = true
		o.lastMatched = max(o.lastMatched, m.number)
		o.lastChanged = m.number
		o.results[m.number], err = u.apply(&d, m, len(matches) == 1)
		if err != nil {
			return err
		}
	}
	d.reserve()
	err = u.answer(ctx, o) // reply first, because results may refer to the old value
	d.store(ctx.Name())
	return err
}

// apply changes one match. If it is the only match, apply first tries to change it in place.
func (u update) apply(d *draft, m match, only bool) (result, error) {
	old, _ := d.current(m) // always found, because of the order that sortForChange gives the matches
	changed, r, err := u.change(old, len(m.at))
	if err != nil || !r.valid {
		return result{}, err
	}
	d.ctx.Spend(workOfReply(d.ctx, r.value))
	if only && d.overwrite(m.at, changed, d.ctx.Name()) {
		return r, nil
	}
	return r, d.set(m.at, changed)
}

// answer writes all results for a JSONPath. For a legacy path it writes the chosen one, or returns noMatch if no
// match had a suitable kind.
func (o outcome) answer(ctx *call.Context, write func(*call.Context, document.Node), chosen int, noMatch error) error {
	switch {
	case !o.legacy:
		answerEach(ctx, o.results, write)
	case !o.accepted:
		return noMatch
	case o.results[chosen].valid:
		write(ctx, o.results[chosen].value)
	default:
		ctx.Out.Null()
	}
	return nil
}

// withLength builds the return values of update.change for a command whose result is the new length of the changed value.
func withLength(ctx *call.Context, changed document.Node) (document.Node, result, error) {
	return changed, result{value: length(ctx, changed), valid: true}, nil
}
