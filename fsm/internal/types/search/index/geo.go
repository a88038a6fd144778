package index

import (
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/geo"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/posting"
	"github.com/redraftdb/redraft/fsm/internal/types/search/quota"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// parsePoint parses a longitude and a latitude that are separated by a comma or a space. It calls quota.Fail if they are invalid.
func parsePoint(s string, m module.Meter) geo.Point {
	longitudeText, latitudeText, ok := strings.Cut(s, ",")
	if !ok {
		longitudeText, latitudeText, _ = strings.Cut(s, " ")
	}
	longitude, ok1 := parseNumber(strings.Trim(longitudeText, text.Spaces), m)
	latitude, ok2 := parseNumber(strings.Trim(latitudeText, text.Spaces), m)
	if !ok1 || !ok2 {
		quota.Fail(errPoint)
	}
	p := geo.Point{Longitude: longitude, Latitude: latitude}
	if !p.Valid() {
		quota.Fail(errCoordinates.With(longitude, latitude))
	}
	return p
}

// pointBits returns the geohash of a point. A point on the eastern or northern edge would fall outside the grid, so it is moved just
// inside.
func pointBits(p geo.Point) uint64 {
	const margin = 1e-9 // degrees; less than the precision of a point
	return geo.Encode(geo.Point{Longitude: min(p.Longitude, geo.MaxLongitude-margin), Latitude: min(p.Latitude, geo.MaxLatitude-margin)})
}

// circleIntervals covers a circle with at most nine squares of the geohash grid. The geohashes of the points in a square share their
// upper bits, so each square is one interval of terms. geo.Shape.Ranges would not do: like GEOSEARCH in Redis, it misses points near the
// poles.
func circleIntervals(circle *geo.Shape) intervals {
	cover := intervals{work: 15, contains: func(term string) bool {
		_, ok := circle.Contains(geo.Decode(posting.Uint(term)))
		return ok
	}}
	east, north := extent(circle)
	lowBits := uint64(1)<<52 - 1 // the bits in which the points of a square differ
	// Halve the square for as long as the halves are still larger than the circle's extent.
	for width, height := geo.MaxLongitude, geo.MaxLatitude; lowBits > 0 && width > east && height > north; lowBits >>= 2 {
		width, height = width/2, height/2
	}
	for _, x := range [...]float64{-east, 0, east} {
		for _, y := range [...]float64{-north, 0, north} {
			n := pointBits(geo.Point{
				Longitude: math.Remainder(circle.Center.Longitude+x, 360),
				Latitude:  max(circle.Center.Latitude+y, -geo.MaxLatitude),
			})
			ends := [2]string{posting.UintTerm(n &^ lowBits), posting.UintTerm(n | lowBits)}
			if !slices.Contains(cover.ends, ends) {
				cover.ends = append(cover.ends, ends)
			}
		}
	}
	return cover
}

// extent returns upper bounds on how many degrees a circle reaches from its center.
func extent(circle *geo.Shape) (east, north float64) {
	const degree, metersPerDegree = math.Pi / 180, 111_000 // metersPerDegree is rounded down, to overestimate the extent
	north = circle.Radius * circle.Unit / metersPerDegree
	if math.Abs(circle.Center.Latitude)+north > 89 { // the circle may contain a pole
		return geo.MaxLongitude, north
	}
	return elementary.Asin(elementary.Sin(float64(north*degree))/elementary.Cos(float64(circle.Center.Latitude*degree))) / degree, north
}
