package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/components/transactions"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/watch"
)

// Transaction returns the item of an EXEC, which applies items unless a watched key has changed. watched is the result of
// Machine.Vouch. author may be nil.
func Transaction(author *logitem.Origin, watched []byte, items [][]byte) []byte {
	return transactions.Transaction(author, watched, items)
}

// DraftTransaction is like Transaction, but for items that are not encoded yet.
func DraftTransaction(author *logitem.Origin, watched []byte, items []logitem.Draft) logitem.Draft {
	return transactions.DraftTransaction(author, watched, items)
}

// Watch adds keys of a database to those that w watches.
func (m *Machine) Watch(w *watch.Watcher, db int, keys [][]byte) {
	transactions.Of(m.core()).Watch(w, db, keys)
}

// Unwatch resets w: it watches no keys, and Marked returns false.
func (m *Machine) Unwatch(w *watch.Watcher) { transactions.Of(m.core()).Unwatch(w) }

// Marked reports whether a key that w watches has changed.
func (m *Machine) Marked(w *watch.Watcher) bool { return transactions.Of(m.core()).Marked(w) }

// CountWatched returns how many keys w watches.
func (m *Machine) CountWatched(w *watch.Watcher) int {
	return transactions.Of(m.core()).CountWatched(w)
}

// Vouch returns the keys that w watches, encoded for Transaction. unchanged is false if one of them has changed or expired.
func (m *Machine) Vouch(w *watch.Watcher) (watched []byte, unchanged bool) {
	return transactions.Of(m.core()).Vouch(w)
}

// Consistent runs a read-only transaction: it is like Read, but all commands see the same state. If a key that w watches has changed, it
// runs nothing and returns false.
func (m *Machine) Consistent(w *watch.Watcher, elapsed int64, seed uint64, calls []Call) bool {
	return transactions.Of(m.core()).Consistent(w, elapsed, seed, calls)
}
