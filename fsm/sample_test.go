package fsm_test

import (
	"math"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestHrandfieldIsUniform selects random fields from a small and a large hash, with small and large counts. No
// field may be repeated, and all must be selected equally often. The result of the test does not change from run
// to run, because its seeds are fixed.
func TestHrandfieldIsUniform(t *testing.T) {
	t.Parallel()
	testUniform(t, "HRANDFIELD", func(l *machinetest.Log, i int) { l.Ask("HSET", "key", strconv.Itoa(i), "v") })
}

// TestSrandmemberIsUniform is TestHrandfieldIsUniform for sets.
func TestSrandmemberIsUniform(t *testing.T) {
	t.Parallel()
	testUniform(t, "SRANDMEMBER", func(l *machinetest.Log, i int) { l.Ask("SADD", "key", strconv.Itoa(i)) })
}

// TestZrandmemberIsUniform is TestHrandfieldIsUniform for sorted sets.
func TestZrandmemberIsUniform(t *testing.T) {
	t.Parallel()
	testUniform(t, "ZRANDMEMBER", func(l *machinetest.Log, i int) { l.Ask("ZADD", "key", "0", strconv.Itoa(i)) })
}

func testUniform(t *testing.T, command string, add func(l *machinetest.Log, i int)) {
	for _, fields := range []int{40, 600} {
		l := machinetest.NewLog(t)
		for i := range fields {
			add(l, i)
		}
		spec := l.Commands().Named(command)
		for _, count := range []int{1, fields / 20, fields / 2, fields - 1, -fields} {
			counts, draws := map[string]int{}, testsize.Of(30_000, 200_000)/max(count, -count)
			for seed := range draws {
				var out reply.Recorder
				args := [][]byte{[]byte(command), []byte("key"), strconv.AppendInt(nil, int64(count), 10)}
				l.M.Read(0, uint64(seed), []fsm.Call{{Spec: spec, Args: args, Out: &out}})
				selected := elements(out.String(), 1)
				if len(selected) != max(count, -count) {
					t.Fatalf("got %d fields for the count %d", len(selected), count)
				}
				for i, f := range selected {
					if i > 0 && f == selected[i-1] && count > 0 {
						t.Fatalf("got field %s twice", f)
					}
					counts[f]++
				}
			}
			mean, chi := float64(draws*max(count, -count))/float64(fields), 0.0
			for _, n := range counts {
				d := float64(n) - mean
				chi += d * d / mean
			}
			// The limit is five standard deviations above the mean. Samples without repetition stay further below
			// it.
			if most := float64(fields) + 5*math.Sqrt(2*float64(fields)); len(counts) != fields || chi > most {
				t.Errorf("%d random fields of %d, %d times: got %d different ones, chi-squared %.0f", count, fields, draws, len(counts), chi)
			}
		}
	}
}
