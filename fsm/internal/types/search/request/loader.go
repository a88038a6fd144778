package request

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/query"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// The properties that are not part of a document's content.
const (
	keyProperty   = "__key"
	scoreProperty = "__score"
)

// arraysDialect is the first dialect in which a JSON path returns an array of everything that it selects.
const arraysDialect = 3

// A style holds the loader settings that differ between commands.
type style struct {
	asStored   bool // loaded numbers keep their text, because nothing calculates with them
	decoration decoration
	supplied   []string // properties that the command fills in itself
}

// A loader fills the input columns of a plan. It does so in two steps, so that content is copied only for the rows that can be in the
// reply. The begin method fills the columns that stages need, and those that come from the index.Hit. The complete method fills the rest.
type loader struct {
	style
	index      *index.Index
	def        *schema.Definition
	query      *query.Query
	plan       *pipeline.Plan
	budget     *pipeline.Budget
	arrays     bool // a JSON path gives an array of everything that it selects, as in dialect 3 and later
	expanded   bool // FORMAT EXPAND
	production bool // see Settings.production
	caseless   bool // expressions ignore the case of a string that the index keeps in lower case
	explainer  *index.Explainer

	finder *query.Finder // nil until matchingWords needs it

	early, late []filler
	hit         index.Hit // the hit of the current row, during begin
	stored      storedKey // the key of the current row
}

// A getter returns a value of the loader's current row.
type getter func() expr.Value

type filler struct {
	column int
	get    getter
}

// newLoader decides how each column is filled. It returns an error if the plan names a property that is not available.
func (r *retrieval) newLoader(ctx *call.Context, t Target, q *query.Query, s style) (*loader, error) {
	def := t.Index.Definition()
	if r.expanded && !def.OnJSON {
		if !ctx.Out.RESP3() { // Redis reports this first
			return nil, errExpandProtocol
		}
		return nil, errExpandHash
	}
	l := &loader{style: s, index: t.Index, def: def, query: q, plan: r.plan, budget: r.budget,
		arrays: def.OnJSON && (r.syntax.Dialect >= arraysDialect || r.expanded), expanded: r.expanded,
		production: t.Settings.production(), caseless: t.Settings.Level >= call.LevelDefaults, explainer: r.matching.Explainer,
		stored: storedKey{ctx: ctx, budget: r.budget, deadlines: ctx.DB.ExpiringHashes() > 0}}
	for i, c := range r.plan.Input() {
		if c.Origin == pipeline.Computed || slices.Contains(s.supplied, c.Path) {
			continue
		}
		if get := l.fromHit(c); get != nil {
			l.early = append(l.early, filler{i, get})
			continue
		}
		get, err := l.fromDocument(c)
		switch {
		case err != nil:
			return nil, err
		case c.Used:
			l.early = append(l.early, filler{i, get})
		case !r.plan.Grouped(): // with GROUPBY, the columns that no stage uses are dropped, and need no filler
			l.late = append(l.late, filler{i, get})
		}
	}
	return l, nil
}

// begin starts the row for a hit, using values as its storage, and reserves the row's memory.
func (l *loader) begin(hit index.Hit, values []expr.Value) (pipeline.Row, error) {
	clear(values)
	row := pipeline.Row{Key: hit.Key, Values: values}
	if _, distance, ok := l.query.KNN(); ok {
		row.Rank = hit.Distances[distance]
	}
	if err := l.budget.Reserve(row.Size()); err != nil {
		return row, err
	}
	l.hit = hit
	return row, l.fill(row, l.early)
}

// complete fills the columns that begin has left out.
func (l *loader) complete(rows []pipeline.Row) error {
	for _, row := range rows {
		if err := l.fill(row, l.late); err != nil {
			return err
		}
	}
	return nil
}

func (l *loader) fill(row pipeline.Row, fillers []filler) error {
	l.stored.moveTo(row.Key)
	for _, f := range fillers {
		if err := l.stored.store(&row.Values[f.column], f.get()); err != nil {
			return err
		}
	}
	return nil
}

// fromHit returns the getter of a column whose values come from the hits, or nil.
func (l *loader) fromHit(c pipeline.Column) getter {
	distance := slices.Index(l.query.Distances(), c.Path)
	switch {
	case c.Origin == pipeline.Score, c.Path == scoreProperty && !l.asStored && l.plan.Reads(pipeline.Score):
		return func() expr.Value { return expr.Number(l.hit.Score) }
	case c.Origin == pipeline.Payload:
		return l.payload
	case c.Origin == pipeline.Distances:
		return l.distances
	case c.Origin != pipeline.Content && distance >= 0:
		return func() expr.Value { return l.distance(distance) }
	}
	return nil
}

