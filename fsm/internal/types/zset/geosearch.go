package zset

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/geo"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// geosearch is a query of GEOSEARCH, GEOSEARCHSTORE or one of the older GEORADIUS commands.
type geosearch struct {
	geo.Shape
	polygon  *geo.Polygon // set by BYPOLYGON, in which case only the Unit of Shape is used
	edgeWork int64        // work of comparing a point with all edges of the polygon

	source []byte
	zset   value.ZSet
	found  bool // the source exists

	modern   bool // GEOSEARCH or GEOSEARCHSTORE, whose shape is an option
	canStore bool // GEORADIUS or GEORADIUSBYMEMBER, which accept STORE and STOREDIST

	fromMember, fromPlace, byRadius, byBox bool // options that were given, if modern is set

	withCoord, withDist, withHash bool

	order     int   // 1 for the nearest first, -1 for the farthest first, 0 for unsorted
	count     int64 // maximum number of results; 0 for all
	any       bool  // ANY: stop after finding count points, even if they are not the nearest
	store     []byte
	storeDist bool
}

// geoPoint is a result of a search.
type geoPoint struct {
	geo.Point
	member   []byte
	score    float64
	distance float64 // in meters
}

func geosearchCommand(ctx *call.Context) {
	q := geosearch{source: ctx.Args[1], modern: true}
	if geoSource(ctx, &q) && geoOptions(ctx, &q, ctx.Args[2:]) {
		searchPoints(ctx, &q)
	}
}

func geosearchstoreCommand(ctx *call.Context) {
	q := geosearch{source: ctx.Args[2], modern: true, store: ctx.Args[1]}
	if geoSource(ctx, &q) && geoOptions(ctx, &q, ctx.Args[3:]) {
		searchPoints(ctx, &q)
	}
}

func georadiusCommand(ctx *call.Context)           { georadius(ctx, true) }
func georadiusroCommand(ctx *call.Context)         { georadius(ctx, false) }
func georadiusbymemberCommand(ctx *call.Context)   { georadiusbymember(ctx, true) }
func georadiusbymemberroCommand(ctx *call.Context) { georadiusbymember(ctx, false) }

func georadius(ctx *call.Context, canStore bool) {
	q := geosearch{source: ctx.Args[1], canStore: canStore}
	if !geoSource(ctx, &q) {
		return
	}
	var ok bool
	q.Center, ok = parsePoint(ctx, ctx.Args[2:])
	if !ok {
		return
	}
	if geoRadius(ctx, &q, ctx.Args[4:]) && geoOptions(ctx, &q, ctx.Args[6:]) {
		searchPoints(ctx, &q)
	}
}

func georadiusbymember(ctx *call.Context, canStore bool) {
	q := geosearch{source: ctx.Args[1], canStore: canStore}
	if !geoSource(ctx, &q) {
		return
	}
	// If the source does not exist, the member and the radius are not checked, as in Redis.
	if q.found && !(geoMember(ctx, &q, ctx.Args[2]) && geoRadius(ctx, &q, ctx.Args[3:])) {
		return
	}
	if geoOptions(ctx, &q, ctx.Args[5:]) {
		searchPoints(ctx, &q)
	}
}

// geoSource looks up the sorted set to search. This function and the following ones return false after they have replied
// with an error.
func geoSource(ctx *call.Context, q *geosearch) bool {
	z, ref, ok := sourceZSet(ctx, q.source)
	q.zset = z
	q.found = ref.Found()
	return ok
}

// geoMember makes the position of a member the center of the search.
func geoMember(ctx *call.Context, q *geosearch, member []byte) (ok bool) {
	q.Center, ok = memberPlace(&q.zset, member)
	if !ok {
		ctx.Out.Error(errGeoMember)
	}
	return ok
}

// geoRadius parses a radius and its unit.
func geoRadius(ctx *call.Context, q *geosearch, args [][]byte) (ok bool) {
	q.Radius, ok = number.ParseFloat(args[0])
	if !ok {
		ctx.Out.Error(errRadius)
		return false
	}
	if q.Radius < 0 {
		ctx.Out.Error(errRadiusSign)
		return false
	}
	q.Unit, ok = parseUnit(ctx, args[1])
	return ok
}

