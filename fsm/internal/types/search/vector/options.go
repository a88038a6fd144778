package vector

import (
	"cmp"
	"math"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/vector/kernel"
)

// An Algorithm is the way in which an index is searched.
type Algorithm uint8

// The algorithms.
const (
	Flat   Algorithm = iota // compares the query with every vector
	HNSW                    // walks through a graph, and may miss some neighbors
	Vamana                  // like HNSW, but a node gets more links; see also Index.AddLayers
)

// An Element is the type of the numbers in a vector.
type Element kernel.Format

// The types of elements.
const (
	Float32  = Element(kernel.Float32)
	Float64  = Element(kernel.Float64)
	Float16  = Element(kernel.Float16)
	BFloat16 = Element(kernel.BFloat16)
	Int8     = Element(kernel.Int8)
	Uint8    = Element(kernel.Uint8)
)

// A Metric defines the distance between two vectors.
type Metric uint8

// The metrics.
const (
	L2     Metric = iota // the square of the Euclidean distance
	IP                   // 1 minus the inner product
	Cosine               // 1 minus the cosine of the angle; 1 if a vector is zero
)

var (
	algorithmNames = []string{Flat: "FLAT", HNSW: "HNSW", Vamana: "SVS-VAMANA"}
	elementNames   = []string{Float32: "FLOAT32", Float64: "FLOAT64", Float16: "FLOAT16", BFloat16: "BFLOAT16", Int8: "INT8", Uint8: "UINT8"}
	metricNames    = []string{L2: "L2", IP: "IP", Cosine: "COSINE"}
)

// String returns the name that FT.CREATE uses.
func (a Algorithm) String() string { return algorithmNames[a] }

// String returns the name that FT.CREATE uses.
func (e Element) String() string { return elementNames[e] }

// String returns the name that FT.CREATE uses.
func (m Metric) String() string { return metricNames[m] }

// ParseAlgorithm returns the algorithm with the given name, ignoring case.
func ParseAlgorithm(name string) (Algorithm, bool) { return parse[Algorithm](algorithmNames, name) }

// ParseElement returns the element type with the given name, ignoring case.
func ParseElement(name string) (Element, bool) { return parse[Element](elementNames, name) }

// ParseMetric returns the metric with the given name, ignoring case.
func ParseMetric(name string) (Metric, bool) { return parse[Metric](metricNames, name) }

func parse[T ~uint8](names []string, name string) (T, bool) {
	for i, known := range names {
		if len(name) == len(known) && strings.EqualFold(name, known) { // with equal lengths, only ASCII matches
			return T(i), true
		}
	}
	return 0, false
}

// Options describe an index. M and the fields after it do not apply to Flat. In these fields, zero selects the default.
type Options struct {
	Algorithm Algorithm
	Element   Element
	Dim       int // number of elements in a vector
	Metric    Metric

	// Compressed rounds each element of documents and queries to 8 bits. Distances are then approximate, even in an exact search.
	Compressed bool

	M              int     // maximum number of links from a node in one layer; the bottom layer of HNSW allows twice as many
	EFConstruction int     // number of candidates from which a new node chooses its links
	EFRuntime      int     // number of candidates from which Nearest chooses
	Epsilon        float64 // how far beyond its radius Within walks, as a fraction of the radius
}

// The defaults of Options, as in Redis.
const (
	DefaultM              = 16
	DefaultVamanaM        = 32
	DefaultEFConstruction = 200
	DefaultEFRuntime      = 10
	DefaultEpsilon        = 0.01
)

// The limits of Options.
const (
	MaxDim            = 32768
	MaxM              = 512
	MaxEFConstruction = 4096
)

// OptionNames returns the names that FT.CREATE uses for the options M, EFConstruction and EFRuntime with this algorithm.
func (a Algorithm) OptionNames() (m, efConstruction, efRuntime string) {
	if a == Vamana {
		return "GRAPH_MAX_DEGREE", "CONSTRUCTION_WINDOW_SIZE", "SEARCH_WINDOW_SIZE"
	}
	return "M", "EF_CONSTRUCTION", "EF_RUNTIME"
}

// WithDefaults returns o with the defaults in place of zeros.
func (o Options) WithDefaults() Options {
	if o.Algorithm == Vamana {
		o.M = cmp.Or(o.M, DefaultVamanaM)
	}
	o.M = cmp.Or(o.M, DefaultM)
	o.EFConstruction = cmp.Or(o.EFConstruction, DefaultEFConstruction)
	o.EFRuntime = cmp.Or(o.EFRuntime, DefaultEFRuntime)
	o.Epsilon = cmp.Or(o.Epsilon, DefaultEpsilon)
	return o
}

// Check returns an error if an option is out of range. The error's text is meant for a client, but lacks an error code such as ERR.
func (o Options) Check() error {
	m, efConstruction, efRuntime := o.Algorithm.OptionNames()
	o = o.WithDefaults()
	limitsElement := o.Algorithm == Vamana || o.Compressed
	switch {
	case limitsElement && o.Element != Float32 && o.Element != Float16:
		return errVamanaElement
	case o.Dim < 1 || o.Dim > MaxDim:
		return errRange(o.Algorithm, "DIM", 1, MaxDim)
	case o.M < 2 || o.M > MaxM:
		return errRange(o.Algorithm, m, 2, MaxM)
	case o.EFConstruction < 1 || o.EFConstruction > MaxEFConstruction:
		return errRange(o.Algorithm, efConstruction, 1, MaxEFConstruction)
	case o.EFRuntime < 1 || o.EFRuntime > math.MaxInt32:
		return errRange(o.Algorithm, efRuntime, 1, math.MaxInt32)
	case !(o.Epsilon >= 0 && o.Epsilon <= math.MaxInt32):
		return errRange(o.Algorithm, "EPSILON", 0, math.MaxInt32)
	}
	return nil
}

// BlobSize returns the size in bytes of a vector as a client sends it.
func (o Options) BlobSize() int { return o.Dim * kernel.Format(o.Element).Size() }
