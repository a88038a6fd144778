package geo

import (
	"math"

	"github.com/redraftdb/redraft/fsm/elementary"
)

// A Polygon is the area of a search. Its edges are straight on a map of longitudes and latitudes, and do not cross longitude 180.
// They may cross each other.
type Polygon struct {
	vertices []Point
	center   Point
	bounds   area
}

// NewPolygon returns the polygon with the given vertices. There must be at least three, and all must be valid. It keeps the slice.
func NewPolygon(vertices []Point) *Polygon {
	b := area{west: math.Inf(1), east: math.Inf(-1), south: math.Inf(1), north: math.Inf(-1)}
	for _, v := range vertices {
		b = area{min(b.west, v.Longitude), max(b.east, v.Longitude), min(b.south, v.Latitude), max(b.north, v.Latitude)}
	}
	return &Polygon{vertices: vertices, center: meanDirection(vertices), bounds: b}
}

// meanDirection returns the point above the center of mass of some points. Its latitude may be beyond ±MaxLatitude.
func meanDirection(points []Point) Point {
	var x, y, z float64
	for _, p := range points {
		lon := radians(p.Longitude)
		lat := radians(p.Latitude)
		fromAxis := elementary.Cos(lat)
		x += float64(fromAxis * elementary.Cos(lon))
		y += float64(fromAxis * elementary.Sin(lon))
		z += elementary.Sin(lat)
	}
	return Point{degrees(elementary.Atan2(y, x)), degrees(elementary.Atan2(z, math.Sqrt(float64(x*x)+float64(y*y))))}
}

// Contains reports whether a point is in the polygon, and returns its distance in meters from the center of the vertices.
// A point is inside if an odd number of edges pass east of it. The time grows with the number of vertices.
func (g *Polygon) Contains(p Point) (distance float64, ok bool) {
	edges := 0
	previous := g.vertices[len(g.vertices)-1]
	for _, v := range g.vertices {
		if passesEast(v, previous, p) {
			edges++
		}
		previous = v
	}
	if edges%2 == 0 {
		return 0, false
	}
	return Distance(g.center, p), true
}

// passesEast reports whether the edge from a to b crosses p's latitude to the east of p. The northern end is not part of the edge.
func passesEast(a, b, p Point) bool {
	if p.Latitude < min(a.Latitude, b.Latitude) || p.Latitude >= max(a.Latitude, b.Latitude) {
		return false
	}
	return a.Longitude+(b.Longitude-a.Longitude)*(p.Latitude-a.Latitude)/(b.Latitude-a.Latitude) > p.Longitude
}

// Ranges returns the scores of the cells that may contain points of the polygon, in the order in which Valkey searches them.
// Where Valkey's nine cells do not cover the polygon, Ranges uses larger cells.
func (g *Polygon) Ranges() []Range {
	c := g.valkeyCell()
	for c.step > 1 && !c.area().tripled().covers(g.bounds) {
		c = g.middleCell(c.step - 1)
	}
	return c.rangesAround(g.bounds)
}

// ValkeyRanges returns the scores of the cells that Valkey 9.1 searches. They may miss points of a polygon that spans most longitudes.
func (g *Polygon) ValkeyRanges() []Range { return g.valkeyCell().rangesAround(g.bounds) }

// valkeyCell returns the middle one of the nine cells that Valkey searches.
func (g *Polygon) valkeyCell() cell {
	b := g.bounds
	circle := Shape{Center: g.center, Unit: 1}
	for _, corner := range [...]Point{{b.west, b.south}, {b.west, b.north}, {b.east, b.south}, {b.east, b.north}} {
		circle.Radius = max(circle.Radius, Distance(g.center, corner))
	}
	c := g.middleCell(circle.step())
	if c.step > 1 && c.coversTooLittle(b) {
		return g.middleCell(c.step - 1)
	}
	return c
}

// middleCell returns the cell that contains the center, in the grid with the given step.
func (g *Polygon) middleCell(step int) cell {
	const margin = 1e-9 // stay below the upper limits, because a point exactly at such a limit is outside the grid
	middle := Point{clamp(g.center.Longitude, MaxLongitude-margin), clamp(g.center.Latitude, MaxLatitude-margin)}
	return cellAt(middle, MaxLatitude, step)
}

// tripled returns the area together with the eight equal areas around it. It may reach beyond the limits of coordinates.
func (a area) tripled() area {
	width, height := a.east-a.west, a.north-a.south
	return area{a.west - width, a.east + width, a.south - height, a.north + height}
}

func (a area) covers(b area) bool {
	return a.west <= b.west && a.east >= b.east && a.south <= b.south && a.north >= b.north
}
