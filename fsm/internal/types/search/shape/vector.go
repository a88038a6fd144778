package shape

import (
	"math"
	"math/big"
)

// A vector is a position. In the plane it is (x, y, 1). On the sphere it points from the centre to the position, and its length does
// not matter.
//
// Every product in this package is wrapped in a conversion, which keeps the compiler from fusing it with an addition.
type vector struct{ x, y, z float64 }

func (a vector) plus(b vector) vector  { return vector{a.x + b.x, a.y + b.y, a.z + b.z} }
func (a vector) minus(b vector) vector { return vector{a.x - b.x, a.y - b.y, a.z - b.z} }
func (a vector) negated() vector       { return vector{-a.x, -a.y, -a.z} }
func (a vector) abs() vector           { return vector{math.Abs(a.x), math.Abs(a.y), math.Abs(a.z)} }
func (a vector) length() float64       { return math.Sqrt(a.dot(a)) }

func (a vector) dot(b vector) float64 { return float64(a.x*b.x) + float64(a.y*b.y) + float64(a.z*b.z) }

func (a vector) cross(b vector) vector {
	return vector{float64(a.y*b.z) - float64(a.z*b.y), float64(a.z*b.x) - float64(a.x*b.z), float64(a.x*b.y) - float64(a.y*b.x)}
}

func (a vector) unit() vector {
	length := a.length()
	return vector{a.x / length, a.y / length, a.z / length}
}

// vector converts coordinates to a position.
func (g geometry) vector(c coordinates) vector {
	if g.system == Flat {
		return vector{c.x, c.y, 1}
	}
	g.meter.Spend(workAngles)
	return sphereVector(c)
}

// coordinates converts a position back, with rounding.
func (g geometry) coordinates(v vector) coordinates {
	if g.system == Flat {
		return coordinates{v.x / v.z, v.y / v.z}
	}
	return sphereCoordinates(v)
}

const (
	// turnError bounds the rounding error of a determinant, relative to the sum of the absolute values of its terms.
	turnError = 0x1p-49
	// minTurn is large enough that underflow cannot have changed the sign of a determinant.
	minTurn = 0x1p-900
	// exactBits is enough for any sum of products of three doubles.
	exactBits = 6400
)

// turn returns 1 if c is to the left of the line from a to b, -1 if it is to the right, and 0 if it is on the line. It is exact.
func (g geometry) turn(a, b, c vector) int {
	g.meter.Spend(workTurn)
	u, v := b.minus(a), c.minus(a)
	determinant := a.dot(u.cross(v))
	u, v = u.abs(), v.abs()
	terms := vector{float64(u.y*v.z) + float64(u.z*v.y), float64(u.z*v.x) + float64(u.x*v.z), float64(u.x*v.y) + float64(u.y*v.x)}
	doubt := float64(turnError*a.abs().dot(terms)) + minTurn
	switch { // after an overflow, neither of the first two cases applies
	case determinant > doubt:
		return 1
	case determinant < -doubt:
		return -1
	case plainlyCollinear(a, b, c):
		return 0
	}
	g.meter.Spend(workExactTurn)
	return exactTurn(a, b, c)
}

// plainlyCollinear recognises the common ways in which three positions are on a line: two are equal, or all are on a line parallel to
// an axis, on a meridian or on the equator.
func plainlyCollinear(a, b, c vector) bool {
	sameX := a.x == b.x && a.x == c.x
	sameY := a.y == b.y && a.y == c.y
	sameZ := a.z == b.z && a.z == c.z
	return a == b || a == c || b == c || (sameX && sameY) || (sameZ && (sameX || sameY || a.z == 0))
}

func exactTurn(a, b, c vector) int {
	var sum, term, factor big.Float
	sum.SetPrec(exactBits)
	term.SetPrec(exactBits)
	for _, factors := range [...][3]float64{
		{a.x, b.y, c.z}, {a.y, b.z, c.x}, {a.z, b.x, c.y},
		{-a.z, b.y, c.x}, {-a.x, b.z, c.y}, {-a.y, b.x, c.z},
	} {
		term.SetFloat64(factors[0])
		term.Mul(&term, factor.SetFloat64(factors[1]))
		term.Mul(&term, factor.SetFloat64(factors[2]))
		sum.Add(&sum, &term)
	}
	return sum.Sign()
}

// between reports whether p is on the edge from a to b, including its ends. The three positions must be on one line.
func (g geometry) between(a, b, p vector) bool {
	if p == a || p == b {
		return true
	}
	if g.system == Flat {
		return min(a.x, b.x) <= p.x && p.x <= max(a.x, b.x) && min(a.y, b.y) <= p.y && p.y <= max(a.y, b.y)
	}
	// Seen from any point off the great circle, the ways from a to p and from p to b must turn like the edge.
	for _, axis := range [...]vector{{x: 1}, {y: 1}, {z: 1}} {
		if direction := g.turn(a, b, axis); direction != 0 {
			return g.turn(a, p, axis) == direction && g.turn(p, b, axis) == direction
		}
	}
	return false
}

// onEdge reports whether p is on the edge from a to b, including its ends.
func (g geometry) onEdge(a, b, p vector) bool { return g.turn(a, b, p) == 0 && g.between(a, b, p) }

// sameDirection reports whether the edges from p to a and from p to b overlap.
func (g geometry) sameDirection(p, a, b vector) bool {
	return g.turn(p, a, b) == 0 && (g.between(p, a, b) || g.between(p, b, a))
}

// crosses reports whether the edges from a to b and from c to d cross at a point that is not an end of either.
func (g geometry) crosses(a, b, c, d vector) bool {
	side := g.turn(a, b, c)
	return side != 0 && g.turn(a, b, d) == -side && g.turn(c, d, b) == side && g.turn(c, d, a) == -side
}

// A location says where something is, relative to a ring or a polygon.
type location uint8

const (
	inside location = iota
	outside
	onBoundary
	againstBoundary // an edge that lies on the boundary, but runs the other way
)

// A corner is the way in which a ring passes through a position. The ring may be straight there.
type corner struct{ previous, at, next vector }

// leave returns where an edge from the corner to target begins. The inside is to the left of the ring.
func (g geometry) leave(c corner, target vector) location {
	switch {
	case g.sameDirection(c.at, c.next, target):
		return onBoundary
	case g.sameDirection(c.at, c.previous, target):
		return againstBoundary
	}
	leftOfFirst := g.turn(c.previous, c.at, target) > 0
	leftOfSecond := g.turn(c.at, c.next, target) > 0
	reflex := g.turn(c.previous, c.at, c.next) < 0
	if (leftOfFirst && leftOfSecond) || (reflex && (leftOfFirst || leftOfSecond)) {
		return inside
	}
	return outside
}
