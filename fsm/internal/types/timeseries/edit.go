package timeseries

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
)

// An edit collects the changes of one command. What a sample costs, and which series it reaches, is known only once the samples before it
// are in place. But a command that runs out of work must have changed nothing. So the command changes drafts, which are forks of the
// stored series, and counts its work as it goes. commit then stores them all.
//
// An edit also collects commands that repeat its changes elsewhere, each on a single key:
//
//   - Redis replicas get the commands on the keys that the client has named. They apply the rules themselves.
//   - The change feed also gets commands for the destinations, after those of their source. They change nothing for a consumer that has
//     applied the rules already. From feature level 13 on, replicas get them too, because Redis' own results may be wrong.
//   - The target of a slot move gets all of them as effects. It replays them without following any rule (call.State.Replaying).
type edit struct {
	ctx    *call.Context
	drafts []*draft
	byKey  map[string]*draft // nil while there are few drafts
	steps  []step
	events []event

	// Each of these says that the steps are not enough for some receivers, which then get the whole values.
	wholeForMoves, wholeForFeed, wholeForReplicas bool

	// A remnant or a history changes in a way that does not follow from the steps, so the feed gets the whole values of the changed keys.
	exceedsSteps bool
}

// A draft is the next value of a key.
type draft struct {
	series
	key     []byte
	isNew   bool
	changed bool
	checked bool  // its rules are known to be in force
	resumes bool  // one of their destinations has a remnant
	oldSize int64 // the size of the stored value, in bytes
}

// A step is a command that repeats a change of one key.
type step struct {
	name    string
	args    words
	forDest bool // a rule has caused the change
}

type event struct {
	class call.EventClass
	name  string
	key   []byte
}

// fewDrafts is the number of drafts up to which a search is faster than a map.
const fewDrafts = 8

func (e *edit) draftOf(key []byte) *draft {
	if e.byKey != nil {
		return e.byKey[string(key)]
	}
	for _, d := range e.drafts {
		if bytes.Equal(d.key, key) {
			return d
		}
	}
	return nil
}

// find returns the current value of a key, which the caller must not change. It returns nil unless that is a series.
func (e *edit) find(key []byte) (s *series, exists bool) {
	e.ctx.Spend(e.ctx.WorkToFind(len(key)))
	if d := e.draftOf(key); d != nil {
		return &d.series, true
	}
	ref, exists := e.ctx.LookupWrite(key)
	s, _ = datatype.At[*series](e.ctx.DB, ref)
	return s, exists
}

// open returns the draft of a key, or errMissing or errWrongType.
func (e *edit) open(key []byte) (d *draft, problem string) {
	if d := e.draftOf(key); d != nil {
		return d, ""
	}
	s, exists := e.find(key)
	switch {
	case !exists:
		return nil, errMissing
	case s == nil:
		return nil, errWrongType
	}
	e.ctx.Spend(call.WorkCopy + 2*int64(len(s.rules)))
	d = &draft{series: *s, key: key, oldSize: s.Bytes()}
	d.rules = slices.Clone(s.rules)
	e.add(d)
	return d, ""
}

func (e *edit) add(d *draft) {
	e.drafts = append(e.drafts, d)
	switch {
	case e.byKey != nil:
		e.byKey[string(d.key)] = d
	case len(e.drafts) > fewDrafts:
		e.byKey = map[string]*draft{}
		for _, d := range e.drafts {
			e.byKey[string(d.key)] = d
		}
	}
}

// relink must be called after the links of a draft have changed. It counts the work of indexing the labels again.
func (e *edit) relink(d *draft) {
	e.ctx.Spend(workLabel*int64(1+len(d.labels)) + int64(len(d.rules)))
	d.derive()
	d.changed = true
	e.wholeForMoves = true
}

// checkRules drops the rules of a draft that are no longer in force.
func (e *edit) checkRules(d *draft) {
	if d.checked || e.ctx.State.Replaying {
		return
	}
	d.checked = true
	before := len(d.rules)
	d.rules = slices.DeleteFunc(d.rules, func(r rule) bool {
		key := []byte(r.dest)
		if !e.ctx.MayLink(d.key, key) {
			return true
		}
		dest, _ := e.find(key)
		d.resumes = d.resumes || (dest != nil && dest.remnant != nil)
		return dest == nil || !dest.hasSource(d.key)
	})
	if isLegacy(e.ctx) && (d.hasHistory() || d.remnant != nil) { // earlier versions take them for a rule whose destination is gone
		d.dropHistories()
		d.remnant = nil
		e.relink(d)
	}
	if len(d.rules) < before {
		e.relink(d)
	}
}

// checkLinks is like checkRules, but also checks the source.
func (e *edit) checkLinks(d *draft) {
	e.checkRules(d)
	if d.source != nil && ruleInto(e.ctx, d.key, &d.series) == nil {
		d.source = nil
		e.relink(d)
	}
}

// records reports whether anybody wants the steps.
func (e *edit) records() bool { return e.ctx.State.Sends() || e.ctx.Result.Effects.Wanted }

func (e *edit) record(name string, args ...[]byte) {
	e.steps = append(e.steps, step{name, args, false})
}

func (e *edit) recordForDest(name string, args ...[]byte) {
	e.steps = append(e.steps, step{name, args, true})
}

func (e *edit) publish(name string, key []byte) {
	e.events = append(e.events, event{call.EventModule, name, key})
}

// commit stores the drafts that have changed, and announces the changes.
func (e *edit) commit() {
	ctx := e.ctx
	e.drafts = slices.DeleteFunc(e.drafts, func(d *draft) bool { return !d.changed })
	var growth int64
	for _, d := range e.drafts {
		growth += d.Bytes() - d.oldSize
	}
	const negligible = 64 << 10 // bytes
	if growth > negligible {
		ctx.NeedRoom(growth)
	}

	for _, d := range e.drafts {
		if d.isNew {
			datatype.Put(ctx, d.key, new(d.series))
		} else {
			ref, _ := ctx.DB.Find(d.key)
			*datatype.Writable[*series](ctx, d.key, ref) = d.series
		}
		ctx.Touched(d.key)
	}
	for _, ev := range e.events {
		ctx.Event(ev.class, ev.name, ev.key)
	}
	if len(e.drafts) > 0 && e.records() {
		e.send()
	}
}

func (e *edit) send() {
	ctx := e.ctx
	for version := range ctx.Receivers() {
		isFeed := version == call.ChangeFeed
		switch {
		case isFeed && (e.wholeForFeed || e.wholeForReplicas):
			ctx.State.Sent.Whole = true
		case isFeed && e.exceedsSteps:
		case e.wholeForReplicas:
			for _, d := range e.drafts {
				ctx.Host.SendKey(ctx.DBNumber, d.key)
			}
		default:
			getsDest := isFeed || (!isLegacy(ctx) && !e.wholeForFeed)
			for _, s := range e.steps {
				if getsDest || !s.forDest {
					ctx.Send(s.name, s.args...)
				}
			}
		}
	}
	effects := &ctx.Result.Effects
	effects.Incomplete = e.wholeForMoves || e.wholeForFeed || e.wholeForReplicas
	if effects.Wanted && !effects.Incomplete {
		for _, s := range e.steps {
			ctx.Effect(s.name, s.args...)
		}
	}
}
