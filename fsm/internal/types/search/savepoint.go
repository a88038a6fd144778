package search

import (
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
)

// A script or transaction may be rolled back, and the indexes must then be exactly as they were. Most change only a few documents, and
// search nothing. Their keys are indexed after the commit, so a rollback has nothing to undo. For the others, the catalog is saved first.

// Indexing is put off for at most this many keys, and this many bytes of them. Beyond that, saving costs little in comparison.
const (
	maxPutOffKeys  = 128
	maxPutOffBytes = 1 << 20
)

// A savepoint is the component's share of the machine's savepoint.
type savepoint struct {
	machine *machine.Machine
	saved   *catalog.Savepoint // nil while the catalog is unchanged

	keys  int   // that are put off
	bytes int64 // at least the size of those keys
}

// putsOff reports whether the changed keys may be indexed later. They are certain to fit into the indexes then.
func (s *savepoint) putsOff(ctx *machine.Context) bool {
	if !s.machine.InSavepoint() || s.saved != nil {
		return false
	}
	s.machine.Join(s)
	indexes := indexesOf(ctx.State)
	ctx.SpendUnchecked(indexes.TakeOverhead())
	changed := indexes.Changed()
	if len(changed) > maxPutOffKeys {
		return false
	}
	db := ctx.State.Databases[0]
	for _, key := range changed[max(0, s.keys-1):] { // the last key is not listed again if it changes again
		if ref, found := db.Find(key); found {
			s.bytes += db.Size(ref)
		}
	}
	s.keys = len(changed)
	return s.keys == 0 || (s.bytes <= maxPutOffBytes && indexes.WorstGrowth(s.keys, s.bytes) <= roomOfItem(ctx))
}

// changing must be called before the catalog or one of its indexes is changed.
func (s *savepoint) changing() {
	if s.machine.InSavepoint() && s.saved == nil {
		s.machine.Join(s)
		s.saved = indexesOf(s.machine.State()).Save()
	}
}

// Commit implements machine.Participant. The keys that were put off are indexed when the item's command finishes.
func (s *savepoint) Commit() {
	if s.saved != nil {
		s.saved.Commit()
	}
	*s = savepoint{machine: s.machine}
}

// Rollback implements machine.Participant.
func (s *savepoint) Rollback() {
	indexes := indexesOf(s.machine.State())
	if s.saved != nil {
		indexes.Rollback(s.saved)
	}
	indexes.ForgetChanges()
	*s = savepoint{machine: s.machine}
}
