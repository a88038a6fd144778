package geo

import (
	"math"

	"github.com/redraftdb/redraft/fsm/elementary"
)

// earthRadius is the radius of the earth in meters.
const earthRadius = 6372797.560856

// mercator is half the width of a Mercator map of the earth, in meters.
const mercator = 20037726.37

// degree is one degree in radians.
const degree = math.Pi / 180

// radians converts degrees to radians, and degrees converts them back.
func radians(deg float64) float64 { return float64(deg * degree) }
func degrees(rad float64) float64 { return rad / degree }

// Distance returns the distance between two points in meters, on the surface of a sphere.
func Distance(a, b Point) float64 {
	v := elementary.Sin((radians(b.Longitude) - radians(a.Longitude)) / 2)
	if v == 0 {
		return latitudeDistance(a.Latitude, b.Latitude)
	}
	latA := radians(a.Latitude)
	latB := radians(b.Latitude)
	u := elementary.Sin((latB - latA) / 2)
	h := float64(u*u) + float64(elementary.Cos(latA)*elementary.Cos(latB)*v*v)
	return 2 * earthRadius * elementary.Asin(min(1, math.Sqrt(h))) // rounding may give slightly more than 1
}

// latitudeDistance returns the distance between two latitudes in meters.
func latitudeDistance(a, b float64) float64 { return earthRadius * math.Abs(radians(b)-radians(a)) }

// Shape is the area of a search: a circle or a box around a point.
type Shape struct {
	Center        Point
	Radius        float64 // of a circle, in units
	Box           bool
	Width, Height float64 // of a box, in units
	Unit          float64 // length of a unit in meters
}

// Contains reports whether a point is in the shape, and returns its distance from the center in meters.
func (s *Shape) Contains(p Point) (distance float64, ok bool) {
	if s.Box {
		// The width is measured at the latitude of the point, not of the center.
		corner := Point{s.Center.Longitude, p.Latitude}
		if latitudeDistance(p.Latitude, s.Center.Latitude) > s.Height*s.Unit/2 || Distance(p, corner) > s.Width*s.Unit/2 {
			return 0, false
		}
		return Distance(s.Center, p), true
	}
	distance = Distance(s.Center, p)
	return distance, distance <= s.Radius*s.Unit
}

// bounds returns the area that contains the shape. Its range of longitudes is computed at the edge nearer to a pole, where the same width
// spans more degrees.
func (s *Shape) bounds() area {
	width, height := s.Radius, s.Radius
	if s.Box {
		width, height = s.Width/2, s.Height/2
	}
	lat, lon := s.Center.Latitude, s.Center.Longitude
	deltaLat := degrees(s.Unit * height / earthRadius)
	polewardLat := lat + deltaLat
	if lat < 0 {
		polewardLat = lat - deltaLat
	}
	deltaLon := degrees(s.Unit * width / earthRadius / elementary.Cos(radians(polewardLat)))
	return area{west: lon - deltaLon, east: lon + deltaLon, south: lat - deltaLat, north: lat + deltaLat}
}

// step returns the cell.step of the finest grid in which nine cells cover the shape, or nearly so.
func (s *Shape) step() int {
	reach := s.Radius
	if s.Box {
		reach = math.Sqrt(float64((s.Width/2)*(s.Width/2)) + float64((s.Height/2)*(s.Height/2)))
	}
	reach *= s.Unit
	if reach == 0 {
		return maxStep
	}
	step := -1
	for ; reach < mercator; reach *= 2 {
		step++
	}
	lat := math.Abs(s.Center.Latitude)
	switch {
	case lat > 80:
		step -= 2
	case lat > 66:
		step--
	}
	return max(1, min(maxStep, step))
}

// Range is a range of scores, from Low up to, but not including, High.
type Range struct{ Low, High uint64 }

// Ranges returns the scores of the cells that may contain points of the shape, in the order in which Redis
// searches them: first the cell of the center, then its neighbours.
func (s *Shape) Ranges() []Range {
	center := cellAt(s.Center, MaxLatitude, s.step())
	var within area
	if center.step > 1 {
		within = s.bounds()
		if center.coversTooLittle(within) {
			center = cellAt(s.Center, MaxLatitude, center.step-1)
		}
	}
	return center.rangesAround(within)
}

// rangesAround returns the scores of the cell, and of each neighbour that overlaps bounds.
func (c cell) rangesAround(bounds area) []Range {
	a := c.area()
	all := c.step == 1 // with only four cells, all are searched
	reached := func(east, north int) bool {
		beyondLatitude := (north < 0 && a.south < bounds.south) || (north > 0 && a.north > bounds.north)
		beyondLongitude := (east < 0 && a.west < bounds.west) || (east > 0 && a.east > bounds.east)
		return all || (!beyondLatitude && !beyondLongitude)
	}
	var ranges []Range
	lastAdded := 0 // index in cells of the neighbour that was added last; a neighbour equal to it is skipped
	var cells [9]cell
	for i, side := range [9][2]int{{0, 0}, {0, 1}, {0, -1}, {1, 0}, {-1, 0}, {1, 1}, {-1, 1}, {1, -1}, {-1, -1}} {
		cells[i] = c.neighbour(side[0], side[1])
		if !reached(side[0], side[1]) || (lastAdded > 0 && cells[i] == cells[lastAdded]) {
			continue
		}
		low, high := cells[i].scores()
		ranges = append(ranges, Range{low, high})
		lastAdded = i
	}
	return ranges
}

// coversTooLittle reports whether the cell and its neighbours do not cover an area.
func (c cell) coversTooLittle(within area) bool {
	return c.neighbour(0, 1).area().north < within.north || c.neighbour(0, -1).area().south > within.south ||
		c.neighbour(1, 0).area().east < within.east || c.neighbour(-1, 0).area().west > within.west
}
