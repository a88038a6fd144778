package index

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/shape"
)

// TestTouchingBoxes compares the search for boxes with a scan, for boxes of all sizes.
func TestTouchingBoxes(t *testing.T) {
	t.Parallel()
	rnd := rand.New(rand.NewPCG(3, 4))
	number := func() float64 {
		magnitudes := [...]float64{0, 1, 1, 1, 0.001, 1e6, math.SmallestNonzeroFloat64, 1e-300, math.MaxFloat64 / 20}
		return float64(rnd.IntN(41)-20) * magnitudes[rnd.IntN(len(magnitudes))]
	}
	randomBox := func() shape.Box {
		x, y, u, v := number(), number(), number(), number()
		if rnd.IntN(3) == 0 {
			u, v = x, y
		}
		return shape.Box{MinX: min(x, u), MinY: min(y, v), MaxX: max(x, u), MaxY: max(y, v)}
	}
	table := posting.NewTable()
	var boxes []shape.Box
	for id := range uint32(1500) {
		boxes = append(boxes, randomBox())
		table.Add(boxTermOf(boxes[id]).encode(), id)
	}
	for range 200 {
		wanted := randomBox()
		s := &search{view: &view{meter: &call.Meter{Budget: call.UnboundedWork}}}
		docs := s.touching(table, wanted)
		for id, b := range boxes {
			if docs.ContainsInt(id) != b.Intersects(wanted) {
				t.Fatalf("the search for %v is wrong about %v", wanted, b)
			}
		}
	}
}

// TestSmallShapeCostsLittle: a query does not visit the shapes that are far from it.
func TestSmallShapeCostsLittle(t *testing.T) {
	t.Parallel()
	const side = 200
	table := posting.NewTable()
	for id := range uint32(side * side) {
		x, y := float64(id/side), float64(id%side)
		table.Add(boxTermOf(shape.Box{MinX: x, MinY: y, MaxX: x + float64(id%2), MaxY: y}).encode(), id)
	}
	s := &search{view: &view{meter: &call.Meter{Budget: call.UnboundedWork}}}
	docs := s.touching(table, shape.Box{MinX: 100.5, MinY: 100, MaxX: 102, MaxY: 102})
	if work := call.UnboundedWork - s.meter.Budget; docs.GetCardinality() != 7 || work > side*side/10 {
		t.Errorf("found %v with %d units of work", docs, work)
	}
}
