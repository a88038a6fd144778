package index

import (
	"encoding/binary"
	"math"

	"github.com/RoaringBitmap/roaring/v2"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/shape"
)

// The column of a GEOSHAPE field finds shapes by their bounding boxes. Unlike an R-tree, it does not depend on the order of insertion.
//
// A box has a scale: a power of two that exceeds its width and its height. For each scale, the plane is cut into vertical strips of that
// width, and a box belongs to the strip of its left edge. The terms sort by scale, then by strip, and then by the lower edge. So the boxes
// that touch a query's box are in one range of terms for each scale and each strip, and empty strips cost nothing.

// A boxTerm is the decoded term of a shape.
type boxTerm struct {
	scale int // the exponent
	strip float64
	shape.Box
}

// The exponents of the scales. Within this range, dividing a coordinate by its scale cannot overflow.
const (
	minScale = -64
	maxScale = 1024 // infinity, so there is only one strip
)

// stripBits limits the strips of a scale to about 2^stripBits on each side of the origin. Without a limit, each point would have its own.
const stripBits = 12

func boxTermOf(b shape.Box) boxTerm {
	_, ofSize := math.Frexp(min(max(b.MaxX-b.MinX, b.MaxY-b.MinY, math.SmallestNonzeroFloat64), math.MaxFloat64))
	_, ofDistance := math.Frexp(max(math.Abs(b.MinX), math.Abs(b.MinY)))
	scale := min(max(ofSize, ofDistance-stripBits, minScale), maxScale)
	return boxTerm{scale: scale, strip: stripOf(b.MinX, scale), Box: b}
}

func stripOf(x float64, scale int) float64 {
	if scale == maxScale {
		return 0
	}
	return math.Floor(math.Ldexp(x, -scale))
}

func (t boxTerm) encode() string {
	term := string(binary.BigEndian.AppendUint16(nil, uint16(t.scale-minScale)))
	for _, x := range [...]float64{t.strip, t.MinY, t.MinX, t.MaxX, t.MaxY} {
		term += posting.FloatTerm(x)
	}
	return term
}

func decodeBoxTerm(term string) boxTerm {
	const scaleLen, floatLen = 2, 8
	at := func(i int) float64 { return posting.Float(term[scaleLen+i*floatLen:][:floatLen]) }
	scale := int(binary.BigEndian.Uint16([]byte(term[:scaleLen]))) + minScale
	return boxTerm{scale: scale, strip: at(0), Box: shape.Box{MinY: at(1), MinX: at(2), MaxX: at(3), MaxY: at(4)}}
}

// startOf returns a lower bound on the terms of a strip whose lower edges are at minY or above.
func startOf(scale int, strip, minY float64) string {
	lowest := math.Inf(-1)
	return boxTerm{scale: scale, strip: strip, Box: shape.Box{MinY: minY, MinX: lowest, MaxX: lowest, MaxY: lowest}}.encode()
}

// shapeCell returns the cell for the text of a shape.
func (r *reader) shapeCell(f *schema.Field, texts []string) cell {
	if len(texts) != 1 {
		quota.Fail(errManyShapes.With(f.Name))
	}
	s, err := shape.Parse(texts[0], f.System, &r.quota.paths)
	if err != nil {
		quota.Fail(errShape.With(err))
	}
	r.quota.terms.Spend(1)
	r.work += workTerm
	return cell{shape: s, terms: posting.NewList([]posting.Item{{Term: boxTermOf(s.Bounds()).encode()}})}
}

// matchShapes returns the documents among within whose shapes have the node's relation to its shape.
func (s *search) matchShapes(n *query.Node, within *roaring.Bitmap) *roaring.Bitmap {
	f := n.Fields[0]
	candidates := s.all(within)
	if n.Relation != shape.Disjoint {
		candidates = s.restrict(s.touching(s.columns[f.Position].terms, n.Shape.Bounds()), within)
	}
	return s.filter(candidates, func(_ uint32, rec *record) bool {
		own := rec.cell(f.Position).shape
		return own != nil && n.Relation.Holds(own, n.Shape, s.meter)
	})
}

// touching returns the documents whose boxes intersect the wanted box.
func (s *search) touching(table *posting.Table, wanted shape.Box) *roaring.Bitmap {
	docs := roaring.New()
	for from, more := "", true; more; {
		s.meter.Spend(posting.WorkSeek)
		more = false
		for b := range table.From(from) {
			s.meter.Spend(call.WorkCopy)
			t := decodeBoxTerm(b.Term)
			from, more = t.skipTo(wanted)
			if more {
				break
			}
			if t.Intersects(wanted) {
				b.AddTo(docs, s.meter)
			}
		}
	}
	return docs
}

// skipTo reports whether t is outside the ranges of terms that may touch the wanted box. If so, it returns a greater term, before which
// no further range begins.
func (t boxTerm) skipTo(wanted shape.Box) (next string, skip bool) {
	firstStrip := stripOf(wanted.MinX, t.scale) - 1
	lastStrip := stripOf(wanted.MaxX, t.scale)
	lowestY := math.Nextafter(wanted.MinY-math.Ldexp(1, t.scale), math.Inf(-1))
	switch {
	case t.strip < firstStrip:
		return startOf(t.scale, firstStrip, lowestY), true
	case t.strip > lastStrip:
		return startOf(t.scale+1, math.Inf(-1), math.Inf(-1)), true
	case t.MinY < lowestY:
		return startOf(t.scale, t.strip, lowestY), true
	case t.MinY > wanted.MaxY:
		return startOf(t.scale, t.strip+1, lowestY), true
	}
	return "", false
}
