package faults

import (
	"math/rand/v2"
	"testing"
	"time"
)

// TestExpensiveCommands checks that the expensive commands are valid, and that they take much longer than their length suggests.
func TestExpensiveCommands(t *testing.T) {
	c, err := newCluster(rand.New(rand.NewPCG(1, 1)), clusterOptions{bin: build(t, Kind{}, ""), size: 1})
	defer func() {
		if err := c.close(); err != nil {
			t.Error(err)
		}
	}()
	if err != nil {
		t.Fatal(err)
	}
	for _, words := range append([][]string{costlySetup()}, costlyCommands()...) {
		began := time.Now()
		answer, err := c.nodes[0].Ask(waitTimeout, words...)
		if took := time.Since(began); err != nil || took < 500*time.Microsecond {
			t.Errorf("%.80q returned %v, %v after %v, want success after at least 500µs", words, answer, err, took)
		}
	}
}
