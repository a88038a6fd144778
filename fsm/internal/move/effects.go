package move

import (
	"bytes"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// minEffectKey is the minimum size in bytes of a key whose changes are sent as effects. Sending a smaller key again is just as cheap.
const minEffectKey = 1 << 10

// An effect is what one command has done to one key, together with everything that the result depends on.
type effect struct {
	items    [][]byte // the commands
	size     int64    // of the items, in bytes
	clock    int64
	settings *settings
	work     int64   // what the command cost at the source
	after    summary // the key's state after the command
}

func (e *effect) cost() int64 { return e.size + e.work }

func (e *effect) memory() int64 {
	const overhead = 128
	return overhead + e.size
}

// addEffects adds as many of the leading effects as fit into one record, and returns their number. If the first effect is too large even
// for an empty page, it gets that page to itself.
func (p *Page) addEffects(key string, all []effect) (n int) {
	for room := p.room(); n < len(all) && all[n].settings == all[0].settings && all[n].cost() <= room; n++ {
		room -= all[n].cost()
	}
	if n > 0 {
		p.writeEffects(key, all[:n]...)
	} else if large := all[0]; p.Empty() {
		n = 1
		p.rest = func() { p.writeEffects(key, large) }
	}
	return n
}

func (p *Page) writeEffects(key string, all ...effect) {
	p.record(kindEffects, key, func() {
		all[0].settings.addTo(p)
		for _, e := range all {
			for _, item := range e.items {
				p.numbers(uint64(e.clock))
				p.bytes(item)
			}
			p.used += e.work
		}
	})
	p.end(key, all[len(all)-1].after)
}

// A Recorder turns the changes of keys into tasks of a Queue. It is not synchronized.
type Recorder struct {
	queue    *Queue
	table    *command.Table
	settings *settings // of the last effect
	open     bool      // between Begin and End
	keys     [][]byte  // that have changed since Begin
}

// NewRecorder returns a Recorder for a queue. table has the commands of the machine.
func NewRecorder(q *Queue, table *command.Table) *Recorder { return &Recorder{queue: q, table: table} }

// Begin is called before a change that may be expressible as effects. Outside of Begin and End, a changed key is always sent again.
func (r *Recorder) Begin() { r.open = !r.queue.wholeOnly }

// Changed notes that a key has changed, or is about to be deleted. It is only for keys that the scan has already passed.
func (r *Recorder) Changed(key []byte) {
	if !r.open {
		r.queue.Resend(key)
	} else if t := r.queue.byKey[string(key)]; t == nil || t.effects != nil {
		r.keys = append(r.keys, bytes.Clone(key))
	}
}

// A Cause is what has changed keys between Begin and End.
type Cause struct {
	State      *call.State
	Parameters *call.Parameters
	Clock      int64         // the time at which the effects run, in ms since the epoch
	Work       int64         // in units
	Command    [][]byte      // the command itself, if replaying it may serve as the effect
	Stated     call.Commands // call.Effects.Commands, which take precedence over Command
}

// End adds an effect for each key that has changed since Begin, or else queues the key to be sent again.
func (r *Recorder) End(c *Cause) {
	r.open = false
	if len(r.keys) == 0 {
		return
	}
	slices.SortFunc(r.keys, bytes.Compare)
	keys := slices.CompactFunc(r.keys, bytes.Equal)
	effects := r.effectsOf(c)
	for _, key := range keys {
		added := false
		if commands := effects[string(key)]; commands != nil {
			added = r.add(c, key, commands, c.Work/int64(len(keys)))
		}
		if !added {
			r.queue.Resend(key)
		}
	}
	r.keys = nil
}

// effectsOf returns the effects of a cause, grouped by key.
func (r *Recorder) effectsOf(c *Cause) map[string][]arguments {
	found := map[string][]arguments{}
	add := func(args arguments) {
		if key, _, ok := call.KeyOfEffect(r.table, args); ok {
			found[string(key)] = append(found[string(key)], args)
		}
	}
	for args, rest := c.Stated.Next(nil); args != nil; args, rest = rest.Next(nil) {
		add(args)
	}
	if c.Stated.Size() == 0 {
		add(c.Command)
	}
	return found
}

// arguments are a command's name and its arguments.
type arguments = [][]byte

// add adds an effect to the queue. It returns false if the key has to be sent again instead.
func (r *Recorder) add(c *Cause, key []byte, commands []arguments, work int64) bool {
	q, db := r.queue, c.State.Databases[0]
	ref, found := db.Find(key)
	if t := q.byKey[string(key)]; !found || (t != nil && t.effects == nil) {
		return false
	}
	t := q.taskOf(key)
	e := effect{clock: c.Clock, work: work, after: summaryOf(db, ref)}
	for _, args := range commands {
		e.size += int64(logitem.Size(args))
	}
	cheaperToResend := e.after.size < max(minEffectKey, 2*e.size, t.cost+e.cost())
	if cheaperToResend || q.Backlog()+e.memory() > q.maxBacklog {
		return false
	}
	if current := settingsOf(c.State.Level, c.Parameters); r.settings == nil || *r.settings != current {
		r.settings = new(current)
	}
	e.settings = r.settings
	for _, args := range commands {
		e.items = append(e.items, logitem.Append(make([]byte, 0, logitem.Size(args)), 0, args))
	}
	t.effects = append(t.effects, e)
	t.cost += e.cost()
	q.backlog += e.memory()
	if q.isTentative {
		q.tentative = append(q.tentative, t)
	}
	return true
}
