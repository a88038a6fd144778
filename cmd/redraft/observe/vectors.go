package observe

import (
	"encoding/binary"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	shownElements   = 3        // how many elements of a vector are shown
	vectorParameter = "vector" // the name of the parameter that replaces a vector in a query
)

// An elementType converts between numbers and the elements of a binary vector. An element is a little-endian integer of size bytes.
type elementType struct {
	size   int
	decode func(bits uint64) float64
	encode func(f float64) uint64
}

// elementTypes returns the types of elements, by their names in FT.INFO.
func elementTypes() map[string]elementType {
	single := func(bits uint64) float64 { return float64(math.Float32frombits(uint32(bits))) }
	singleBits := func(f float64) uint64 { return uint64(math.Float32bits(float32(f))) }
	brain := func(bits uint64) float64 { return single(bits << 16) } // the upper half of a FLOAT32
	brainBits := func(f float64) uint64 { return (singleBits(f) + 0x8000) >> 16 }
	integerBits := func(least, most float64) func(float64) uint64 {
		return func(f float64) uint64 { return uint64(int64(min(max(math.Round(f), least), most))) }
	}
	return map[string]elementType{
		"FLOAT64":  {8, math.Float64frombits, math.Float64bits},
		"FLOAT32":  {4, single, singleBits},
		"BFLOAT16": {2, brain, brainBits},
		"FLOAT16":  {2, half, halfBits},
		"INT8":     {1, func(bits uint64) float64 { return float64(int8(bits)) }, integerBits(math.MinInt8, math.MaxInt8)},
		"UINT8":    {1, func(bits uint64) float64 { return float64(bits) }, integerBits(0, math.MaxUint8)},
	}
}

// A half-precision number has a sign bit, 5 bits of exponent and 10 bits of fraction.
const (
	halfSign     = 0x8000
	halfInfinity = 0x7c00
	// halfScale converts between the exponents of half and single precision, whose biases differ by 112. It also works for subnormal numbers.
	halfScale = 0x1p112
)

func half(bits uint64) float64 {
	magnitude := bits &^ halfSign
	f := float64(math.Float32frombits(uint32(magnitude<<13))) * halfScale
	if magnitude == halfInfinity {
		f = math.Inf(1)
	} else if magnitude > halfInfinity {
		f = math.NaN()
	}
	if bits&halfSign != 0 {
		return -f
	}
	return f
}

func halfBits(f float64) uint64 {
	bits := min((uint64(math.Float32bits(float32(math.Abs(f)/halfScale)))+0x1000)>>13, halfInfinity)
	if math.Signbit(f) {
		return bits | halfSign
	}
	return bits
}

// describeVector returns the first elements of a vector field's value, which is binary in a hash, and nested arrays in a JSON document.
func (f indexField) describeVector(v value, isJSON bool) string {
	var numbers []float64
	if isJSON {
		texts := strings.FieldsFunc(v.text, func(r rune) bool { return strings.ContainsRune("[],", r) })
		for _, text := range texts[:min(len(texts), shownElements)] {
			n, err := strconv.ParseFloat(text, 64)
			if err != nil { // the path selects null
				return unknown
			}
			numbers = append(numbers, n)
		}
	} else if t, known := elementTypes()[f.field("data_type").text]; known {
		for start := 0; start+t.size <= len(v.text) && len(numbers) < shownElements; start += t.size {
			var bytes [8]byte
			copy(bytes[:t.size], v.text[start:])
			numbers = append(numbers, t.decode(binary.LittleEndian.Uint64(bytes[:])))
		}
	}
	var words []string
	for _, n := range numbers {
		words = append(words, strconv.FormatFloat(n, 'g', 3, 64))
	}
	if f.field("dim").number() > int64(len(words)) {
		words = append(words, "…")
	}
	return "[" + strings.Join(words, ", ") + "]"
}

// A knnClause is the part of a query that asks for the nearest neighbours of a vector.
type knnClause struct {
	vector   string // binary
	distance string // the name of the field that holds the distance
}

// withVector lets a user type the vector of a KNN clause as numbers, as in `*=>[KNN 5 @v [1, 0.5]]`. It returns the query with a parameter in
// place of the numbers. The clause is nil if the query has no such vector.
func (x searchIndex) withVector(query string) (string, *knnClause, error) {
	match := regexp.MustCompile(`(?is)^(.*=>\s*\[\s*KNN\s+\d+\s+@(\S+)\s+)\[([^\]]*)\](.*)$`).FindStringSubmatch(query)
	if match == nil {
		return query, nil, nil
	}
	before, name, numbers, after := match[1], match[2], match[3], match[4]
	fields := x.fields()
	i := slices.IndexFunc(fields, func(f indexField) bool { return f.name() == name && f.kind() == "VECTOR" })
	if i < 0 {
		return "", nil, Refusal("The index has no vector field named " + cut(name).text + ".")
	}
	vector, err := fields[i].encodeVector(strings.Fields(strings.ReplaceAll(numbers, ",", " ")))
	clause := &knnClause{vector, "__" + name + "_score"}
	if alias := regexp.MustCompile(`(?i)(?:\bAS\s+|\$yield_distance_as\s*:\s*)([^\s\];}]+)`).FindStringSubmatch(after); alias != nil {
		clause.distance = alias[1]
	}
	return before + "$" + vectorParameter + after, clause, err
}

// encodeVector returns the binary form of a vector for this field. Its errors are Refusals, because they leave the connection usable.
func (f indexField) encodeVector(numbers []string) (string, error) {
	typeName := f.field("data_type").text
	t, known := elementTypes()[typeName]
	if dim := f.field("dim").number(); !known || dim != int64(len(numbers)) {
		return "", Refusal(fmt.Sprintf("The vector needs %d numbers, but it has %d.", dim, len(numbers)))
	}
	var vector []byte
	for _, text := range numbers {
		n, err := strconv.ParseFloat(text, 64)
		if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
			return "", Refusal("The vector contains " + cut(text).text + ", which is not a number.")
		}
		bits := t.encode(n)
		if math.IsInf(t.decode(bits), 0) {
			return "", Refusal("The vector contains " + cut(text).text + ", which is too large for " + typeName + ".")
		}
		vector = append(vector, binary.LittleEndian.AppendUint64(nil, bits)[:t.size]...)
	}
	return string(vector), nil
}
