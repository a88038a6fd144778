package schema

import (
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

// parseFields reads all remaining arguments, and appends their fields.
func (d *Definition) parseFields(a *arguments) {
	if !a.more() {
		a.fail(errNoFields)
	}
	for a.more() {
		f := d.parseField(a)
		switch _, exists := d.Field(f.Name); {
		case f.Name == "" || f.Identifier == "":
			a.fail(errEmptyName)
		case exists:
			a.fail(errDuplicate.With(f.Name))
		case f.NoIndex && f.IndexMissing:
			a.fail(errNoIndexMissing.With(f.Name))
		case len(d.Fields) == MaxFields:
			a.fail(errFieldLimit.With(MaxFields))
		case f.Kind == Text && len(d.TextFields()) == MaxTextFields:
			a.fail(errTextLimit.With(MaxTextFields))
		}
		d.Fields = append(d.Fields, f)
	}
}

func (d *Definition) parseField(a *arguments) Field {
	f := Field{Source: Source{Identifier: a.next("SCHEMA")}, Position: len(d.Fields)}
	if f.Name = f.Identifier; a.accept("AS") {
		f.Name = a.next("AS")
	}
	switch {
	case !a.more():
		a.fail(errNoType.With(f.Name))
	case a.accept("TEXT"):
		f.Kind, f.Weight = Text, 1
	case a.accept("TAG"):
		if f.Kind = Tag; !d.OnJSON {
			f.Separator = ','
		}
	case a.accept("NUMERIC"):
		f.Kind = Numeric
	case a.accept("GEO"):
		f.Kind = Geo
	case a.accept("VECTOR"):
		f.Kind, f.Vector = Vector, parseVector(a)
	case a.accept("GEOSHAPE"):
		a.fail(ErrUnsupported.With("GEOSHAPE"))
	default:
		a.fail(errFieldType.With(f.Name))
	}
	for f.parseOption(a) {
	}
	f.Unnormalized = f.Sortable && (f.Unnormalized || f.CaseSensitive || f.Kind == Numeric || d.OnJSON)
	return f
}

// parseOption reads an option of the field. It returns false if the next argument is none.
func (f *Field) parseOption(a *arguments) bool {
	switch {
	case a.acceptFlag(f.flags()):
	case a.peek(1) == "AS" || slices.Contains(kindNames[:], a.peek(1)):
		return false // a field, even if its name is "weight"
	case f.Kind == Text && a.accept("WEIGHT"):
		f.Weight = a.number("weight")
	case f.Kind == Text && a.accept("PHONETIC"):
		a.fail(ErrUnsupported.With("PHONETIC"))
	case f.Kind == Tag && a.accept("SEPARATOR"):
		if s := a.next("SEPARATOR"); len(s) == 1 && s[0] != 0 {
			f.Separator = s[0]
		} else {
			a.fail(errSeparator.With(s))
		}
	default:
		return false
	}
	return true
}

// parseVector reads what follows VECTOR.
func parseVector(a *arguments) vector.Options {
	if a.accept("SVS-VAMANA") {
		a.fail(ErrUnsupported.With("SVS-VAMANA"))
	}
	o := vector.Options{Algorithm: choice(a, "vector similarity algorithm", vector.ParseAlgorithm)}
	count := a.integer("vector similarity number of parameters", 0, math.MaxUint8)
	if count%2 != 0 {
		a.fail(errVectorCount.With(count))
	}
	var given []string
	for range count / 2 {
		given = append(given, a.peek(0))
		parseVectorOption(a, &o)
	}
	for _, name := range []string{"TYPE", "DIM", "DISTANCE_METRIC"} {
		if !slices.Contains(given, name) {
			a.fail(errVectorMandatory.With(o.Algorithm, name))
		}
	}
	if err := o.Check(); err != nil {
		a.fail(errVectorLimit.With(err))
	}
	return o.WithDefaults()
}

func parseVectorOption(a *arguments, o *vector.Options) {
	written := a.next("vector similarity")
	name, graph := text.Keyword(written), o.Algorithm == vector.HNSW
	option := "vector similarity " + o.Algorithm.String() + " index `" + name + "`"
	switch {
	case name == "TYPE":
		o.Element = choice(a, option, vector.ParseElement)
	case name == "DIM":
		o.Dim = a.integer(option, 1, math.MaxInt32)
	case name == "DISTANCE_METRIC":
		o.Metric = choice(a, option, vector.ParseMetric)
	case name == "INITIAL_CAP", name == "BLOCK_SIZE" && !graph: // hints for Redis' allocator
		a.integer(option, 0, math.MaxInt)
	case name == "M" && graph:
		o.M = a.integer(option, 1, math.MaxInt32)
	case name == "EF_CONSTRUCTION" && graph:
		o.EFConstruction = a.integer(option, 1, math.MaxInt32)
	case name == "EF_RUNTIME" && graph:
		o.EFRuntime = a.integer(option, 1, math.MaxInt32)
	case name == "EPSILON" && graph:
		o.Epsilon = a.number(option)
	default:
		a.fail(errVectorOption.With(o.Algorithm, written))
	}
}