// geoBox parses the width, the height and the unit of a box.
func geoBox(ctx *call.Context, q *geosearch, args [][]byte) (ok bool) {
	q.Width, ok = number.ParseFloat(args[0])
	if !ok {
		ctx.Out.Error(errWidth)
		return false
	}
	q.Height, ok = number.ParseFloat(args[1])
	if !ok {
		ctx.Out.Error(errHeight)
		return false
	}
	if q.Width < 0 || q.Height < 0 {
		ctx.Out.Error(errBoxSign)
		return false
	}
	q.Unit, ok = parseUnit(ctx, args[2])
	return ok
}

// geoOptions parses the options and checks that they are compatible.
func geoOptions(ctx *call.Context, q *geosearch, args [][]byte) bool {
	for len(args) > 0 {
		n := q.flag(args)
		if n == 0 {
			var ok bool
			n, ok = geoOption(ctx, q, args)
			if !ok {
				return false
			}
		}
		args = args[n:]
	}
	name := "STORE option in GEORADIUS"
	if q.modern {
		name = "GEOSEARCHSTORE"
	}
	withDetails := q.withDist || q.withHash || q.withCoord
	switch {
	case q.store != nil && withDetails:
		ctx.Out.Error("ERR " + name + " is not compatible with WITHDIST, WITHHASH and WITHCOORD options")
	case q.modern && q.polygon == nil && !q.fromMember && !q.fromPlace:
		ctx.Out.Error("ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for " + string(ctx.Args[0]))
	case q.modern && q.polygon == nil && !q.byRadius && !q.byBox:
		ctx.Out.Error("ERR exactly one of BYRADIUS and BYBOX can be specified for " + string(ctx.Args[0]))
	case q.any && q.count == 0:
		ctx.Out.Error(errGeoAny)
	default:
		return true
	}
	return false
}

// flag parses the option at the start of args, if it is one that cannot be invalid. It returns the number of arguments consumed, or 0 for
// any other option.
func (q *geosearch) flag(args [][]byte) (words int) {
	switch word := args[0]; {
	case command.IsWord(word, "WITHDIST"):
		q.withDist = true
	case command.IsWord(word, "WITHHASH"):
		q.withHash = true
	case command.IsWord(word, "WITHCOORD"):
		q.withCoord = true
	case command.IsWord(word, "ANY"):
		q.any = true
	case command.IsWord(word, "ASC"):
		q.order = 1
	case command.IsWord(word, "DESC"):
		q.order = -1
	case q.canStore && len(args) > 1 && (command.IsWord(word, "STORE") || command.IsWord(word, "STOREDIST")):
		q.store = args[1]
		q.storeDist = command.IsWord(word, "STOREDIST")
		return 2
	case q.modern && q.store != nil && command.IsWord(word, "STOREDIST"):
		q.storeDist = true
	default:
		return 0
	}
	return 1
}

// geoOption parses an option that geosearch.flag does not handle, and returns the number of arguments consumed.
func geoOption(ctx *call.Context, q *geosearch, args [][]byte) (words int, ok bool) {
	switch word := args[0]; {
	case command.IsWord(word, "COUNT") && len(args) > 1:
		q.count, ok = ctx.Integer(args[1])
		if ok && q.count <= 0 {
			ctx.Out.Error(errGeoCount)
			ok = false
		}
		return 2, ok
	case !q.modern:
	case command.IsWord(word, "BYPOLYGON") && len(args) > 2 && ctx.HasRedis8() && !q.hasCenterOrShape():
		words, ok = geoPolygon(ctx, q, args[1:])
		return 1 + words, ok
	case q.polygon != nil: // a polygon cannot be combined with a center or another shape
	case command.IsWord(word, "FROMMEMBER") && len(args) > 1 && !q.fromPlace:
		q.fromMember = true
		return 2, !q.found || geoMember(ctx, q, args[1])
	case command.IsWord(word, "FROMLONLAT") && len(args) > 2 && !q.fromMember:
		q.fromPlace = true
		q.Center, ok = parsePoint(ctx, args[1:])
		return 3, ok
	case command.IsWord(word, "BYRADIUS") && len(args) > 2 && !q.byBox:
		q.byRadius = true
		return 3, geoRadius(ctx, q, args[1:])
	case command.IsWord(word, "BYBOX") && len(args) > 3 && !q.byRadius:
		q.byBox = true
		q.Box = true
		return 4, geoBox(ctx, q, args[1:])
	}
	ctx.Out.Error(call.ErrSyntax)
	return 0, false
}

