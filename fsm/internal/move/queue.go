package move

import "github.com/redraftdb/redraft/fsm/keyspace"

// MaxBacklog is the maximum memory, in bytes, of the effects in a Queue.
const MaxBacklog = 256 << 20

// A Queue holds the keys that are missing or out of date at the target, the oldest change first. It is sent in rounds: the first round is
// the scan of the slots, and each later round sends the keys that were waiting when it began. A Queue is not synchronized.
type Queue struct {
	wholeOnly  bool
	maxBacklog int64

	order   []*task
	byKey   map[string]*task // the tasks of Queue.order, by key
	current *task            // removed from Queue.order, and partly sent; nil for none
	backlog int64            // bytes of all effects
	spent   []*keyspace.View // views that the caller must release; see SpentViews

	rounds  int  // completed rounds
	inRound bool // Fill has begun a round that is not counted yet
	left    int  // tasks in Queue.order that the current round has yet to begin

	// See BeginTentative.
	isTentative    bool
	tentative      []*task // for each tentative effect, its task
	firstTentative int     // the length of Queue.order before them
}

// A task is what has to be sent for a key: effects or, if there are none, the key itself.
type task struct {
	key     string
	effects []effect
	cost    int64        // of the effects
	pieces  *pieceReader // not nil once the key is sent in pieces
}

// NewQueue returns an empty queue. With wholeOnly it sends neither pieces nor effects.
func NewQueue(wholeOnly bool) *Queue {
	return &Queue{wholeOnly: wholeOnly, maxBacklog: MaxBacklog, byKey: map[string]*task{}}
}

// Resend notes that a key must be sent again, or that it is about to be deleted. Its effects and remaining pieces are dropped.
func (q *Queue) Resend(key []byte) {
	if q.current != nil && q.current.key == string(key) {
		q.endCurrent()
	}
	t := q.taskOf(key)
	q.dropEffects(t, len(t.effects))
}

// taskOf returns the queued task for a key. It adds a task if there is none.
func (q *Queue) taskOf(key []byte) *task {
	t := q.byKey[string(key)]
	if t == nil {
		t = &task{key: string(key)}
		q.byKey[t.key] = t
		q.order = append(q.order, t)
	}
	return t
}

// pop removes and returns the oldest queued task.
func (q *Queue) pop() *task {
	t := q.order[0]
	delete(q.byKey, t.key)
	q.order[0] = nil
	q.order = q.order[1:]
	q.left = max(0, q.left-1)
	return t
}

// dropEffects removes the first n effects of a task.
func (q *Queue) dropEffects(t *task, n int) {
	for _, e := range t.effects[:n] {
		t.cost -= e.cost()
		q.backlog -= e.memory()
	}
	clear(t.effects[:n])
	t.effects = t.effects[n:]
	if len(t.effects) == 0 {
		t.effects = nil
	}
}

func (q *Queue) endCurrent() {
	t := q.current
	q.dropEffects(t, len(t.effects))
	if t.pieces != nil {
		q.spent = append(q.spent, t.pieces.view)
	}
	q.current = nil
}

// needsPieces reports whether a key is sent in pieces.
func (q *Queue) needsPieces(db *keyspace.Database, ref keyspace.Ref, p *Page) bool {
	return !q.wholeOnly && ref.Found() && db.Size(ref) > p.size && int64(len(db.Key(ref))) < p.size/2 && cutterOf(db, ref) != nil
}

// AddScanned adds the keys that the scan has found to a page. If they do not all fit, it adds none and returns false. A key that must be
// sent in pieces is queued instead, as part of the first round.
func (q *Queue) AddScanned(db *keyspace.Database, refs []keyspace.Ref, p *Page) bool {
	cost := int64(0)
	for _, ref := range refs {
		if !q.needsPieces(db, ref, p) {
			cost += db.Size(ref)
		}
	}
	if cost > 0 && !p.fits(cost) {
		return false
	}
	for _, ref := range refs {
		if q.needsPieces(db, ref, p) {
			q.Resend(db.Key(ref))
			q.left = len(q.order)
		} else {
			p.addWhole(db, ref, nil)
		}
	}
	return true
}

