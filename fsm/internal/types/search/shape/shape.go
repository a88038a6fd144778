// Package shape is the geometry of GEOSHAPE fields: points, polygons with holes, and the relations between them. It knows nothing
// about indexes.
//
// The plane and the sphere share one implementation. A position is a vector of three numbers, and an edge is the shortest way between
// two positions. Every decision comes down to the sign of a determinant, which is calculated exactly (vector.go). So the results are
// the same on every processor, and are consistent even if shapes share vertices or edges. The geometry libraries for Go do not promise
// that: they let the compiler fuse multiplications and additions, and use the trigonometry of package math.
//
// [Parse] reads the text (wkt.go), builds the rings (ring.go) and a tree of their edges (polygon.go), and checks that the polygon is
// valid (valid.go). [Relation.Holds] compares two shapes (relation.go).
package shape

import "github.com/redraftdb/redraft/fsm/internal/module"

// MaxPoints is the largest number of points in the text of a shape, in all of its rings together.
const MaxPoints = 250_000

// A System says what coordinates mean.
type System uint8

const (
	// Spherical coordinates are a longitude and a latitude, in degrees. An edge is an arc of a great circle, and a ring encloses the
	// smaller of the two parts into which it divides the sphere. A latitude beyond ±90 continues on the other side of the pole.
	Spherical System = iota
	// Flat coordinates are x and y in a plane.
	Flat
)

// The costs of operations, in the units of work that package call defines.
const (
	workToken      = 8    // reading a word or a short number
	workLongNumber = 2000 // reading a number for which strconv may need long arithmetic, and reducing it to an angle
	workVertex     = 10   // checking and storing a vertex
	workAngles     = 150  // the trigonometry for one vertex on the sphere
	workBox        = 1    // testing a node of the tree
	workEdge       = 3    // calculating the box of an edge
	workTurn       = 1    // a determinant whose sign is certain in floating point
	workExactTurn  = 200  // a determinant in long arithmetic
	workSortRing   = 20   // sorting a ring

	scannedPerUnit = 8 // bytes of text
)

// Estimates of memory, in bytes.
const (
	shapeBytes   = 80
	polygonBytes = 144
	vertexBytes  = 28
	ringBytes    = 8
	extentBytes  = 48
)

// A Shape is a point or a valid polygon. It is immutable, so goroutines may share it.
type Shape struct {
	system  System
	empty   bool // POINT EMPTY, which is disjoint from everything
	bounds  Box
	point   vector
	polygon *polygon // nil for a point
}

// Parse reads a POINT or a POLYGON in well-known text (WKT). A ring may run in either direction, and need not repeat its first point.
// The text of an error is the part of RediSearch's message that follows "Error indexing geoshape: ".
func Parse(wkt string, s System, m module.Meter) (*Shape, error) {
	m.Spend(int64(len(wkt) / scannedPerUnit))
	text, err := readText(wkt, m)
	if err != nil {
		return nil, err
	}
	g := geometry{system: s, meter: m}
	if text.isPolygon {
		p, err := g.newPolygon(text.rings)
		if err != nil {
			return nil, err
		}
		return &Shape{system: s, bounds: g.polygonBounds(p), polygon: p}, nil
	}
	if len(text.rings) == 0 {
		return &Shape{system: s, empty: true}, nil
	}
	c := text.rings[0][0]
	if !c.finite() {
		return nil, errCoordinate
	}
	v := g.vector(c)
	return &Shape{system: s, bounds: g.pointBounds(v), point: v}, nil
}

// Bounds returns a box that contains the whole shape. If the boxes of two shapes do not intersect, the shapes are disjoint. On the
// sphere, the box of a shape that touches a pole or the antimeridian covers all longitudes.
func (s *Shape) Bounds() Box { return s.bounds }

// Bytes estimates the memory that the shape uses. It depends only on the text and the system.
func (s *Shape) Bytes() int64 {
	p := s.polygon
	if p == nil {
		return shapeBytes
	}
	return shapeBytes + polygonBytes + int64(len(p.vertices)*vertexBytes+len(p.rings)*ringBytes+len(p.tree)*extentBytes)
}

// A geometry calculates in one system, and counts the work.
type geometry struct {
	system System
	meter  module.Meter
}