// searchPoints executes the query and replies with the result, or stores it.
func searchPoints(ctx *call.Context, q *geosearch) {
	if !q.found {
		if q.store != nil {
			storeZSet(ctx, q.store, value.NewZSet(ctx.DB.Memory()), "")
		} else {
			ctx.Out.Array(0)
		}
		return
	}
	if q.count != 0 && q.order == 0 && !q.any {
		q.order = 1
	}
	found := q.points(ctx)
	ctx.SpendSorting(len(found), 0)
	wanted := len(found)
	if q.count > 0 {
		wanted = int(min(q.count, int64(wanted)))
	}
	if q.order != 0 {
		sortPoints(ctx, found, q.order, wanted)
	}
	found = found[:wanted]
	if q.store != nil {
		storePoints(ctx, q, found)
		return
	}
	ctx.Spend(int64(len(found)) * geoAnswer)
	ctx.Out.Array(len(found))
	for i := range found {
		answerPoint(ctx, q, &found[i])
	}
}

// sortPoints moves the count nearest results to the front of found, in order. If order is -1, it moves the farthest results instead.
func sortPoints(ctx *call.Context, found []geoPoint, order, count int) {
	nearer := func(a, b *geoPoint) int { return order * cmp.Compare(a.distance, b.distance) }
	if count == len(found) {
		slices.SortStableFunc(found, func(a, b geoPoint) int { return nearer(&a, &b) })
		return
	}
	// A client can choose points for which Redis' quicksort needs a quadratic number of comparisons, so count them as work.
	compared := 0
	countsWork := ctx.CountsAllWork()
	partialSort(found, func(a, b *geoPoint) int {
		compared++
		if compared%geoCompares == 0 && countsWork {
			ctx.Spend(1)
		}
		return nearer(a, b)
	}, 0, count-1)
}

// geoCompares is how many comparisons of distances make up a unit of work.
const geoCompares = 8

// The work per point, in units: geoVisit for computing its distance, and geoAnswer for formatting it in the reply.
const (
	geoVisit  = 15
	geoAnswer = 30
)

// points returns the points in the shape, in the order of the geohash cells that contain them.
func (q *geosearch) points(ctx *call.Context) (found []geoPoint) {
	enough := func() bool { return q.any && int64(len(found)) >= q.count }
	for _, scores := range q.ranges(ctx) {
		if enough() {
			break
		}
		from, to := q.zset.Find(value.ScoreInterval{Min: float64(scores.Low), Max: float64(scores.High), MaxExclusive: true})
		q.zset.Range(from, to, false, func(member value.Value, score float64) bool {
			ctx.Visit(member)
			ctx.Spend(geoVisit + q.edgeWork)
			p := geo.Decode(geo.BitsOfScore(score))
			if d, ok := q.contains(p); ok {
				const bytesPerPoint = 160 // including the copy that a growing slice makes
				ctx.UseMemory(bytesPerPoint)
				found = append(found, geoPoint{p, member.Bytes(nil), score, d})
			}
			return !enough()
		})
	}
	return found
}

// answerPoint replies with one result.
func answerPoint(ctx *call.Context, q *geosearch, p *geoPoint) {
	elements := 1
	for _, with := range []bool{q.withDist, q.withHash, q.withCoord} {
		if with {
			elements++
		}
	}
	if elements > 1 {
		ctx.Out.Array(elements)
	}
	ctx.Out.Bulk(p.member)
	if q.withDist {
		bulkDistance(ctx, p.distance/q.Unit)
	}
	if q.withHash {
		ctx.Out.Int(int64(p.score))
	}
	if q.withCoord {
		writePoint(ctx, p.Point)
	}
}

// storePoints stores the results as a sorted set, with their geohashes or their distances as scores.
func storePoints(ctx *call.Context, q *geosearch, found []geoPoint) {
	all := make([]combined, len(found))
	for i := range found {
		all[i] = combined{found[i].member, found[i].score}
		if q.storeDist {
			all[i].score = found[i].distance / q.Unit
		}
	}
	event := "georadiusstore"
	if q.modern {
		event = "geosearchstore"
	}
	storeMembers(ctx, q.store, all, event)
	if extra := len(found) - 1; extra > 0 {
		ctx.TouchedNCompat(q.store, extra) // as in Redis, each point counts as a change; storeMembers has counted one
	}
}

// hasCenterOrShape reports whether FROMMEMBER, FROMLONLAT, BYRADIUS or BYBOX has been parsed.
func (q *geosearch) hasCenterOrShape() bool {
	return q.fromMember || q.fromPlace || q.byRadius || q.byBox
}
