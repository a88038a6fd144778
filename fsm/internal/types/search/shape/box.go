package shape

import "math"

// A Box is a rectangle in the coordinates of a shape, including its border. On the sphere, X is the longitude and Y the latitude.
type Box struct{ MinX, MinY, MaxX, MaxY float64 }

// Intersects reports whether the boxes have a point in common.
func (b Box) Intersects(o Box) bool {
	return b.MinX <= o.MaxX && o.MinX <= b.MaxX && b.MinY <= o.MaxY && o.MinY <= b.MaxY
}

func boxAt(c coordinates) Box { return Box{c.x, c.y, c.x, c.y} }

func (b Box) with(c coordinates) Box {
	return Box{min(b.MinX, c.x), min(b.MinY, c.y), max(b.MaxX, c.x), max(b.MaxY, c.y)}
}

// boxSlack is much more than the rounding error of a longitude or a latitude, in degrees. It is about a millimetre on the Earth.
const boxSlack = 1e-8

// padded widens a box on the sphere by the rounding error. If it then reaches a pole or the antimeridian, where a position has more
// than one longitude, it gets all longitudes.
func (b Box) padded() Box {
	b = Box{b.MinX - boxSlack, max(b.MinY-boxSlack, -90), b.MaxX + boxSlack, min(b.MaxY+boxSlack, 90)}
	if b.MinX <= -180 || b.MaxX >= 180 || b.MinY == -90 || b.MaxY == 90 {
		b.MinX, b.MaxX = -180, 180
	}
	return b
}

func (g geometry) pointBounds(v vector) Box {
	b := boxAt(g.coordinates(v))
	if g.system == Flat {
		return b
	}
	return b.padded()
}

func (g geometry) polygonBounds(p *polygon) Box {
	if g.system == Flat {
		e := p.tree[0]
		return Box{e.low.x, e.low.y, e.high.x, e.high.y}
	}
	b := boxAt(sphereCoordinates(p.vertices[0]))
	for _, r := range p.rings {
		previous := p.vertices[r.end-1]
		from := sphereCoordinates(previous)
		for _, v := range p.vertices[r.start:r.end] {
			to := sphereCoordinates(v)
			b = b.with(to).withBulge(previous.unit(), v.unit())
			if math.Abs(to.x-from.x) > 180-boxSlack { // the edge crosses the antimeridian, or passes a pole
				b.MinX, b.MaxX = -180, 180
			}
			previous, from = v, to
		}
	}
	if g.locate(p, northPole()) != outside {
		b.MaxY = 90
	}
	if g.locate(p, southPole()) != outside {
		b.MinY = -90
	}
	return b.padded()
}

// withBulge extends the box to the highest or lowest latitude that the arc between two unit vectors reaches between its ends.
func (b Box) withBulge(from, to vector) Box {
	switch {
	case to.minus(from).length() < boxSlack*radiansPerDegree/2: // padded covers the whole arc
		return b
	case to.plus(from).length() < 1e-3: // between near antipodes, rounding has too much influence on the course
		b.MinY, b.MaxY = -90, 90
		return b
	}
	normal := from.cross(to.minus(from))
	risesAtStart, risesAtEnd := normal.cross(from).z > 0, normal.cross(to).z > 0
	if risesAtStart == risesAtEnd {
		return b
	}
	extreme := degrees(vector{x: normal.x, y: normal.y}.length(), math.Abs(normal.z))
	if risesAtStart {
		b.MaxY = max(b.MaxY, extreme)
	} else {
		b.MinY = min(b.MinY, -extreme)
	}
	return b
}
