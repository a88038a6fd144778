package keys

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

func sortCommands() []*command.Spec {
	const (
		usage      = "key [BY pattern] [LIMIT offset count] [GET pattern [GET pattern ...]] [ASC | DESC] sorting=[ALPHA]"
		cost       = "O(N log N) for N elements, O(N) for N returned of a list or sorted set that is not sorted"
		categories = command.CatDangerous | command.CatList | command.CatSet | command.CatSortedSet | command.CatOnly
	)
	return []*command.Spec{
		{Name: "sort", Usage: usage + " [STORE destination]", Group: "generic", Since: "1.0.0", Complexity: cost,
			Summary:    "Sort the elements of a list, set or sorted set, and return or store them or the values of keys that belong to them",
			Categories: categories,
			Flags:      command.Write | command.DenyOOM | command.Amplifies, Keys: command.SortKeys(), Handler: call.Handler(sortCommand),
			Differs: "A sorted set keeps its encoding. Sorting is stable. ALPHA compares bytes, regardless of the locale."},
		{Name: "sort_ro", Usage: usage, Group: "generic", Since: "7.0.0", Complexity: cost,
			Summary:    "Sort the elements of a list, set or sorted set, and return them or the values of keys that belong to them",
			Categories: categories,
			Flags:      command.ReadOnly, Keys: command.SortROKeys(), Handler: call.Handler(sortroCommand),
			Differs: "Same as SORT."},
	}
}

func sortCommand(ctx *call.Context)   { runSort(ctx, true) }
func sortroCommand(ctx *call.Context) { runSort(ctx, false) }

// sortOptions holds the options of SORT.
type sortOptions struct {
	desc, alpha   bool
	offset, count int64 // from LIMIT; a negative count selects all
	by            *sortPattern
	constant      bool // the pattern of BY has no star, so nothing is sorted
	get           []sortPattern
	store         []byte // nil for none

	joined map[uint32][]byte // long strings, by the address of their record; see textAt
}

// parseSort parses the options, or replies with an error.
func parseSort(ctx *call.Context, args [][]byte, allowStore bool) (o sortOptions, ok bool) {
	o.count = -1
	for len(args) > 0 {
		used := 2
		switch word, remaining := args[0], len(args)-1; {
		case command.IsWord(word, "ASC"):
			o.desc = false
			used = 1
		case command.IsWord(word, "DESC"):
			o.desc = true
			used = 1
		case command.IsWord(word, "ALPHA"):
			o.alpha = true
			used = 1
		case command.IsWord(word, "LIMIT") && remaining >= 2:
			o.offset, ok = ctx.Integer(args[1])
			if !ok {
				return o, false
			}
			o.count, ok = ctx.Integer(args[2])
			if !ok {
				return o, false
			}
			used = 3
		case command.IsWord(word, "STORE") && remaining >= 1 && allowStore:
			o.store = args[1]
		case command.IsWord(word, "BY") && remaining >= 1:
			p := parseSortPattern(args[1])
			o.by = &p
			o.constant = o.constant || !p.star
		case command.IsWord(word, "GET") && remaining >= 1:
			o.get = append(o.get, parseSortPattern(args[1]))
		default:
			ctx.Out.Error(call.ErrSyntax)
			return o, false
		}
		args = args[used:]
	}
	return o, true
}

// window returns the range [from, to) that LIMIT selects out of n elements.
func (o *sortOptions) window(n int) (from, to int) {
	from = int(min(max(o.offset, 0), int64(n)))
	if o.count < 0 {
		return from, n
	}
	return from, from + int(min(o.count, int64(n-from)))
}

// runSort executes SORT and SORT_RO.
func runSort(ctx *call.Context, allowStore bool) {
	o, ok := parseSort(ctx, ctx.Args[2:], allowStore)
	if !ok {
		return
	}
	elements, ok := sortable(ctx, ctx.Args[1])
	if !ok {
		return
	}
	needsOrder := o.store != nil || ctx.Scripted
	if o.constant && !elements.ordered && needsOrder {
		// A set has no order of its own. Sort it alphabetically, so that the result depends only on its members.
		o.constant = false
		o.alpha = true
		o.by = nil
	}
	from, to := o.window(elements.n)
	if n := (to - from) * len(o.get); len(o.get) > 1 && n > maxSortElements && ctx.HasLevelSizes() {
		ctx.OverLimit(errSortElements(n))
		return
	}
	var items []sortItem
	if o.constant && elements.ordered {
		items = collect(ctx, elements, from, to-from, o.desc)
	} else {
		items = collect(ctx, elements, 0, elements.n, false)
		if !o.constant && !sortItems(ctx, items, &o) {
			ctx.Out.Error(errSortScore)
			return
		}
		items = items[from:to]
	}
	buildSortResult(ctx, items, &o)
	if o.store != nil {
		storeSorted(ctx, o.store)
		return
	}
	ctx.AnswerElements()
}

