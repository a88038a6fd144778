package timeseries

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/reply"
)

// The commands that select series by their labels have two phases. First each group finds its series and reads their samples. Then one
// node puts the results in order, reduces them for GROUPBY, and writes the reply. Without sharding, the handler does both.

// maxSelected is the number of names that SELECTED_LABELS takes at most.
const maxSelected = 50

// A query holds the arguments of such a command.
type query struct {
	form   form
	filter filter
	rangeQuery

	withLabels bool
	selected   []string // the names in SELECTED_LABELS

	groupBy string
	reducer aggregate.Kind // None without GROUPBY
}

// A form says what a query returns for each series.
type form uint8

const (
	onlyKey form = iota
	lastSample
	sampleRange
)

// A queryParser parses the arguments of a command after its name. It returns an error text if they are invalid. legacy selects the
// behavior below feature level 13.
type queryParser func(args words, legacy bool) (_ *query, problem string)

func parseQueryIndex(args words, legacy bool) (q *query, problem string) {
	q = &query{form: onlyKey}
	q.filter, problem = parseFilter(args, legacy)
	return q, problem
}

func parseMGet(args words, legacy bool) (q *query, problem string) {
	if args.index("FILTER") < 0 {
		return nil, errArity
	}
	parts := legacyQueryArgs(args)
	if !legacy {
		parts, problem = splitQueryArgs(args, append(selectionOptions(), option{"LATEST", 0}))
	}
	q = &query{form: lastSample}
	q.Legacy = legacy
	q.latest = parts.ranges.index("LATEST") >= 0
	problem = cmp.Or(problem, q.parseSelected(&parts))
	if problem == "" {
		q.filter, problem = parseFilter(parts.filter, legacy)
	}
	return q, problem
}

func parseMRange(args words, reverse, legacy bool) (q *query, problem string) {
	parts, misplaced := legacyQueryArgs(args), ""
	if !legacy {
		parts, misplaced = splitQueryArgs(args[2:], append(rangeOptions(), selectionOptions()...))
		parts.ranges = slices.Concat(args[:2], parts.ranges)
	}
	q = &query{form: sampleRange}
	q.rangeQuery, problem = parseRange(parts.ranges, reverse, legacy)
	if problem == "" && args.index("FILTER") < 0 {
		problem = errNoFilter
	}
	problem = cmp.Or(problem, misplaced, q.parseSelected(&parts))
	end := parts.filter.index("GROUPBY")
	if end < 0 {
		end = len(parts.filter)
	}
	switch {
	case problem != "":
		return nil, problem
	case legacy && args[:args.index("FILTER")].index("GROUPBY") >= 0:
		return nil, errGroupPlace
	case end == 0:
		return nil, errEmptyFilter
	}
	q.filter, problem = parseFilter(parts.filter[:end], legacy)
	if problem == "" && end < len(parts.filter) {
		problem = q.parseGroups(parts.filter[end+1:])
	}
	return q, problem
}

func (q *query) parseGroups(args words) (problem string) {
	if len(args) != 3 || !command.IsWord(args[1], "REDUCE") {
		return errArity
	}
	q.groupBy, q.reducer = string(args[0]), aggregate.Parse(args[2])
	if !q.reducer.Reduces() {
		return errReducer
	}
	return ""
}

func (q *query) parseSelected(parts *queryArgs) (problem string) {
	q.withLabels = parts.withLabels
	names := parts.selected
	switch {
	case !parts.hasSelected:
		return ""
	case q.withLabels:
		return errBothLabels
	case len(names) > maxSelected:
		return errManySelected
	case len(names) == 0:
		return errNoneSelected
	}
	for _, name := range names {
		q.selected = append(q.selected, string(name))
	}
	return ""
}

// handle is the handler of the command.
func (parse queryParser) handle(ctx *call.Context) {
	spendParsing(ctx)
	spendLists(ctx)
	q, problem := parse(ctx.Args[1:], isLegacy(ctx))
	var results []result
	if problem == "" {
		spendTimes(ctx, &q.rangeQuery)
		results, problem = q.find(ctx)
	}
	switch {
	case problem != "":
		refuse(ctx, problem)
	case machine.ContextOf(ctx).Partial && !ctx.Scripted && !(ctx.Access.Nested && isLegacy(ctx)):
		ctx.Out.Bulk(encodeResults(results))
	default:
		q.write(ctx.Out, q.reduce(results, ctx))
	}
}

