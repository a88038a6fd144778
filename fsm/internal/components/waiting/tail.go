package waiting

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A Tail is a client of this node that waits for new entries of streams with XREAD BLOCK. XREAD changes no data, so it needs no log entry,
// and other nodes do not know of the client. The machine may write to Call.Out between the calls of Follow and Unfollow.
//
// If the slot of a stream is given to another group meanwhile, the answer is a refusal (machine.SlotRefuser), and Call.Refused is set.
// Call.Args then has the IDs that "$" stood for, so that no stream entry is missed when the command is retried.
type Tail struct {
	Call machine.Call
	Wake func() // called once, under the machine's lock, after the answer has been written

	reader call.Reader // what the client waits for
}

// tails are the Tails of this node that wait.
type tails struct {
	all      []*Tail
	byKey    map[blocked.Key]map[*Tail]int // the clients that wait for a key, each with the key's index in call.Reader.Keys
	ready    blocked.Keys                  // keys that have changed
	allReady bool                          // every key that clients wait for is already marked as ready
	budget   int64                         // the work, in units, that the current entry may still spend on answering clients
}

func (l *tails) add(t *Tail) {
	l.all = append(l.all, t)
	if l.byKey == nil {
		l.byKey = map[blocked.Key]map[*Tail]int{}
	}
	for i, k := range t.reader.Keys() {
		key := blocked.Key{DB: t.Call.DB, Name: string(k)}
		keyIndexes := l.byKey[key]
		if keyIndexes == nil {
			keyIndexes = map[*Tail]int{}
			l.byKey[key] = keyIndexes
		}
		if _, duplicate := keyIndexes[t]; !duplicate {
			keyIndexes[t] = i
		}
	}
}

// remove removes t, and reports whether it was waiting.
func (l *tails) remove(t *Tail) bool {
	i := slices.Index(l.all, t)
	if i < 0 {
		return false
	}
	l.all = slices.Delete(l.all, i, i+1)
	for _, k := range t.reader.Keys() {
		key := blocked.Key{DB: t.Call.DB, Name: string(k)}
		delete(l.byKey[key], t)
		if len(l.byKey[key]) == 0 {
			delete(l.byKey, key)
		}
	}
	return true
}

// touched marks a key as ready if clients wait for it. serveTails answers them.
func (l *tails) touched(key blocked.Key) {
	if len(l.byKey[key]) > 0 {
		l.ready.Add(key)
	}
}

// touchedAll is like touched, but for every key that clients wait for.
func (l *tails) touchedAll() {
	if l.allReady || len(l.all) == 0 {
		return
	}
	l.allReady = true
	for _, t := range l.all {
		for _, key := range t.reader.Keys() {
			l.ready.Add(blocked.Key{DB: t.Call.DB, Name: bigcopy.String(key)})
		}
	}
}

// Follow runs a command as machine.Machine.Follow does. If there is nothing to read and the command may wait, it returns true and the
// command's timeout in ms, which is 0 if it has none. The reply is then written as soon as there is something to read.
func (w *Waiting) Follow(t *Tail, elapsed int64, seed uint64) (timeout int64, waits bool) {
	reader := w.machine.Follow(&t.Call, elapsed, seed, func(r call.Reader) {
		t.reader = r
		w.tails.add(t)
	})
	if reader == nil {
		return 0, false
	}
	return reader.Timeout(), true
}

// Unfollow ends the wait of a client, and reports whether the reply has been written.
func (w *Waiting) Unfollow(t *Tail) (answered bool) {
	w.machine.Lock()
	defer w.machine.Unlock()
	wasWaiting := w.tails.remove(t)
	return !wasWaiting
}

// RefuseTails answers all Tails as if their slots had been given away. It is for a node that stops using the machine.
func (w *Waiting) RefuseTails() {
	w.machine.Lock()
	defer w.machine.Unlock()
	w.refuseTailsIf(func(int, []byte) bool { return true })
}

// refuseForeignTails ends the waits for streams that the machine does not own.
func (w *Waiting) refuseForeignTails() {
	st := w.machine.State()
	w.refuseTailsIf(func(db int, key []byte) bool { return !st.Serves(db, key, false) })
}

func (w *Waiting) refuseTailsIf(selects func(db int, key []byte) bool) {
	for _, t := range slices.Clone(w.tails.all) {
		if !slices.ContainsFunc(t.reader.Keys(), func(key []byte) bool { return selects(t.Call.DB, key) }) {
			continue
		}
		w.tails.remove(t)
		t.Call.Args = t.reader.Resume(t.Call.Args)
		t.Call.Refused = true
		machine.RefuseSlot(t.Call.Out)
		t.Wake()
	}
}

// serveTails answers the clients that wait for ready keys. A reply contains entries of only one stream.
func (w *Waiting) serveTails() {
	w.tails.allReady = false
	for _, key := range w.tails.ready.Take() {
		for t, i := range w.tails.byKey[key] {
			answered := w.serveTail(t, i)
			if answered {
				w.tails.remove(t)
			}
		}
	}
}

// serveTail answers a client with the new entries of its i-th stream, if there are any. It reports whether the client was
// answered. All clients that are answered after the same entry share a budget, so that one write does not delay this node for long.
func (w *Waiting) serveTail(t *Tail, i int) (answered bool) {
	ended := w.machine.Serve(&t.Call, &w.tails.budget, func(ctx *call.Context) { answered = t.reader.Serve(ctx, i) })
	if !answered && ended {
		return false
	}
	t.Wake()
	return true
}
