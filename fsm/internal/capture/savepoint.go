package capture

import "github.com/redraftdb/redraft/fsm/changefeed"

// A savepoint is where a Recorder stood before a script or transaction.
type savepoint struct {
	end     uint64
	history changefeed.History

	// The keys that were postponed already, by earlier commands of the unit.
	spent int64
	keys  []changedKey

	renewed []renewal // the keys that were renewed since, and when each was due before; 0 if it was not waiting
}

// BeginSavepoint remembers the end of the feed for Rollback. It must be called between two commands.
func (r *Recorder) BeginSavepoint() {
	r.savepoint = savepoint{end: r.writer.End(), history: r.writer.History, spent: r.postponed.spent}
	for _, k := range r.postponed.keys {
		r.savepoint.keys = append(r.savepoint.keys, changedKey{k.db.number, []byte(k.name)})
	}
}

// Rollback drops the records since BeginSavepoint. If the sink has got some of them already, it is told to drop them too. Nobody has read
// them there, because they are beyond the published head.
func (r *Recorder) Rollback() {
	s, w := &r.savepoint, &r.writer
	if s.end < w.Offset {
		r.dropFrom(s.end)
		w.Offset = s.end
	}
	w.Frames = w.Frames[:s.end-w.Offset]
	w.History = s.history
	r.running.forget()
	r.undoRenewals()
	r.postponed = postponed{spent: s.spent}
	for _, k := range s.keys {
		r.postponed.add(k.db, k.name)
	}
}