// find returns the results for the series of this group, ordered by key.
func (q *query) find(ctx *call.Context) (results []result, problem string) {
	perSeries := q.rangeQuery
	if q.reducer != aggregate.None { // the direction and COUNT apply to the reduced series
		perSeries.Reverse = false
		if q.Reverse {
			perSeries.count = math.MaxInt64
		}
	}
	selectedBytes := 0
	for _, name := range q.selected {
		selectedBytes += labelReplyBytes + len(name)
	}
	var listed call.KeyFilter
	if q.form == onlyKey {
		listed, problem = ctx.Host.KeyFilter(command.Access) // a match reveals the labels
		if problem != "" {
			return nil, problem
		}
	}
	isAmbiguous := q.filter.isAmbiguous(ctx, func(key []byte) bool {
		ref, _ := ctx.DB.Find(key)
		return !ctx.DB.Hidden(ref) && !ctx.HasExpired(ref) && listed.Passes(key)
	})
	if isAmbiguous {
		return nil, errAmbiguousFilter
	}
	r := reading{ctx: ctx}
	for _, name := range q.filter.candidates(ctx) {
		ctx.Spend(ctx.WorkToFind(len(name)))
		key := []byte(name)
		ref, _ := ctx.DB.Find(key)
		s, _ := datatype.At[*series](ctx.DB, ref)
		if ctx.DB.Hidden(ref) || ctx.HasExpired(ref) || !q.filter.accepts(ctx, s.labels) || !listed.Passes(key) {
			continue
		}
		found := result{key: name}
		if q.form != onlyKey {
			if !mayRead(ctx, key) {
				return nil, errNoPermission
			}
			ctx.Lookup(key) // the key counts as used
			found.labels = q.neededLabels(ctx, s.labels)
		}
		if q.form == lastSample {
			found.samples = lastOf(ctx, key, s, q.latest)
		} else if q.form == sampleRange {
			found.samples = r.samples(&perSeries, key, s)
		}
		if r.empty > maxEmpty {
			return nil, errManyEmpty
		}
		size := sampleBytes + len(name) + selectedBytes
		for _, l := range found.labels {
			size += (labelReplyBytes + len(l.tag)) * max(1, len(q.selected)/len(found.labels)) // a name may be selected repeatedly
		}
		r.keep(int64(size/call.DigitsPerUnit), size)
		results = call.Append(results, found)
	}
	ctx.KeepReply(r.bytes)
	return results, ""
}

// labelReplyBytes is the size of a label in a reply, without its text.
const labelReplyBytes = 16

// neededLabels returns the labels of a series that the second phase needs.
func (q *query) neededLabels(ctx *call.Context, all []label) (needed []label) {
	if q.withLabels && q.reducer == aggregate.None {
		return all
	}
	for _, l := range all {
		ctx.Spend(int64((1 + len(q.selected)) * (1 + len(l.name)/call.BytesPerUnit)))
		isNeeded := l.name == q.groupBy
		if q.reducer == aggregate.None {
			isNeeded = slices.ContainsFunc(q.selected, func(name string) bool { return equalFold(l.name, name) })
		}
		if isNeeded {
			needed = append(needed, l)
		}
	}
	return needed
}

// mayRead reports whether the command's user may read a key. An item that names no user comes from a node or from another server.
func mayRead(c *call.Context, key []byte) bool {
	ctx := machine.ContextOf(c)
	u := ctx.State.Users.Named(ctx.User)
	if u == nil {
		return ctx.User == ""
	}
	left := acl.Budget(ctx.Budget)
	allowed := u.AllowsKey(key, command.Access, &left)
	ctx.Spend(ctx.Budget - int64(left))
	return allowed
}

// merge is the command's call.IndexHooks.Merge.
func (parse queryParser) merge(args, parts [][]byte, out reply.Sink, maxWork int64) {
	q, problem := parse(args[1:], false)
	if problem != "" { // the groups have accepted the arguments, so they are below level 13
		q, _ = parse(args[1:], true)
	}
	var results []result
	var size int64
	reserve := call.ReserveFor(out)
	for _, part := range parts {
		const growth = 4 // the decoded samples, and those of their reduction
		size += growth * int64(len(part))
		if size > 1<<20 && !reserve(size, 0) {
			out.Error(machine.ErrReadMemory)
			return
		}
		var ok bool
		results, ok = decodeResults(results, part)
		if !ok {
			out.Error(errPartial)
			return
		}
	}
	slices.SortFunc(results, func(a, b result) int { return strings.Compare(a.key, b.key) })
	meter := call.Meter{Budget: call.UnboundedWork}
	if !meter.Within(maxWork, func() { results = q.reduce(results, &meter) }) {
		out.Error(errMergeWork)
		return
	}
	q.write(out, results)
}

// reduce applies GROUPBY to results that are ordered by key. It leaves out the series that lack the label.
func (q *query) reduce(results []result, work module.Meter) (groups []result) {
	if q.reducer == aggregate.None {
		return results
	}
	results = slices.DeleteFunc(results, func(r result) bool { return len(r.labels) == 0 })
	valueOf := func(r result) string { return r.labels[0].value } // see neededLabels
	slices.SortStableFunc(results, func(a, b result) int {
		work.Spend(1 + int64(len(valueOf(a))/call.BytesPerUnit))
		return strings.Compare(valueOf(a), valueOf(b))
	})
	empty := aggregate.New(q.reducer)
	if q.Legacy {
		empty = aggregate.NewLegacy(q.reducer)
	}
	for len(results) > 0 {
		value := valueOf(results[0])
		group := result{key: q.groupBy + "=" + value}
		var members [][]chunk.Sample
		for ; len(results) > 0 && valueOf(results[0]) == value; results = results[1:] {
			group.sources = append(group.sources, results[0].key)
			members = append(members, results[0].samples)
		}
		aggregate.Reduce(empty, members, work, func(s chunk.Sample) { group.samples = call.Append(group.samples, s) })
		if q.Reverse {
			slices.Reverse(group.samples)
		}
		group.samples = group.samples[:min(int64(len(group.samples)), q.count)]
		group.labels = []label{newLabel(q.groupBy, value), newLabel("__reducer__", q.reducer.Lower()),
			newLabel("__source__", strings.Join(group.sources, ","))}
		groups = append(groups, group)
	}
	return groups
}
