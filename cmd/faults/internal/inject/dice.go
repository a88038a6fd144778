package inject

import (
	"math/rand/v2"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/network"
)

// Dice makes those of a fault's random choices that do not depend on the state of the cluster.
type Dice struct{ Rand *rand.Rand }

// Between returns a random duration from low up to, but not including, high.
func (d Dice) Between(low, high time.Duration) time.Duration {
	return low + time.Duration(d.Rand.Int64N(int64(high-low)))
}

// Chance returns true with a probability of p percent.
func (d Dice) Chance(p int) bool { return d.Rand.IntN(100) < p }

// FaultDuration returns the random duration of a pause or a partition: 0.2 to 10 s, usually up to 3 s.
func (d Dice) FaultDuration() time.Duration {
	if d.Chance(80) {
		return d.Between(200*time.Millisecond, 3*time.Second)
	}
	return d.Between(3*time.Second, 10*time.Second)
}

// around returns a random duration just below or above one of the given timeouts, and sometimes any duration up to 30 s.
func (d Dice) around(timeouts []time.Duration) time.Duration {
	if d.Chance(20) {
		return d.Between(100*time.Millisecond, 30*time.Second)
	}
	timeout := timeouts[d.Rand.IntN(len(timeouts))]
	return d.Between(timeout*98/100, timeout*107/100)
}

// drawLoss chooses which packets are lost: all, a random share, or only long ones, as on a path whose MTU is smaller than the endpoints
// assume.
func (d Dice) drawLoss() network.Loss {
	switch {
	case d.Chance(40):
		return network.Cut()
	case d.Chance(60):
		return longPackets()
	}
	return network.Loss{Percent: 20 + d.Rand.IntN(60)}
}