func (l *loader) payload() expr.Value {
	if payload, ok := l.hit.Payload(); ok {
		return expr.String(payload)
	}
	return expr.Value{}
}

func (l *loader) distance(i int) expr.Value {
	if d := l.hit.Distances[i]; !math.IsNaN(d) {
		return expr.Number(d)
	}
	return expr.Value{}
}

// distances lists the distances that have no column of their own.
func (l *loader) distances() expr.Value {
	var pairs []expr.Value
	for i, name := range l.query.Distances() {
		if d := l.distance(i); !d.IsMissing() && !l.plan.HasInput(name) {
			pairs = append(pairs, expr.String(name), d)
		}
	}
	if pairs == nil {
		return expr.Value{}
	}
	return expr.List(pairs)
}

// matchingWords returns the words in the content of a field that the query looks for.
func (l *loader) matchingWords(f *schema.Field, content string) []text.Word {
	if !l.stored.ctx.MayTakeShortcuts() {
		return l.query.MatchingWords(f, content, l.budget)
	}
	if l.finder == nil {
		l.finder = l.query.NewFinder(l.budget)
	}
	return l.finder.MatchingWords(f, content)
}

// workFindField returns the work of comparing a name with the names of all fields.
func workFindField(def *schema.Definition, name string) int64 {
	return int64(len(def.Fields) * (8 + len(name)) / call.BytesPerUnit)
}

// fromDocument returns the getter of a column that fromHit does not handle. As in Redis, without LOAD, SORTBY and GROUPBY may name any
// field of the index, but an expression may name only a SORTABLE field. After LOAD *, all three may name any field of a hash.
func (l *loader) fromDocument(c pipeline.Column) (getter, error) {
	l.budget.Spend(workFindField(l.def, c.Path))
	f, indexed := l.def.Field(c.Path)
	switch {
	case c.Origin == pipeline.Content:
		return l.content(), nil
	case c.Origin == pipeline.Explanation:
		return l.explanation, nil
	case c.Origin == pipeline.ID:
		return l.id, nil
	case c.Path == keyProperty:
		return func() expr.Value { return expr.String(l.stored.key) }, nil
	case c.Path == expr.MatchedTerms:
		fields := l.def.TextFields()
		return func() expr.Value { return expr.List(l.stored.matchedTerms(fields, l.matchingWords)) }, nil
	case c.Origin == pipeline.Loaded, c.Name != "" && !l.def.OnJSON && l.plan.Reads(pipeline.Content):
		return l.unshadowed(c, f, l.loaded(c, f)), nil
	case indexed && (c.Origin == pipeline.Implied || f.Sortable):
		return l.implied(c, f), nil
	case c.Origin == pipeline.Implied:
		return nil, errNotInSchema.With(c.Path)
	}
	return nil, pipeline.ErrNotLoaded.With(c.Path)
}

func (l *loader) explanation() expr.Value {
	tree, err := l.explainer.Explain(l.stored.key)
	l.stored.err = cmp.Or(l.stored.err, err)
	return expr.String(tree)
}

func (l *loader) id() expr.Value {
	l.budget.Spend(call.WorkKey)
	return expr.Number(float64(l.index.ID(l.stored.key)))
}

// implied returns the getter of a field of the index that a stage names without LOAD. As in Redis, a field that is not SORTABLE is shown as
// if it had been loaded.
func (l *loader) implied(c pipeline.Column, f *schema.Field) getter {
	get := func() expr.Value { return l.sortValue(f) }
	if l.production && l.arrays && c.Name != "" && !f.Sortable {
		return l.withAll(get, f.Source)
	}
	return get
}

// unshadowed handles a column that SORTBY adds to all fields of a hash, and that is named by an alias. If the hash has a field with the
// same name as the alias, the reply must show that field. The rows are still sorted by what get returns.
func (l *loader) unshadowed(c pipeline.Column, f *schema.Field, get getter) getter {
	isAlias := f != nil && f.Identifier != c.Name && !l.def.OnJSON
	addedByStage := l.plan.Reads(pipeline.Content) && (l.asStored || c.Origin != pipeline.Loaded)
	if !l.production || !isAlias || !addedByStage || l.plan.Grouped() {
		return get
	}
	return func() expr.Value {
		v := get()
		if own, ok := l.stored.field(c.Name); ok {
			return v.ShownAs(l.stored.text(own).Text())
		}
		return v
	}
}

