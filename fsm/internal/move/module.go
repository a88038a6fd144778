package move

import (
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/snapshot"
)

// cutModule returns the cutter for a value that makes its own pieces, or nil if it cannot be cut.
func cutModule(v module.Value) *cutter {
	pieces := v.Cut()
	if pieces == nil {
		return nil
	}
	return &cutter{kind: kindModule, add: func(p *Page) bool {
		p.text(v.Codec().Name)
		records, work, more := pieces.Next(p.records, p.room())
		p.records = records
		p.used += work
		return more
	}}
}

// loadModule passes a piece to the codec of its type. Below call.LevelModules there are no codecs, so the record is rejected.
func (t *Target) loadModule(r *record) bool {
	codec, known := t.Codecs.Find(snapshot.ModuleID{Name: string(r.Bytes())})
	if !known {
		return false
	}
	work := (*module.Tally)(&r.work)
	if !r.ref.Found() {
		v, ok := codec.AddPiece(nil, r.Rest(), r.db.Memory(), work)
		if ok {
			r.db.PutModule(r.key, v, r.deadline)
		}
		return ok
	}
	if r.db.TypeName(r.ref) != codec.Name {
		return false
	}
	_, ok := codec.AddPiece(r.db.WritableModule(r.ref), r.Rest(), r.db.Memory(), work)
	ref, _ := r.db.Find(r.key) // WritableModule may have forked the value, which invalidates r.ref
	r.db.Resized(ref)
	return ok
}
