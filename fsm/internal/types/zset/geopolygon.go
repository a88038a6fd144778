package zset

import (
	"math"

	"github.com/redraftdb/redraft/fsm/geo"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// edgesPerUnit is how many edges of a polygon are compared with a point per unit of work.
const edgesPerUnit = 4

// geoPolygon parses the number of vertices and their coordinates, and returns how many arguments it has consumed.
func geoPolygon(ctx *call.Context, q *geosearch, args [][]byte) (words int, ok bool) {
	n, ok := number.ParseInt(args[0])
	switch {
	case !ok || n < math.MinInt32 || n > math.MaxInt32:
		ctx.Out.Error(errVertexCount)
		return 0, false
	case n < 3 || 2*n >= int64(len(args)):
		ctx.Out.Error(errFewVertices)
		return 0, false
	}
	ctx.Spend(n * geoVisit)
	vertices := make([]geo.Point, n)
	for i := range vertices {
		vertices[i], ok = parsePoint(ctx, args[1+2*i:])
		if !ok {
			return 0, false
		}
	}
	q.polygon = geo.NewPolygon(vertices)
	q.edgeWork = n / edgesPerUnit
	q.Unit = 1
	return 1 + 2*len(vertices), true
}

// ranges returns the ranges of scores (geohashes) to search. Valkey replicates GEOSEARCHSTORE unchanged, so a command from another server
// must miss the same points of a polygon as it did there.
func (q *geosearch) ranges(ctx *call.Context) []geo.Range {
	switch {
	case q.polygon == nil:
		return q.Ranges()
	case ctx.State.Foreign && ctx.State.Level >= call.LevelProduction:
		return q.polygon.ValkeyRanges()
	}
	return q.polygon.Ranges()
}

// contains reports whether a point is inside the search area, and returns its distance from the center in meters.
func (q *geosearch) contains(p geo.Point) (distance float64, ok bool) {
	if q.polygon != nil {
		return q.polygon.Contains(p)
	}
	return q.Contains(p)
}
