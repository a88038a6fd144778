package fsm

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// A Tail is a client of this node that waits for new entries of streams with XREAD BLOCK. XREAD changes no data, so it needs no
// entry of the log, and other nodes do not know of the client. The machine may write to Call.Out between the calls of Follow and
// Unfollow.
//
// If the slot of a stream is given to another group meanwhile, the answer is a refusal (SlotRefuser), and Call.Refused is set. Then
// Call.Args has the IDs that "$" stood for, so that no entry is missed when the command is repeated.
type Tail struct {
	Call Call
	Wake func() // called once, under the machine's lock, after the answer has been written

	reader call.Reader // what the client waits for; nil if it does not wait
}

// tails are the Tails of this node that wait.
type tails struct {
	all    []*Tail
	byKey  map[blocked.Key]map[*Tail]int // the clients that wait for a key, each with the key's index in call.Reader.Keys
	ready  blocked.Keys                  // keys that have changed
	every  bool                          // ready contains all keys that clients wait for
	budget int64                         // the work, in units, that the present entry may still spend on answering clients
}

func (l *tails) add(t *Tail) {
	l.all = append(l.all, t)
	if l.byKey == nil {
		l.byKey = map[blocked.Key]map[*Tail]int{}
	}
	for i, k := range t.reader.Keys() {
		key := blocked.Key{DB: t.Call.DB, Name: string(k)}
		order := l.byKey[key]
		if order == nil {
			order = map[*Tail]int{}
			l.byKey[key] = order
		}
		if _, twice := order[t]; !twice {
			order[t] = i
		}
	}
}

// remove removes t, and reports whether it was there.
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

// Follow runs a command as Read does. If there is nothing to read and the command may wait, Follow returns true and the command's
// timeout in ms, which is 0 if it has none. The answer is then written as soon as there is something to read.
//
// Calls run one at a time. So an entry waits for at most one of them, and one large command, however many clients there are
// (reading.go).
func (m *Machine) Follow(t *Tail, elapsed int64, seed uint64) (timeout int64, waits bool) {
	var again bool
	locked(&m.follows, func() { again = m.follow(t, elapsed, seed, false) })
	if again && !m.answerOnView(t, elapsed, seed) {
		place := m.large.Wait()
		defer place.Release()
		if !place.Held() {
			t.reader = nil
			t.Call.Out.Error(errReadWaited)
			return 0, false
		}
		m.follow(t, elapsed, seed, true)
	}
	if t.reader == nil {
		return 0, false
	}
	return t.reader.Timeout(), true
}

// answerOnView runs the command of a Tail as a large read. It returns false if the command has to wait, which needs the lock.
func (m *Machine) answerOnView(t *Tail, elapsed int64, seed uint64) (answered bool) {
	r := m.newReader(true)
	defer r.close()
	calls := []Call{t.Call}
	r.ctx.tail, t.reader = t, nil
	r.read(elapsed, seed, calls)
	t.Call = calls[0]
	return t.reader == nil
}

// follow is Follow for a caller that has locked Machine.follows, or has the turn if large is set. It returns true if the command
// was not answered, because it turned out to be a large one and large is not set.
func (m *Machine) follow(t *Tail, elapsed int64, seed uint64, large bool) (again bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	t.reader = nil
	t.Call.Refused = m.state.Guarded && m.state.refusesCall(&t.Call, false)
	if t.Call.Refused {
		return false
	}
	ctx := m.readers.Get().(*commandContext)
	defer m.readers.Put(ctx)
	ctx.begin(m.state, &t.Call, seed)
	ctx.Writing = false
	ctx.Elapsed = elapsed
	ctx.tail = t
	ctx.Budget, ctx.retries = readAtOnce, !large
	if large {
		ctx.Budget = m.state.readWork()
	}
	ctx.handle(m.state.handlerOf(t.Call.Spec), 0)
	again, ctx.again = ctx.again, false
	if !again {
		ctx.then(&t.Call)
	}
	ctx.end()
	if t.reader != nil {
		m.tails.add(t)
	}
	return again
}

// Unfollow ends the waiting of a client, and reports whether the answer has been written.
func (m *Machine) Unfollow(t *Tail) (answered bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !m.tails.remove(t)
}

// RefuseTails answers all Tails as if their slots had been given away. It is for a node that stops using the machine.
func (m *Machine) RefuseTails() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refuseTailsIf(func(int, []byte) bool { return true })
}

// refuseForeignTails ends the waiting for streams that the machine does not own.
func (m *Machine) refuseForeignTails() {
	m.refuseTailsIf(func(db int, key []byte) bool { return !m.state.serves(db, key, false) })
}

func (m *Machine) refuseTailsIf(selects func(db int, key []byte) bool) {
	for _, t := range slices.Clone(m.tails.all) {
		if !slices.ContainsFunc(t.reader.Keys(), func(key []byte) bool { return selects(t.Call.DB, key) }) {
			continue
		}
		m.tails.remove(t)
		t.Call.Args, t.Call.Refused = t.reader.Resume(t.Call.Args), true
		refuseSlot(t.Call.Out)
		t.Wake()
	}
}

// touched marks a key as ready if clients wait for it. serveTails answers them.
func (l *tails) touched(key blocked.Key) {
	if len(l.byKey[key]) > 0 {
		l.ready.Add(key)
	}
}

// touchedAll is touched for every key that clients wait for.
func (l *tails) touchedAll() {
	if l.every || len(l.all) == 0 {
		return
	}
	l.every = true
	for _, t := range l.all {
		for _, key := range t.reader.Keys() {
			l.ready.Add(blocked.Key{DB: t.Call.DB, Name: bigcopy.String(key)})
		}
	}
}

// serveTails answers the clients that wait for ready keys. An answer contains entries of only one stream.
func (m *Machine) serveTails() {
	m.tails.every = false
	for _, key := range m.tails.ready.Take() {
		for t, i := range m.tails.byKey[key] {
			if m.serveTail(t, i) {
				m.tails.remove(t)
			}
		}
	}
}

// serveTail answers a client with the new entries of the i-th of its streams, if there are any. It reports whether the client was
// answered. All clients that are answered after the same entry share a budget, so that one write does not delay this node for
// long.
func (m *Machine) serveTail(t *Tail, i int) bool {
	ctx := m.readers.Get().(*commandContext)
	defer m.readers.Put(ctx)
	ctx.begin(m.state, &t.Call, 0)
	ctx.Args = nil // they were parsed, and their work was counted, before
	ctx.Writing = false
	ctx.Budget = m.tails.budget
	ctx.retries = false
	defer func() {
		m.tails.budget = ctx.Budget
		ctx.end()
	}()
	answered := false
	ended := ctx.handle(func(c *call.Context) { answered = t.reader.Serve(c, i) }, 0)
	if answered || !ended {
		t.Wake()
	}
	return answered || !ended
}