// Fill adds queued tasks to a page, after the scan has ended. It may take a view of db, so no other goroutine may take one during the call.
func (q *Queue) Fill(db *keyspace.Database, p *Page) {
	if t := q.current; t != nil && t.pieces != nil && t.pieces.next == nil {
		q.endCurrent()
	}
	q.endRound()
	if !q.inRound && q.rounds > 0 { // the last task of a round may have ended since the last call
		q.left = len(q.order)
	}
	q.inRound = true
	for more := true; more && p.rest == nil; {
		more = q.step(db, p)
	}
	q.endRound()
}

// endRound counts the current round if it is complete.
func (q *Queue) endRound() {
	if q.inRound && q.left == 0 && q.current == nil {
		q.inRound = false
		q.rounds++
	}
}

// step adds a whole key, pieces or effects to a page, or begins a task. It returns false if the page is full or the queue is empty.
func (q *Queue) step(db *keyspace.Database, p *Page) (more bool) {
	if q.current != nil {
		return q.continueCurrent(p)
	} else if len(q.order) == 0 {
		return false
	}
	t := q.order[0]
	key := []byte(t.key)
	ref, _ := db.Find(key)
	// A task of the next round is begun only if it fits entirely into this page, or the page is empty. Otherwise a busy key would keep the
	// current round from ending.
	due := q.left > 0 || p.Empty()
	switch {
	case t.effects != nil:
		more = due || p.fits(t.cost)
		if more {
			q.current = q.pop()
		}
	case q.needsPieces(db, ref, p):
		more = due && p.fits(1)
		if more {
			t.pieces = newPieceReader(db, ref)
			q.current = q.pop()
			p.record(kindBegin, t.key, func() {})
		}
	default:
		more = p.fits(wholeCost(db, ref, key))
		if more {
			p.addWhole(db, ref, key)
			q.pop()
		}
	}
	return more
}

// continueCurrent adds pieces or effects of the current task. It returns false if the page is complete.
func (q *Queue) continueCurrent(p *Page) (more bool) {
	t := q.current
	if t.pieces != nil {
		p.rest = func() { t.pieces.addPieces(p, t.key) }
		return false
	}
	n := p.addEffects(t.key, t.effects)
	q.dropEffects(t, n)
	if t.effects == nil {
		q.endCurrent()
	}
	return n > 0
}

// Backlog returns the memory that the queued effects use, in bytes.
func (q *Queue) Backlog() int64 { return q.backlog }

// Rounds returns how many rounds Fill has completed.
func (q *Queue) Rounds() int { return q.rounds }

// Pending returns the number of unfinished tasks, their total cost, and the key of the most expensive one.
func (q *Queue) Pending(db *keyspace.Database) (tasks int, cost int64, largestKey string) {
	if t := q.current; t != nil {
		tasks, cost, largestKey = 1, t.cost, t.key
		if t.pieces != nil {
			cost = t.pieces.left
		}
	}
	largest := cost
	for _, t := range q.order {
		n := t.cost
		if t.effects == nil {
			key := []byte(t.key)
			ref, _ := db.Find(key)
			n = wholeCost(db, ref, key)
		}
		tasks++
		cost += n
		if n > largest {
			largest, largestKey = n, t.key
		}
	}
	return tasks, cost, largestKey
}

// Clear drops all tasks. The caller must then call SpentViews.
func (q *Queue) Clear() {
	if q.current != nil {
		q.endCurrent()
	}
	q.order = nil
	q.byKey = map[string]*task{}
	q.backlog = 0
	q.left = 0
}

// SpentViews returns the views that the queue has stopped using since the last call. The caller must release them.
func (q *Queue) SpentViews() (views []*keyspace.View) {
	views, q.spent = q.spent, nil
	return views
}
