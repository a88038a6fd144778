package fsm_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

const vectorSetGroup = "vectorset"

// TestVectorSetDifferential86 is TestDifferential86 mainly for commands on vector sets, which have more elements here.
func TestVectorSetDifferential86(t *testing.T) {
	t.Parallel()
	compareWith86(t, func(specs []*command.Spec) (chosen []*command.Spec) {
		for _, s := range specs {
			switch {
			case s.Name == "vadd":
				chosen = append(chosen, slices.Repeat([]*command.Spec{s}, 10)...)
			case s.Group == vectorSetGroup, s.Name == "rename", s.Name == "move":
				chosen = append(chosen, s)
			}
		}
		return chosen
	})
}

// vectorSetArgument returns a random argument of a vector set command, or nil if any will do. Sets stay so small that a search visits all
// of their elements.
func vectorSetArgument(rnd *rand.Rand, a *usage.Argument) []byte {
	switch a.Name {
	case "key":
		if rnd.IntN(10) > 0 {
			return fmt.Appendf(nil, "key:%d", rnd.IntN(2))
		}
	case "element", "vector_or_element":
		return fmt.Appendf(nil, "e%d", rnd.IntN(8))
	case "start", "end":
		return []byte([]string{"-", "+", "[e2", "(e2", "[e5", "(e5", "[", "e"}[rnd.IntN(8)])
	case "json", "attributes":
		return fmt.Appendf(nil, `{"n":%d}`, rnd.IntN(4))
	case "expression":
		return fmt.Appendf(nil, ".n %s %d", []string{"==", "<", ">="}[rnd.IntN(3)], rnd.IntN(4))
	case "count":
		return fmt.Appendf(nil, "%d", rnd.IntN(20)-5)
	case "dim":
		return fmt.Appendf(nil, "%d", 2+rnd.IntN(3))
	case "numlinks":
		return []byte([]string{"16", "16", "20", "1"}[rnd.IntN(4)])
	case "build-exploration-factor", "search-exploration-factor", "max-filtering-effort":
		return []byte([]string{"100", "500", "0"}[rnd.IntN(3)])
	case "max_distance":
		return []byte([]string{"2", "0"}[rnd.IntN(2)])
	}
	return nil
}

// withVector puts a random vector after FP32 or VALUES, which the usage lines show as a single word.
func withVector(rnd *rand.Rand, words []string) []string {
	at := slices.IndexFunc(words, func(w string) bool { return w == "FP32" || w == "VALUES" })
	if at < 0 {
		return words
	}
	dim := 3 + rnd.IntN(10)/9
	var blob []byte
	values := []string{strconv.Itoa(dim)}
	for range dim {
		x := 20*rnd.Float32() - 10
		blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(x))
		values = append(values, fmt.Sprint(x))
	}
	if words[at] == "FP32" {
		values = []string{string(blob)}
	}
	return slices.Replace(words, at+1, at+2, values...)
}

// differsOnVectorSets reports whether a command may run into one of the differences that docs/vector-sets.md lists.
func differsOnVectorSets(words []string) bool {
	for i, next := range words[1:] {
		differs := false
		switch strings.ToUpper(words[i]) {
		case "FP32":
			differs = slices.ContainsFunc(slices.Collect(slices.Chunk([]byte(next), 4)), func(b []byte) bool {
				return len(b) == 4 && isExtreme(float64(math.Float32frombits(binary.LittleEndian.Uint32(b))))
			})
		case "VALUES":
			differs = slices.ContainsFunc(words[i+1:], func(word string) bool {
				x, _ := strconv.ParseFloat(word, 64)
				return isExtreme(x)
			})
		case "FILTER":
			differs = !strings.HasPrefix(next, ".n ") // not an expression from vectorSetArgument
		case "SETATTR":
			differs = next == ""
		}
		if differs {
			return true
		}
	}
	return false
}

// isExtreme reports whether only Redis may accept x as part of a vector.
func isExtreme(x float64) bool { return math.IsNaN(x) || math.Abs(x) > 1e18 }

// equivalentVectorSetReplies is equivalentReplies for vector sets.
func (d *differential) equivalentVectorSetReplies(s *step) bool {
	ours, theirs := strings.Split(s.ours, "\n"), strings.Split(s.theirs, "\n")
	switch s.spec.Name {
	case "vlinks": // each server has its own graph
		return s.ours[0] == '*' && s.theirs[0] == '*'
	case "vinfo":
		return slices.Equal(withoutOwnFields(ours), withoutOwnFields(theirs))
	case "vemb", "vsim": // rounding and projections differ, and with them the order of the results
		return len(ours) == len(theirs) && ours[0] == theirs[0]
	case "vrandmember":
		return d.sameMembers(s, d.log.Ask("VRANGE", s.words[1], "-", "+"))
	}
	return false
}

// withoutOwnFields returns the lines of a reply to VINFO, except for the fields that depend on the server. Redis 8.6.3 miscounts the
// attributes.
func withoutOwnFields(lines []string) []string {
	for _, name := range []string{"max-level", "attributes-count", "vset-uid", "hnsw-max-node-uid"} {
		if at := slices.Index(lines, "  +"+name); at >= 0 {
			lines = slices.Delete(lines, at, at+2)
		}
	}
	return lines
}

// compareAndDeleteVectorSets compares the elements of all vector sets in the selected database. It then deletes the sets, because each
// server computes their digests in its own way.
func (d *differential) compareAndDeleteVectorSets(c *machinetest.RedisClient, db int) {
	for _, line := range elements(d.log.Ask("KEYS", "*"), 1) {
		key, _ := machinetest.Unquote(line)
		if d.log.Ask("TYPE", key) != "+vectorset\n" {
			continue
		}
		for _, words := range [][]string{{"VRANGE", key, "-", "+"}, {"VINFO", key}, {"DEL", key}} {
			d.compareStep(c, &step{db: db, words: words, spec: d.accepted(words), ours: d.run(words, false), theirs: c.Ask(words...)})
		}
	}
}
