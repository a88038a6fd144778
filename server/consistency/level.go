// Package consistency names the consistency levels that a read can have. docs/reads.md says what each level promises.
package consistency

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// Level is the consistency of a read. The zero Level means that none was chosen.
type Level struct {
	Kind Kind
	// MaxAge limits how old the data may be, for the kind Bounded.
	MaxAge time.Duration
}

// Kind is a Level without its parameter.
type Kind byte

// The levels, from the weakest to the strongest.
const (
	Default            Kind = iota // none was chosen: the node's default applies
	Stale                          // whatever the node has
	Bounded                        // nothing older than MaxAge
	Session                        // every write acknowledged through this node, and never older data than an earlier read
	Linearizable                   // every write that was acknowledged before the read arrived
	LinearizableStrict             // like Linearizable, without relying on clocks
)

// ErrLevel means that a string is not a valid level.
var ErrLevel = errors.New("argument must be stale, bounded:MS, session, linearizable or linearizable-strict")

// Parse reads a level as read-consistency and RAFT CONSISTENCY spell it, ignoring case.
func Parse(s string) (Level, error) {
	s = strings.ToLower(s)
	for _, kind := range []Kind{Stale, Session, Linearizable, LinearizableStrict} {
		if l := (Level{Kind: kind}); l.String() == s {
			return l, nil
		}
	}
	if ms, ok := strings.CutPrefix(s, "bounded:"); ok {
		n, err := strconv.ParseUint(ms, 10, 31)
		if err == nil {
			return Level{Bounded, time.Duration(n) * time.Millisecond}, nil
		}
	}
	return Level{}, ErrLevel
}

// String returns the level as Parse reads it, or "default".
func (l Level) String() string {
	switch l.Kind {
	case Stale:
		return "stale"
	case Bounded:
		return "bounded:" + strconv.FormatInt(l.MaxAge.Milliseconds(), 10)
	case Session:
		return "session"
	case Linearizable:
		return "linearizable"
	case LinearizableStrict:
		return "linearizable-strict"
	}
	return "default"
}
