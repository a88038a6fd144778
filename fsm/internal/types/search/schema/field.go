package schema

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/search/shape"
)

// parseFields parses all remaining arguments as field definitions, and appends the fields to d.Fields.
func (d *Definition) parseFields(a *arguments) {
	if !a.more() {
		a.fail(errNoFields)
	}
	for a.more() {
		f := d.parseField(a)
		_, exists := d.Field(f.Name)
		switch {
		case f.Name == "" || f.Identifier == "":
			a.fail(errEmptyName)
		case exists:
			a.fail(DuplicateError{f.Name})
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
	f := Field{Identifier: a.next("SCHEMA"), Position: len(d.Fields)}
	f.Name = f.Identifier
	if a.accept("AS") {
		f.Name = a.next("AS")
	}
	d.addMissingDot(a, &f.Source)
	switch {
	case !a.more():
		a.fail(errNoType.With(f.Name))
	case a.accept("TEXT"):
		f.Kind = Text
		f.Weight = 1
	case a.accept("TAG"):
		f.Kind = Tag
		if !d.OnJSON {
			f.Separator = ','
		}
	case a.accept("NUMERIC"):
		f.Kind = Numeric
	case a.accept("GEO"):
		f.Kind = Geo
	case a.accept("VECTOR"):
		f.Kind = Vector
		f.parseVector(a)
	case a.accept("GEOSHAPE"):
		a.requireLevel("GEOSHAPE")
		f.Kind = Shape
		f.System = parseSystem(a)
	default:
		a.fail(errFieldType.With(f.Name))
	}
	for f.parseOption(a) {
		// Each call consumes one option.
	}
	impliesUNF := f.CaseSensitive || f.Kind == Numeric || d.OnJSON
	f.Unnormalized = f.Sortable && (f.Unnormalized || impliesUNF)
	return f
}

// parseOption reads an option of the field. It returns false if the next argument is not an option.
func (f *Field) parseOption(a *arguments) bool {
	switch {
	case a.acceptFlag(f.flags()):
	case a.peek(1) == "AS" || a.isKind(a.peek(1)):
		return false // the next argument starts a new field, even if it is named like an option
	case f.Kind == Text && a.accept("WEIGHT"):
		f.Weight = a.number("weight")
	case f.Kind == Text && a.accept("PHONETIC"):
		a.requireLevel("PHONETIC")
		f.Phonetic = parseMatcher(a)
	case f.Kind == Tag && a.accept("SEPARATOR"):
		s := a.next("SEPARATOR")
		if len(s) == 1 && s[0] != 0 {
			f.Separator = s[0]
		} else {
			a.fail(errSeparator.With(s))
		}
	default:
		return false
	}
	return true
}

// isKind reports whether a keyword names a kind of field.
func (a *arguments) isKind(keyword string) bool {
	kind := slices.Index(kindNames[:], keyword)
	return kind >= 0 && (Kind(kind) != Shape || !a.basic)
}

// parseSystem reads the coordinate system of a GEOSHAPE field, if one follows.
func parseSystem(a *arguments) shape.System {
	if a.accept("FLAT") {
		return shape.Flat
	}
	a.accept("SPHERICAL")
	return shape.Spherical
}

// parseMatcher reads the argument of PHONETIC. As in Redis, all languages have the same algorithm.
func parseMatcher(a *arguments) string {
	if !a.more() {
		a.fail(errNoMatcher)
	}
	matcher := a.next("PHONETIC")
	if !slices.Contains([]string{"dm:en", "dm:fr", "dm:pt", "dm:es"}, matcher) {
		a.fail(errMatcher)
	}
	return matcher
}
