package index

import (
	"iter"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A view is an index as one command sees it: without the keys of hidden slots, and without the keys and fields that have expired but are
// not deleted yet.
type view struct {
	*Index
	meter           *call.Meter
	memory          quota.Quota // limits a search's memory, which the meter cannot do: a long read may be granted more work indefinitely
	unlimitedMemory int64       // bytes; see noteUnlimitedMemory
	// takesShortcuts allows the shortcuts that change the counted work. All nodes must count the same, so an entry takes them only from
	// call.LevelProduction on.
	takesShortcuts bool
	hasLayers      bool // see vector.Query.Layers

	hidden        *slots.Set              // nil for none
	expired       *roaring.Bitmap         // the documents that have expired as a whole
	expiredFields map[int]*roaring.Bitmap // by a field's position: the documents in which that field has expired
	reduced       map[uint32]*record      // by id: records without their expired fields
}

// view returns the view of the command that runs in ctx. To find out what has expired, it looks up the key of each document whose
// deadline has passed. ctx.DB must be the database of the index.
func (x *Index) view(ctx *call.Context) *view {
	v := &view{Index: x, meter: &ctx.Meter, hidden: ctx.DB.HiddenSlots(), expired: roaring.New()}
	v.takesShortcuts = ctx.MayTakeShortcuts()
	v.hasLayers = ctx.State.Level >= call.LevelProduction
	if x.documents.deadlines.Size().Postings == 0 || ctx.FindsExpired() {
		return v
	}
	v.expiredFields = map[int]*roaring.Bitmap{}
	v.reduced = map[uint32]*record{}
	for id := range roaring.Values(v.union(x.documents.deadlines.Between("", deadlineTerm(ctx.Now)))) {
		key := v.record(id).key
		ctx.Spend(call.WorkKey + ctx.WorkToFind(len(key)))
		ref, found := ctx.DB.Find([]byte(key))
		if !found || ctx.HasExpired(ref) {
			v.expired.Add(id)
		} else if ref.Type() == keyspace.TypeHash {
			v.expireFields(ctx, id, ref)
		}
	}
	return v
}

func (v *view) expireFields(ctx *call.Context, id uint32, ref keyspace.Ref) {
	hash := ctx.DB.HashAt(ref)
	rec := *v.record(id)
	hash.HideExpired(ctx.FieldExpiryTime())
	if hash.Deadlines() == hash.Len() && hash.NextDeadline(ctx.FieldExpiryTime()) == 0 {
		v.expired.Add(id) // no field is left
		return
	}
	rec.cells = slices.Clone(rec.cells)
	for i := range rec.cells {
		name := v.def.Fields[i].Identifier
		ctx.Spend(ctx.WorkToFind(len(name) + len(hash.Small())))
		if !hash.Hidden([]byte(name)) {
			continue
		}
		if v.expiredFields[i] == nil {
			v.expiredFields[i] = roaring.New()
		}
		v.expiredFields[i].Add(id)
		rec.cells[i] = cell{state: absent}
	}
	v.reduced[id] = &rec
}

// noteUnlimitedMemory reports memory that MaxMemory does not limit. It counts toward the limit of the node.
func (v *view) noteUnlimitedMemory(bytes int64) {
	from := v.memory.Used + v.unlimitedMemory
	v.unlimitedMemory += bytes
	v.memory.OnPeak(from, from+bytes)
}

func (v *view) record(id uint32) *record {
	if rec, ok := v.reduced[id]; ok {
		return rec
	}
	return v.documents.records.Get(id)
}

// complete reports whether all documents are visible with all their fields.
func (v *view) complete() bool {
	return v.hidden == nil && v.expired.IsEmpty() && len(v.expiredFields) == 0
}

// visible returns docs without those that are hidden or have expired.
func (v *view) visible(docs *roaring.Bitmap) *roaring.Bitmap {
	docs = v.without(docs, v.expired)
	if v.hidden == nil {
		return docs
	}
	return v.filter(docs, func(_ uint32, rec *record) bool { return !v.hidden.Has(int(rec.slot)) })
}

// unexpired returns docs without those in which field f has expired.
func (v *view) unexpired(docs *roaring.Bitmap, f *schema.Field) *roaring.Bitmap {
	return v.without(docs, v.expiredFields[f.Position])
}

// The methods below operate on sets of documents, and count the work. Except for add and addBlocks, they do not change their arguments,
// but may return them. For a parameter named within, nil stands for all documents.

func (v *view) spendSets(a, b *roaring.Bitmap) {
	const perSet, docsPerUnit = 10, 16
	v.meter.Spend(perSet + int64(a.GetCardinality()+b.GetCardinality())/docsPerUnit)
}

func (v *view) add(to, docs *roaring.Bitmap) {
	v.spendSets(to, docs)
	to.Or(docs)
}

func (v *view) restrict(docs, within *roaring.Bitmap) *roaring.Bitmap {
	if within == nil || docs.IsEmpty() {
		return docs
	}
	if v.takesShortcuts && docs.GetCardinality() < within.GetCardinality() { // the time depends on the smaller set
		v.spendSets(docs, docs)
	} else {
		v.spendSets(docs, within)
	}
	return roaring.And(docs, within)
}

// without returns the difference of two sets. excluded may be nil for none.
func (v *view) without(docs, excluded *roaring.Bitmap) *roaring.Bitmap {
	if excluded == nil || excluded.IsEmpty() {
		return docs
	}
	v.spendSets(docs, excluded)
	return roaring.AndNot(docs, excluded)
}

// all returns within, or the set of all documents if within is nil.
func (v *view) all(within *roaring.Bitmap) *roaring.Bitmap {
	if within != nil {
		return within
	}
	return v.union(v.documents.all.From(soleTerm))
}

func (v *view) union(blocks iter.Seq[posting.Block]) *roaring.Bitmap {
	docs := roaring.New()
	v.addBlocks(docs, blocks)
	return docs
}

func (v *view) addBlocks(to *roaring.Bitmap, blocks iter.Seq[posting.Block]) {
	v.meter.Spend(posting.WorkSeek)
	for b := range blocks {
		b.AddTo(to, v.meter)
	}
}

func (v *view) filter(docs *roaring.Bitmap, keep func(id uint32, rec *record) bool) *roaring.Bitmap {
	kept := roaring.New()
	for id := range roaring.Values(docs) {
		v.meter.Spend(call.WorkVisit)
		if keep(id, v.record(id)) {
			kept.Add(id)
		}
	}
	return kept
}