// sortable looks up a value whose elements can be sorted. For a key that does not exist it returns an empty source. If the
// key has another type, it replies with an error.
func sortable(ctx *call.Context, key []byte) (elements sortSource, ok bool) {
	ref, found := ctx.Lookup(key)
	if !found {
		return sortSource{ordered: true, each: func(int, bool, func(value.Value) bool) {}}, true
	}
	switch ref.Type() {
	case keyspace.TypeList:
		return listSource(ctx.DB.ListAt(ref, value.ListLimits{})), true
	case keyspace.TypeSet:
		return setSource(ctx.DB.SetAt(ref, 0)), true
	case keyspace.TypeZSet:
		return zsetSource(ctx.DB.ZSetAt(ref)), true
	default:
		ctx.Out.Error(call.ErrWrongType)
		return sortSource{}, false
	}
}

// collect returns n elements, starting at index from.
func collect(ctx *call.Context, elements sortSource, from, n int, reverse bool) []sortItem {
	ctx.Spend(int64(n) * call.WorkVisit) // before allocating room for them
	const bytesPerItem = 96              // a sortItem, the digits of an integer, and its place in orderElements
	ctx.UseMemory(int64(n) * bytesPerItem)
	items := make([]sortItem, 0, n)
	if n == 0 {
		return items
	}
	elements.each(from, reverse, func(v value.Value) bool {
		ctx.Visit(v)
		items = append(items, sortItem{element: v.Bytes(nil)})
		return len(items) < n
	})
	return items
}

// sortItems sorts items in place. It returns false if a numeric sort finds something that is not a number.
func sortItems(ctx *call.Context, items []sortItem, o *sortOptions) bool {
	allNumbers := true
	size := 0 // bytes that are compared
	for i := range items {
		it := &items[i]
		text, found := it.element, true
		if o.by != nil {
			text, found = o.resolvePattern(ctx, o.by, it.element)
		}
		it.by, it.found = text, found
		size += len(it.by) + len(it.element)
		if o.alpha || !found {
			continue
		}
		if ctx.CountsAllWork() {
			ctx.Spend(int64(len(text) / call.DigitsPerUnit)) // BY may resolve to the same long string for many elements
		}
		var ok bool
		it.score, ok = sortScore(ctx, text)
		allNumbers = allNumbers && ok
	}
	if !allNumbers {
		return false
	}
	ctx.SpendSorting(len(items), size)
	from, to := o.window(len(items))
	if o.store != nil && ctx.HasLevelSizes() { // if storing would exceed the work limit, fail before sorting rather than after
		ctx.Afford(int64(to-from) * (call.WorkVisit + call.WorkFind))
	}
	orderElements(items, o)
	return true
}

// orderElements puts the elements of items in order. The sort is stable. It sorts pairs of a score and an index, because the items
// are large. The other fields of the items are invalid afterwards.
func orderElements(items []sortItem, o *sortOptions) {
	type place struct {
		score float64
		index int
	}
	order := make([]place, len(items))
	sign := 1
	compare := compareElements
	if o.desc {
		sign = -1
	}
	if o.alpha && o.by != nil {
		compare = compareBy
	}
	for i := range items {
		order[i] = place{items[i].score, i}
	}
	slices.SortFunc(order, func(a, b place) int {
		if c := cmp.Compare(a.score, b.score); c != 0 {
			return sign * c
		}
		return cmp.Or(sign*compare(&items[a.index], &items[b.index]), a.index-b.index)
	})
	// Permute the elements, using sortItem.by as temporary space.
	for i, p := range order {
		items[i].by = items[p.index].element
	}
	for i := range items {
		items[i].element = items[i].by
	}
}

// maxSortElements limits the result of a SORT with several GET patterns. Otherwise the result could be arbitrarily many times as
// large as the data.
const maxSortElements = 1 << 25

// buildSortResult fills ctx.Elements with the elements, or with the values that the GET patterns yield for each element.
func buildSortResult(ctx *call.Context, items []sortItem, o *sortOptions) {
	n := len(items) * max(1, len(o.get))
	ctx.Spend(int64(n) * call.WorkVisit) // before allocating room for them
	const bytesPerElement = 48
	ctx.UseMemory(int64(n) * bytesPerElement)
	ctx.Elements = slices.Grow(ctx.Elements[:0], n)
	for i := range items {
		if len(o.get) == 0 {
			ctx.Elements = append(ctx.Elements, call.Element{Value: value.Text(items[i].element), Found: true})
		}
		for g := range o.get {
			text, found := o.resolvePattern(ctx, &o.get[g], items[i].element)
			ctx.Elements = append(ctx.Elements, call.Element{Value: value.Text(text), Found: found})
		}
	}
}

