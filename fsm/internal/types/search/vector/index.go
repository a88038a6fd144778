// Package vector finds the documents whose vectors are nearest to a given one.
//
// An Index holds the vectors of one field. A document may have several vectors, and its distance is that of its nearest vector. Every
// search ends with a scan, which measures and ranks a set of documents (search.go). With Flat, that set is all documents that the query's
// filter allows. With the other algorithms, a walk through a graph first narrows the set to a few candidates (walk.go). If the walk would
// cost more than it saves, or finds too few candidates, the scan covers the full set. So the graph affects the quality of the results of
// Nearest, but never their number. By default a walk is as long as it takes to find most neighbors (thorough.go).
//
// An Index is deterministic. The same calls to Set lead to the same graph (graph.go, edit.go), results, work and Bytes on every
// machine. The graph depends on the order of these calls, so a snapshot stores it (save.go). docs/internals/decisions/vectors.md
// gives the reasons.
//
// A Graph is the same graph without documents, for vector sets (standalone.go, restore.go).
package vector

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/paged"
)

// MaxPerDocument is the maximum number of vectors that a caller should pass to Set. The limit is needed because Set cannot be interrupted,
// and each vector takes a minimum amount of work.
const MaxPerDocument = 4096

// An Index holds the vectors of documents. Set must not run concurrently with any other call. All other methods may run concurrently, but
// only one Freeze may run at a time.
type Index struct {
	options Options
	space   space

	documents paged.Array[[]Vector] // by id; each list is sorted and has no duplicates
	length    int                   // number of documents that have vectors
	vectors   int                   // number of vectors in all documents

	graph  *graph  // nil for Flat
	editor *editor // changes graph; nil for Flat and in a frozen index
}

// New returns an empty index. The options must have passed Check.
func New(o Options) *Index {
	x := &Index{options: o.WithDefaults(), space: newSpace(o)}
	if o.Algorithm != Flat {
		x.graph = newGraph(x.options)
		x.editor = newEditor(x.graph, x.options.EFConstruction)
	}
	return x
}

// Len returns the number of documents that have vectors.
func (x *Index) Len() int { return x.length }

// Bytes estimates the memory of the index from its content.
func (x *Index) Bytes() int64 {
	const perDocument, perVector = 24, 24
	size := x.options.BlobSize()
	if x.options.Compressed {
		size = scaleSize + x.options.Dim
	}
	bytes := int64(x.length)*perDocument + int64(x.vectors)*int64(perVector+size)
	if x.graph != nil {
		bytes += x.graph.bytes()
	}
	return bytes
}

// Set replaces the vectors of a document, and returns the work that it has done. Without vectors, it deletes the document.
// Vectors that the document already has keep their place in the graph. Set does not keep the slice.
//
// fieldCount is the number of vector fields, each with its own Index, that this write may change in the document. They share one work
// budget equally.
func (x *Index) Set(doc uint32, vectors []Vector, fieldCount int) (work int64) {
	old := x.documents.Get(doc)
	work = int64(len(old)+len(vectors)) * x.space.work
	vectors = distinct(vectors)
	removed := without(old, vectors)
	added := without(vectors, old)
	if len(removed)+len(added) == 0 {
		return work
	}
	if x.graph != nil {
		work += x.editor.update(doc, removed, added, updateBudget/int64(fieldCount))
	}
	x.store(doc, vectors)
	return work
}

// store records vectors as the document's list. The graph must already contain them.
func (x *Index) store(doc uint32, vectors []Vector) {
	if x.graph != nil {
		x.editor.intern(vectors)
	}
	old := x.documents.Get(doc)
	x.length += min(len(vectors), 1) - min(len(old), 1) // a document counts if it has any vectors
	x.vectors += len(vectors) - len(old)
	x.documents.Set(doc, vectors)
}

// without returns the vectors in a that are not in b, which must be sorted.
func without(a, b []Vector) []Vector {
	return slices.DeleteFunc(slices.Clone(a), func(v Vector) bool {
		_, found := slices.BinarySearchFunc(b, v, compareVectors)
		return found
	})
}

// Freeze returns a copy that later changes to x do not affect, in constant time. Set must not be called on the copy.
func (x *Index) Freeze() *Index {
	frozen := *x
	frozen.documents = x.documents.Freeze()
	frozen.editor = nil
	if x.graph != nil {
		frozen.graph = x.graph.freeze()
	}
	return &frozen
}
