package running

import (
	"sync"

	"github.com/redraftdb/redraft/server/stats"
)

// Predictor predicts whether a script will write, from earlier attempts to run it as a read. A script that usually writes is proposed
// immediately. A wrong prediction only costs time. Any goroutine may use it. The zero value is ready to use.
type Predictor struct {
	mu     sync.Mutex
	scores map[string]int  // a score for each script name: +1 for a run that wrote, -1 for a run that did not; see also Writes
	wrote  map[string]bool // the scripts that have written at least once
}

const (
	maxKnown         = 1024 // number of remembered scripts at which Record forgets all of them
	writeThreshold   = 4    // value of Predictor.scores at which a script is expected to write
	retryAsReadAfter = 64   // about how many times a script is proposed directly before it is tried as a read again
)

// Writes reports whether the script with this name in EVAL, EVALSHA or FCALL is expected to write. Each true result raises the script's
// score, and at retryAsReadAfter above writeThreshold the score drops below the threshold, so that the script is tried as a read again.
func (p *Predictor) Writes(name string) bool {
	name = stats.Truncate(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	n := p.scores[name]
	if n < writeThreshold {
		return false
	}
	p.scores[name] = n + 1
	if n == writeThreshold+retryAsReadAfter {
		p.scores[name] = writeThreshold - 1
	}
	return true
}

// HasWritten reports whether a script is known to have written at least once.
func (p *Predictor) HasWritten(name string) bool {
	name = stats.Truncate(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.wrote[name]
}

// Record records whether a script wrote when it was run as a read.
func (p *Predictor) Record(name string, wrote bool) {
	name = stats.Truncate(name) // clients can send any name, of any length
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.scores == nil || len(p.scores) >= maxKnown {
		p.scores = map[string]int{}
		p.wrote = map[string]bool{}
	}
	if wrote {
		p.wrote[name] = true
		p.scores[name] = min(p.scores[name]+1, writeThreshold)
	} else {
		p.scores[name] = max(p.scores[name]-1, -writeThreshold)
	}
}
