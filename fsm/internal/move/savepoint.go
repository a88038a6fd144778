package move

import "slices"

// The effects of a script or transaction that is rolled back must not reach the target. A key that it has queued as a whole stays queued,
// because sending the same value again does no harm.

// BeginTentative makes the effects that are added from now on reversible, until Commit or Rollback. No page may be filled meanwhile.
func (q *Queue) BeginTentative() {
	q.isTentative = true
	q.firstTentative = len(q.order)
}

// Commit keeps the tentative effects.
func (q *Queue) Commit() {
	q.isTentative = false
	q.tentative = nil
}

// Rollback drops the tentative effects, and the tasks that consist only of them.
func (q *Queue) Rollback() {
	for _, t := range slices.Backward(q.tentative) {
		last := len(t.effects) - 1
		if last < 0 { // the key is sent as a whole
			continue
		}
		t.cost -= t.effects[last].cost()
		q.backlog -= t.effects[last].memory()
		t.effects = t.effects[:last]
		if last == 0 {
			delete(q.byKey, t.key)
		}
	}
	kept := slices.DeleteFunc(q.order[q.firstTentative:], func(t *task) bool { return q.byKey[t.key] == nil })
	q.order = q.order[:q.firstTentative+len(kept)]
	q.Commit()
}