// loaded returns a getter that reads the key. f is nil if the column is not a field of the index.
func (l *loader) loaded(c pipeline.Column, f *schema.Field) getter {
	source := schema.Source{Identifier: c.Path}
	if f != nil {
		source = f.Source
	} else if l.def.OnJSON && strings.HasPrefix(c.Path, "$") {
		source.Path, _ = jsonpath.Parse([]byte(c.Path), l.budget) // as in Redis, an invalid path selects nothing
		if source.Path != nil && l.stored.ctx.MayTakeShortcuts() {
			source.Path = source.Path.WithShortcuts()
		}
	}
	first := func() expr.Value { return l.decorate(f, l.stored.first(source, l.asStored)) }
	if f != nil && !l.asStored {
		first = func() expr.Value { return l.typed(f) }
	}
	switch {
	case !l.arrays || l.decoration.given():
		return first
	case !c.Used && !l.expanded:
		return func() expr.Value { return l.stored.all(source) }
	case !c.Used:
		return l.withAll(expr.Null, source)
	case l.production:
		return l.withAll(first, source)
	}
	return first
}

// withAll returns a getter of values that the stages see as get returns them, and that the reply shows as the array of all JSON nodes that
// the source selects.
func (l *loader) withAll(get getter, source schema.Source) getter {
	return func() expr.Value {
		all := l.stored.all(source)
		if all.IsMissing() {
			return all
		}
		return get().ShownAs(all.Text())
	}
}

// typed reads a field from the key, as a number if it is NUMERIC.
func (l *loader) typed(f *schema.Field) expr.Value {
	v := l.stored.first(f.Source, false)
	if f.Kind == schema.Numeric {
		l.budget.Spend(v.WorkFloat())
		if x, ok := v.Float(); ok {
			return expr.Number(x)
		}
	}
	return v
}

// sortValue reads a field from the index, or from the key if the index does not keep it.
func (l *loader) sortValue(f *schema.Field) expr.Value {
	v, kept := l.index.SortValue(l.hit, f)
	if !kept {
		v = l.typed(f)
	}
	if v.Kind() == expr.KindNull || (kept && l.stored.hasExpired(f.Source)) {
		return expr.Value{}
	}
	if l.caseless && kept && v.Kind() == expr.KindString && !f.Unnormalized {
		return expr.Caseless(v.Text())
	}
	return v
}

// content returns the getter of all fields. A JSON document has a single field, "$".
func (l *loader) content() getter {
	const root = "$"
	switch {
	case !l.def.OnJSON:
		return l.hashContent
	case l.plan.HasInput(root):
		return func() expr.Value { return expr.Value{} }
	}
	get := l.loaded(pipeline.Column{Path: root}, nil)
	return func() expr.Value { return expr.List([]expr.Value{expr.String(root), get()}) }
}

func (l *loader) hashContent() expr.Value {
	var pairs []expr.Value
	l.stored.eachField(func(name, v expr.Value) {
		if l.omits(name.Text()) {
			return
		}
		if l.decoration.given() {
			v = l.decorate(l.textField(name.Text()), v)
		}
		pairs = append(pairs, name, v)
	})
	return expr.List(pairs)
}

// omits reports whether a field of a hash is left out of the Content column. That is the case if a column or a distance has the same name
// and, as in Redis, for the language, score and payload fields.
func (l *loader) omits(name string) bool {
	if l.plan.HasInput(name) || slices.Contains(l.query.Distances(), name) {
		return true
	}
	switch name {
	case l.def.LanguageField.Identifier, l.def.ScoreField.Identifier, l.def.PayloadField.Identifier:
		return name != ""
	}
	return false
}

// textField returns the first TEXT field that indexes a field of a hash, or nil.
func (l *loader) textField(identifier string) *schema.Field {
	l.budget.Spend(workFindField(l.def, identifier))
	for i := range l.def.Fields {
		if f := &l.def.Fields[i]; f.Kind == schema.Text && f.Identifier == identifier {
			return f
		}
	}
	return nil
}
