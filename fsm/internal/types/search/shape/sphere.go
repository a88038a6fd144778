package shape

import (
	"math"

	"github.com/redraftdb/redraft/fsm/elementary"
)

const (
	radiansPerDegree = math.Pi / 180
	degreesPerRadian = 180 / math.Pi
)

func northPole() vector { return vector{z: 1} }
func southPole() vector { return vector{z: -1} }

// sphereVector returns (cos longitude, sin longitude, tan latitude), or a pole. Unlike a unit vector, this form keeps the positions of
// a meridian exactly on one great circle, in spite of rounding. So rectangles that share a side touch, and do not overlap.
func sphereVector(c coordinates) vector {
	y, x := sinCos(c.x)
	height, radius := sinCos(c.y)
	switch {
	case radius == 0:
		return vector{z: height}
	case radius < 0:
		return vector{-x, -y, height / -radius}
	}
	return vector{x, y, height / radius}
}

// sinCos returns the sine and the cosine of an angle in degrees. They are exact for multiples of 90.
func sinCos(degrees float64) (sin, cos float64) {
	degrees = math.Remainder(degrees, 360)
	quarters := math.RoundToEven(degrees / 90)
	rest := float64((degrees - float64(quarters*90)) * radiansPerDegree)
	sin, cos = elementary.Sin(rest), elementary.Cos(rest)
	switch quarters {
	case 0:
		return sin, cos
	case 1:
		return cos, -sin
	case -1:
		return -cos, sin
	}
	return -sin, -cos
}

// sphereCoordinates returns a longitude from -180 to 180, and a latitude from -90 to 90.
func sphereCoordinates(v vector) coordinates {
	return coordinates{x: degrees(v.y, v.x), y: degrees(v.z, vector{x: v.x, y: v.y}.length())}
}

// degrees returns the angle at which the point (x, y) lies.
func degrees(y, x float64) float64 { return float64(elementary.Atan2(y, x) * degreesPerRadian) }

// halfway returns a position on the edge from c to its antipode. Such an edge follows a meridian, as it does on the Earth.
func halfway(c coordinates) coordinates {
	if _, radius := sinCos(c.y); radius == 0 {
		return coordinates{c.x, 0}
	}
	return coordinates{c.x, 90}
}

const (
	// originY has 53 significant bits. So no result of sphereVector is a multiple of (1, originY, z), whatever z is.
	originY = 0x1.6a09e667f3bcdp-1
	// originStep is the golden ratio, whose multiples spread the candidates for an origin evenly.
	originStep = 0.6180339887498949
	// originClearance is the least distance between the origin and a vertex.
	originClearance = 1e-7
)

// chooseOrigin returns a position that is not close to a vertex, and not on the great circle of an edge. A vertex rules out only a
// tiny part of the candidates, so the first one nearly always fits.
func (g geometry) chooseOrigin(p *polygon) vector {
	for z := originStep; ; z = math.Mod(z+originStep, 1) {
		origin := vector{1, originY, z}
		if g.isClear(p, origin) {
			return origin
		}
	}
}

func (g geometry) isClear(p *polygon, origin vector) bool {
	direction := origin.unit()
	for i := range p.vertices {
		g.meter.Spend(workEdge)
		a, b := p.edge(i)
		if a.unit().minus(direction).length() < originClearance || g.turn(a, b, origin) == 0 {
			return false
		}
	}
	return true
}

// enclosesOrigin reports whether the origin is in the smaller part of the sphere that the ring bounds. The triangles between the edges
// and the antipode of the origin add up to the area of the part that does not contain the origin.
func (g geometry) enclosesOrigin(ring []vector, origin vector) bool {
	apex := origin.negated()
	direction := apex.unit()
	halfArea := 0.0
	for i, a := range ring {
		b := ring[(i+1)%len(ring)]
		u, v := a.unit().plus(direction), b.unit().plus(direction)
		angle := elementary.Atan2(math.Abs(direction.dot(u.cross(v))), u.dot(v))
		halfArea += math.Copysign(angle, float64(g.turn(a, b, apex)))
	}
	return math.Abs(halfArea) > math.Pi
}

// enclosesLeft reports whether the part that a ring encloses is to its left. It finds out in two ways whether the way from the first
// vertex to the origin begins on the inside: by counting crossings, and by looking at the corner.
func (g geometry) enclosesLeft(ring []vector, origin vector, enclosesOrigin bool) bool {
	beginsInside := enclosesOrigin
	for i := 1; i < len(ring)-1; i++ {
		if g.crossesRay(ring[i], ring[i+1], ring[0], origin) {
			beginsInside = !beginsInside
		}
	}
	beginsLeft := g.leave(corner{ring[len(ring)-1], ring[0], ring[1]}, origin) == inside
	return beginsInside == beginsLeft
}
