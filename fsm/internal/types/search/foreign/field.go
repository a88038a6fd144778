package foreign

import (
	"slices"
	"strconv"
)

// The types of fields.
const (
	typeText = 1 << iota
	typeNumeric
	typeGeo
	typeTag
	typeVector
	typeShape
)

// The options of a field.
const (
	sortable     = 0x1
	noStem       = 0x2
	noIndex      = 0x4
	phonetic     = 0x8
	unnormalized = 0x20
	suffixTrie   = 0x40
	indexEmpty   = 0x100
	indexMissing = 0x200
)

// The algorithms of vector fields. A tiered index is a buffer in front of another index.
const (
	algorithmFlat = iota
	algorithmHNSW
	algorithmTiered
	algorithmVamana
)

func (d decoder) field() []string {
	name := d.text()
	path := name
	if d.version >= versionPaths && d.Unsigned() == 1 {
		path = d.text()
	}
	typ := d.Unsigned()
	options := d.Unsigned()
	d.skip(1) // the field's position among the sortable fields
	return slices.Concat([]string{path, "AS", name}, d.fieldType(typ), wordsOf(options,
		flag{noStem, "NOSTEM"}, flag{phonetic, "PHONETIC dm:en"}, flag{suffixTrie, "WITHSUFFIXTRIE"}, flag{indexEmpty, "INDEXEMPTY"},
		flag{indexMissing, "INDEXMISSING"}, flag{sortable, "SORTABLE"}, flag{unnormalized, "UNF"}, flag{noIndex, "NOINDEX"}))
}

// fieldType reads the settings that are specific to a field's type.
func (d decoder) fieldType(typ uint64) []string {
	switch typ {
	case typeText:
		d.skip(1) // the field's position among the text fields
		return []string{"TEXT", "WEIGHT", d.double()}
	case typeNumeric:
		return []string{"NUMERIC"}
	case typeGeo:
		return []string{"GEO"}
	case typeTag:
		args := append([]string{"TAG"}, wordsOf(d.Unsigned(), flag{1, "CASESENSITIVE"})...)
		if separator := d.text(); separator != "" {
			return append(args, "SEPARATOR", separator)
		}
		return args
	case typeVector:
		return append([]string{"VECTOR"}, d.vector()...)
	case typeShape:
		if d.version >= versionShapes {
			return []string{"GEOSHAPE", d.choice("FLAT SPHERICAL")}
		}
		return []string{"GEOSHAPE", "FLAT"}
	}
	return []string{strconv.FormatUint(typ, 10)} // FT.CREATE rejects it
}

// vector reads the settings of a vector field, and returns the arguments that follow VECTOR in FT.CREATE.
func (d decoder) vector() []string {
	if d.version >= versionBlobSize {
		d.skip(1)
	}
	algorithm := d.Unsigned()
	if d.version >= versionTiered && algorithm == algorithmTiered {
		algorithm = d.Unsigned()
		d.skip(1) // when background jobs begin
	}
	args := []string{"TYPE", d.choice("FLOAT32 FLOAT64 BFLOAT16 FLOAT16 INT8 UINT8"), "DIM", d.integer(),
		"DISTANCE_METRIC", d.choice("L2 IP COSINE")}
	if d.version >= versionMulti {
		d.skip(1) // whether the path can match several vectors
	}
	switch algorithm {
	case algorithmFlat:
		if d.version < versionVamana {
			d.skip(2) // INITIAL_CAP and BLOCK_SIZE
		}
		return counted("FLAT", args)
	case algorithmHNSW:
		return counted("HNSW", append(args, d.hnsw()...))
	case algorithmVamana:
		return counted("SVS-VAMANA", append(args, d.vamana()...))
	}
	return []string{strconv.FormatUint(algorithm, 10)} // FT.CREATE rejects it
}

// hnsw reads the options of HNSW.
func (d decoder) hnsw() []string {
	if d.version < versionVamana {
		d.skip(1) // INITIAL_CAP
	}
	args := []string{"M", d.integer(), "EF_CONSTRUCTION", d.integer(), "EF_RUNTIME", d.integer()}
	if d.version >= versionVamana {
		args = append(args, unlessZero("EPSILON", d.double())...)
	}
	if d.version >= versionRerank {
		d.skip(1) // the rerank setting, which applies only to indexes on disk
	}
	return args
}

// vamana reads the options of SVS-VAMANA.
func (d decoder) vamana() (args []string) {
	if d.Unsigned() != 0 {
		args = []string{"COMPRESSION", "LVQ8"} // redraft treats all kinds of compression alike
	}
	args = append(args, "GRAPH_MAX_DEGREE", d.integer(), "CONSTRUCTION_WINDOW_SIZE", d.integer())
	d.skip(1) // REDUCE
	return slices.Concat(args, unlessZero("SEARCH_WINDOW_SIZE", d.integer()), unlessZero("EPSILON", d.double()))
}

// unlessZero returns an option followed by its value. It returns nil if the value is 0, which stands for the default.
func unlessZero(option, value string) []string {
	if value == "0" {
		return nil
	}
	return []string{option, value}
}
