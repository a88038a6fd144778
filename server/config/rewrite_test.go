package config

import (
	"math/rand/v2"
	"testing"
)

// TestFormatLine: a line that CONFIG REWRITE writes for a text parameter must be read as the same value, whatever the value is.
func TestFormatLine(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	rnd := rand.New(rand.NewPCG(seed, 0))
	for range 2000 {
		value := make([]byte, rnd.IntN(12))
		for i := range value {
			value[i] = " \"'\\#ab\x00\xff\t"[rnd.IntN(10)]
		}
		line := formatLine("logfile", string(value))
		c := New()
		r := c.NewReader()
		r.readLine("", line)
		if err := r.Classify().Err(); err != nil || c.Get("logfile") != string(value) {
			t.Fatalf("seed %d: %q was written as %s and read as %q, %v", seed, value, line, c.Get("logfile"), err)
		}
	}
}
