package waiting

// This file exports internals to the tests in package waiting_test.

// HasTails reports whether a Tail is registered in any way.
func (w *Waiting) HasTails() bool { return len(w.tails.all)+len(w.tails.byKey) != 0 }

// TailBudget returns the work that the last entry had left for Tails.
func (w *Waiting) TailBudget() int64 { return w.tails.budget }