// storeSorted stores ctx.Elements as a list at key. An element for which a GET pattern found nothing becomes an empty string.
func storeSorted(ctx *call.Context, key []byte) {
	n := len(ctx.Elements)
	size := 0
	for i := range ctx.Elements {
		size += ctx.Elements[i].Len()
	}
	ctx.Spend(int64(n)*call.WorkFind + int64(size/call.BytesPerUnit))
	if ctx.CountsAllWork() {
		ctx.SpendGrowth(0, size) // a string is stored once for each element whose GET pattern resolves to it
	}
	ctx.Out.Int(int64(n))
	if n == 0 {
		if ref, found := ctx.LookupWrite(key); found {
			ctx.DB.Delete(ref)
			ctx.Touched(key)
			ctx.Event(call.EventGeneric, "del", key)
		}
		return
	}
	l := value.NewList(ctx.DB.Memory(), ctx.Parameters.Limits.List)
	for i := range ctx.Elements {
		l.Push(ctx.Elements[i].Bytes(ctx.Digits[:]), false)
	}
	l.Compact()
	old := ctx.OldValueOf(key)
	ctx.DB.PutList(key, l, 0)
	ctx.TouchedN(key, n)
	ctx.Overwritten(key, old)
	ctx.Event(call.EventList, "sortstore", key)
}

// sortSource is a list, a set or a sorted set as SORT sees it.
type sortSource struct {
	n int
	// ordered is false for a set, whose elements have no order.
	ordered bool
	// each visits the elements starting at an index, until visit returns false. With reverse it counts and visits from the end.
	each func(from int, reverse bool, visit func(v value.Value) bool)
}

func listSource(l value.List) sortSource {
	return sortSource{l.Len(), true, func(from int, reverse bool, visit func(v value.Value) bool) {
		if reverse {
			from = l.Len() - 1 - from
		}
		l.Each(from, reverse, visit)
	}}
}

func zsetSource(z value.ZSet) sortSource {
	return sortSource{z.Len(), true, func(from int, reverse bool, visit func(v value.Value) bool) {
		to := z.Len()
		if reverse {
			from, to = 0, to-from
		}
		z.Range(from, to, reverse, func(member value.Value, _ float64) bool { return visit(member) })
	}}
}

func setSource(set value.Set) sortSource {
	return sortSource{set.Len(), false, func(from int, _ bool, visit func(v value.Value) bool) {
		set.Each(func(v value.Value) bool {
			if from > 0 {
				from--
				return true
			}
			return visit(v)
		})
	}}
}

// sortPattern is the pattern of BY or GET. The element replaces the first star, which gives a key. The text after "->"
// names a field of a hash at that key.
type sortPattern struct {
	self          bool // "#": the element itself
	star          bool
	before, after []byte
	field         []byte // nil for none
}

func parseSortPattern(b []byte) (p sortPattern) {
	p.self = string(b) == "#"
	p.before, p.after, p.star = bytes.Cut(b, []byte("*"))
	if !p.star {
		return p
	}
	if key, field, ok := bytes.Cut(p.after, []byte("->")); ok && len(field) > 0 {
		p.after = key
		p.field = field
	}
	return p
}

// resolvePattern returns the string that a pattern yields for an element. It is valid until a key changes.
func (o *sortOptions) resolvePattern(ctx *call.Context, p *sortPattern, element []byte) (text []byte, found bool) {
	switch {
	case p.self:
		return element, true
	case !p.star:
		return nil, false
	}
	ctx.Spend(call.WorkFind)
	if ctx.CountsAllWork() {
		ctx.SpendBytes(len(p.before) + len(element) + len(p.after) + len(p.field))
	}
	ctx.Scratch = bigcopy.Append(bigcopy.Append(bigcopy.Append(ctx.Scratch[:0], p.before), element), p.after)
	ref, found := ctx.Peek(ctx.DB, ctx.Scratch) // Peek does not delete expired keys, so the result stays valid
	ctx.CountLookup(ctx.Scratch, found)
	switch {
	case !found:
		return nil, false
	case p.field == nil && ref.Type() == keyspace.TypeString:
		return o.textAt(ctx, ref), true
	case p.field != nil && ref.Type() == keyspace.TypeHash:
		h := ctx.DB.HashAt(ref)
		if ctx.CountsAllWork() {
			ctx.SpendBytes(len(h.Small()))
		}
		h.HideExpired(ctx.FieldExpiryTime())
		v, ok := h.Get(p.field)
		if !ok {
			return nil, false
		}
		return v.Bytes(nil), true
	}
	return nil, false
}

// textAt returns the string at ref. Many elements may resolve to the same long string, so its segments are joined only once.
func (o *sortOptions) textAt(ctx *call.Context, ref keyspace.Ref) []byte {
	s := ctx.DB.TextAt(ref, nil)
	if s.Len() < value.LongString {
		return s.Flat
	}
	if o.joined == nil {
		o.joined = map[uint32][]byte{}
	}
	if o.joined[ref.Address()] == nil {
		if ctx.HasLevelSizes() {
			ctx.SpendGrowth(0, s.Len())
		}
		if s.Paged != nil {
			ctx.UseMemory(int64(s.Len()))
		}
		o.joined[ref.Address()] = s.Bytes()
	}
	return o.joined[ref.Address()]
}
