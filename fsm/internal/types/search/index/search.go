package index

import (
	"math"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// MaxMemory limits the intermediate results of a search, in bytes.
const MaxMemory = 512 << 20

// SearchOptions say how Search scores, and which keys it may find.
type SearchOptions struct {
	Scores     bool // if false, all scores are 0
	Scorer     Scorer
	TanhFactor int      // what BM25StdTanh divides by; 0 means 4
	Best       int      // if not 0, Search may leave out each document that has a lower score than this many others
	Payload    []byte   // what Hamming compares with
	InKeys     [][]byte // nil for all keys

	Statistics *Statistics // those of all groups; nil for those of this index
	BestScore  float64     // what BM25StdNorm divides by, unless a hit has a higher score
	Explainer  *Explainer  // if not nil, Search fills it in
}

// A Hit is a document that matches a query.
type Hit struct {
	Key       string
	Score     float64   // never NaN
	Distances []float64 // one for each of Query.Distances; NaN if the document does not match that clause

	record *record
}

// Payload returns the value of the document's PAYLOAD_FIELD, unless that is missing or empty.
func (h Hit) Payload() (payload string, ok bool) { return h.record.payload, h.record.payload != "" }

// ID returns the number of the document with the given key, which must be in the index. The numbers start at 1.
func (x *Index) ID(key string) uint32 {
	id, _ := x.documents.find(key)
	return id + 1
}

// SortValue returns the first value that a hit has in a field, in the form used for sorting. The index keeps this value for
// SORTABLE and NUMERIC fields. If kept is false, the caller has to read the key.
func (x *Index) SortValue(h Hit, f *schema.Field) (v expr.Value, kept bool) {
	c := h.record.cell(f.Position)
	switch {
	case !keepsValue(f) || c.state == unread:
		return v, false
	case c.state != present:
		return v, true
	case f.Kind == schema.Numeric:
		return expr.Number(posting.Float(c.first)), true
	default:
		return expr.String(c.first), true
	}
}

// A search is the evaluation of one query.
type search struct {
	*view
	db        *keyspace.Database
	distances []map[uint32]float64 // for each of Query.Distances, by id
	level     uint64               // the feature level
}

// Search returns the documents that match a query, in an order that is the same on all nodes. total also counts those that o.Best lets it
// leave out. The query must have been parsed with the current definition, and ctx.DB must be the database of the index. Hidden and expired
// documents are left out before a KNN clause picks the nearest ones. An error's text is the complete reply to the client.
func (x *Index) Search(ctx *call.Context, q *query.Query, o SearchOptions) (hits []Hit, total int, err error) {
	s := x.newSearch(ctx, q)
	err = quota.Run(func() {
		root, docs := s.find(q, s.keys(o.InKeys))
		hits = s.hits(root, docs, o)
		total = int(docs.GetCardinality())
	})
	return hits, total, err
}

func (x *Index) newSearch(ctx *call.Context, q *query.Query) *search {
	s := &search{view: x.view(ctx), db: ctx.DB, distances: make([]map[uint32]float64, len(q.Distances())), level: ctx.State.Level}
	s.memory = quota.Quota{Limit: MaxMemory, Exceeded: errMaxMemory}
	s.memory.OnPeak = func(from, to int64) { ctx.GrowWorkingMemory(from, to) }
	return s
}

func (s *search) hits(root *match, docs *roaring.Bitmap, o SearchOptions) (hits []Hit) {
	const perHit, perDistance = 56, 8
	s.meter.Spend(int64(docs.GetCardinality()) * call.WorkVisit * int64(2+len(s.distances)))
	s.noteUnlimitedMemory(int64(docs.GetCardinality()) * int64(perHit+perDistance*len(s.distances)))
	scoring := newScoring(s.view, o)
	scoring.level = s.level
	var b *bounds
	if s.takesShortcuts && o.Scores && o.Best > 0 {
		b = newBounds(scoring, root, docs)
	}
	if b != nil {
		hits = s.bestHits(root, docs, o.Best, b)
	} else {
		hits = s.allHits(root, docs, scoring)
	}
	scoring.normalize(hits)
	if o.Explainer != nil {
		*o.Explainer = Explainer{scoring, root}
	}
	return hits
}

func (s *search) allHits(root *match, docs *roaring.Bitmap, scoring *scoring) []Hit {
	hits := make([]Hit, 0, docs.GetCardinality())
	for id := range roaring.Values(docs) {
		hit := s.hit(id)
		if scoring.Scores {
			hit.Score = scoring.score(root, candidate{s.view, id, hit.record})
		}
		hits = append(hits, hit)
	}
	return hits
}

// hit returns the hit for a document, without a score.
func (s *search) hit(id uint32) Hit {
	rec := s.record(id)
	return Hit{Key: rec.key, Distances: s.distancesOf(id), record: rec}
}

// keys returns the documents with the given keys, or nil (all documents) if keys is nil.
func (s *search) keys(keys [][]byte) *roaring.Bitmap {
	if keys == nil {
		return nil
	}
	docs := roaring.New()
	for _, key := range keys {
		s.meter.Spend(workSeek(len(key)))
		if id, rec := s.documents.find(string(key)); rec != nil {
			docs.Add(id)
		}
	}
	return docs
}

// find returns the documents of the result, and the match that gives them their scores.
func (s *search) find(q *query.Query, within *roaring.Bitmap) (root *match, docs *roaring.Bitmap) {
	knn := q.Nearest
	if knn == nil || q.Root.Op != query.All || !s.complete() {
		root = s.match(q.Root, within)
		within = s.visible(root.docs)
	}
	if knn == nil {
		return root, within
	}
	docs = s.keep(knn, s.columns[knn.Field.Position].vectors.Nearest(s.vectorQuery(knn, within), knn.K, s.meter))
	if q.Root.Op == query.All {
		root = &match{Node: &query.Node{Op: query.Vectors, Weight: 1}, docs: docs}
	}
	return root, docs
}

func (s *search) vectorQuery(similarity *query.Similarity, within *roaring.Bitmap) vector.Query {
	q := similarity.Query
	q.Filter = within
	q.Layers = s.hasLayers
	q.Adaptive = s.level >= call.LevelDefaults
	if len(s.expiredFields) > 0 {
		q.Filter = s.unexpired(s.all(within), similarity.Field)
	}
	q.Compare = func(a, b uint32) int { return expr.CompareKeys(s.record(a).key, s.record(b).key) }
	return q
}

// keep returns the set of the neighbors' documents. It also records their distances in s.distances, if the query yields them.
func (s *search) keep(similarity *query.Similarity, neighbors []vector.Neighbor) *roaring.Bitmap {
	s.meter.Spend(int64(len(neighbors)) * call.WorkFind)
	docs := roaring.New()
	byID := make(map[uint32]float64, len(neighbors))
	for _, n := range neighbors {
		docs.Add(n.Doc)
		byID[n.Doc] = n.Distance
	}
	if similarity.Distance >= 0 {
		const perDistance = 32
		s.memory.Spend(perDistance * int64(len(neighbors)))
		s.distances[similarity.Distance] = byID
	}
	return docs
}

func (s *search) distancesOf(id uint32) (all []float64) {
	for _, byID := range s.distances {
		d, ok := byID[id]
		if !ok {
			d = math.NaN()
		}
		all = append(all, d)
	}
	return all
}

// workSeek returns the work of finding a string of the given size in a tree.
func workSeek(size int) int64 { return posting.WorkSeek * int64(1+size/call.BytesPerUnit) }
