package schema

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/internal/types/search/vector"
)

// Compression holds the compression options of SVS-VAMANA as they were given; omitted options are zero. Every Name selects the same method,
// vector.Options.Compressed, which needs no training and keeps all dimensions. So TrainingThreshold and Reduce do not affect the index.
type Compression struct {
	Name              string
	TrainingThreshold int
	Reduce            int
}

const minTrainingThreshold = 1024

func parseCompression(keyword string) (name string, ok bool) {
	for _, name := range [...]string{"LVQ4", "LVQ8", "LVQ4x4", "LVQ4x8", "LeanVec4x8", "LeanVec8x8"} {
		if text.Keyword(name) == keyword {
			return name, true
		}
	}
	return "", false
}

// parseVector reads what follows VECTOR.
func (f *Field) parseVector(a *arguments) {
	f.Vector.Algorithm = choice(a, "vector similarity algorithm", vector.ParseAlgorithm)
	count := a.integer("vector similarity number of parameters", 0, math.MaxUint8)
	if count%2 != 0 {
		a.fail(errVectorCount.With(count))
	}
	var given []string
	for range count / 2 {
		given = append(given, a.peek(0))
		f.parseVectorOption(a)
	}
	for _, name := range []string{"TYPE", "DIM", "DISTANCE_METRIC"} {
		if !slices.Contains(given, name) {
			a.fail(errVectorMandatory.With(f.Vector.Algorithm, name))
		}
	}
	f.Vector = f.Vector.WithDefaults()
	c, err := f.Compression, f.Vector.Check()
	switch {
	case err != nil:
		a.fail(errVectorLimit.With(err))
	case c.TrainingThreshold != 0 && c.TrainingThreshold < minTrainingThreshold:
		a.fail(errThreshold.With(minTrainingThreshold))
	case c.TrainingThreshold != 0 && c.Name == "":
		a.fail(errNoCompression)
	case c.Reduce != 0 && !strings.HasPrefix(c.Name, "LeanVec"):
		a.fail(errNoLeanVec)
	}
}

// A setting connects an option that takes a positive integer with the variable that it sets.
type setting struct {
	name  string
	value *int
}

func (f *Field) graphSettings() []setting {
	o := &f.Vector
	if o.Algorithm == vector.Flat {
		return nil
	}
	m, efConstruction, efRuntime := o.Algorithm.OptionNames()
	return []setting{{m, &o.M}, {efConstruction, &o.EFConstruction}, {efRuntime, &o.EFRuntime}}
}

func (f *Field) compressionSettings() []setting {
	if f.Vector.Algorithm != vector.Vamana {
		return nil
	}
	return []setting{{"TRAINING_THRESHOLD", &f.Compression.TrainingThreshold}, {"REDUCE", &f.Compression.Reduce}}
}

func (f *Field) parseVectorOption(a *arguments) {
	o := &f.Vector
	written := a.next("vector similarity")
	name := text.Keyword(written)
	option := "vector similarity " + o.Algorithm.String() + " index `" + name + "`"
	for _, s := range append(f.graphSettings(), f.compressionSettings()...) {
		if s.name == name {
			*s.value = a.integer(option, 1, math.MaxInt32)
			return
		}
	}
	switch {
	case name == "TYPE":
		o.Element = choice(a, option, vector.ParseElement)
	case name == "DIM":
		o.Dim = a.integer(option, 1, math.MaxInt32)
	case name == "DISTANCE_METRIC":
		o.Metric = choice(a, option, vector.ParseMetric)
	case name == "INITIAL_CAP", name == "BLOCK_SIZE" && o.Algorithm == vector.Flat: // hints for Redis' allocator
		a.integer(option, 0, math.MaxInt32)
	case name == "EPSILON" && o.Algorithm != vector.Flat:
		o.Epsilon = a.number(option)
	case name == "COMPRESSION" && o.Algorithm == vector.Vamana:
		f.Compression.Name = choice(a, option, parseCompression)
		o.Compressed = true
	default:
		a.fail(errVectorOption.With(o.Algorithm, written))
	}
}

// vectorArgs returns the names and values that parseVectorOption reads.
func (f *Field) vectorArgs() []string {
	o := f.Vector
	args := []string{"TYPE", o.Element.String(), "DIM", strconv.Itoa(o.Dim), "DISTANCE_METRIC", o.Metric.String()}
	if o.Algorithm != vector.Flat {
		args = append(appendSettings(args, f.graphSettings()), "EPSILON", text.FormatNumber(o.Epsilon))
	}
	if o.Compressed {
		args = appendSettings(append(args, "COMPRESSION", f.Compression.Name), f.compressionSettings())
	}
	return args
}

func appendSettings(args []string, settings []setting) []string {
	for _, s := range settings {
		if *s.value != 0 {
			args = append(args, s.name, strconv.Itoa(*s.value))
		}
	}
	return args
}
