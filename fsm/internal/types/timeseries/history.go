package timeseries

import (
	"encoding/binary"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/wire"
)

// Redis' encoding of a series has no place for the histories of its rules. So they are saved as the name of the destination of one more
// rule, the carrier, which comes last. Redis finds no such key, and drops the carrier as it drops any rule whose destination was deleted.
//
// The name is carrierPrefix and a record for each rule: the byte 0 if it has no history, or else the byte 1, the horizon, the origin, and three
// times a start and the state of an accumulator, for open, before and removed. Numbers have 8 bytes, and are little-endian.
const (
	carrierPrefix = "\x00redraft-rules\x00"
	historySize   = 2*8 + 3*(8+aggregate.StateSize)
)

// carrierSize returns the length of the carrier's name, or 0 if the series needs no carrier.
func (s *series) carrierSize() int {
	histories := 0
	for i := range s.rules {
		if s.rules[i].hasHistory {
			histories++
		}
	}
	if histories == 0 {
		return 0
	}
	return len(carrierPrefix) + len(s.rules) + histories*historySize
}

// carrier returns the rule that holds the histories.
func (s *series) carrier() rule {
	name := append(make([]byte, 0, s.carrierSize()), carrierPrefix...)
	for i := range s.rules {
		r := &s.rules[i]
		if !r.hasHistory {
			name = append(name, 0)
			continue
		}
		name = append(name, 1)
		name = binary.LittleEndian.AppendUint64(name, uint64(r.horizon))
		name = binary.LittleEndian.AppendUint64(name, uint64(r.origin))
		for _, p := range [...]*progress{&r.open, &r.before, &r.removed} {
			name = binary.LittleEndian.AppendUint64(name, uint64(p.start))
			name = p.AppendState(name)
		}
	}
	return newRule(string(name), aggregate.Count, aggregate.Buckets{Duration: 1})
}

// unpackCarrier returns the rules that were loaded, with their histories and without the carrier. It ignores histories that do not match
// the rules, as may happen if Redis has saved the series.
func unpackCarrier(loaded []rule) []rule {
	if len(loaded) == 0 {
		return loaded
	}
	last := len(loaded) - 1
	records, isCarrier := strings.CutPrefix(loaded[last].dest, carrierPrefix)
	if !isCarrier || loaded[last].open.start != noBucket {
		return loaded
	}
	in := wire.NewReader([]byte(records))
	rules := make([]rule, last)
	for i := range rules {
		rules[i] = loaded[i]
		if in.Byte() != 0 && !rules[i].readHistory(&in) {
			return loaded[:last]
		}
	}
	if !in.Done() {
		return loaded[:last]
	}
	return rules
}

// readHistory reads the record of a rule, and reports whether it is valid and matches the rule.
func (r *rule) readHistory(in *wire.Reader) (ok bool) {
	saved := r.open
	r.hasHistory = true
	r.horizon = int64(in.Uint64())
	r.origin = int64(in.Uint64())
	for _, p := range [...]*progress{&r.open, &r.before, &r.removed} {
		p.start = int64(in.Uint64())
		p.Accumulator, ok = aggregate.ReadState(in, saved.Kind())
		if !ok || p.start < noBucket {
			return false
		}
	}
	legacy := r.open.Legacy()
	return r.horizon >= 0 && r.origin >= 0 && r.open.start == saved.start && chunk.Bits(legacy.Value()) == chunk.Bits(saved.Value())
}

// A remnant is saved in the same way, as the only rule of its series. That carrier has the remnant's aggregator and buckets. Its name is
// remnantPrefix, the times of the oldest and the newest sample, and the start and the state of the accumulator.
const (
	remnantPrefix = "\x00redraft-remnant\x00"
	remnantSize   = len(remnantPrefix) + 3*8 + aggregate.StateSize
)

// carrier returns the rule that holds the remnant.
func (r *remnant) carrier() rule {
	name := append(make([]byte, 0, remnantSize), remnantPrefix...)
	name = binary.LittleEndian.AppendUint64(name, uint64(r.oldest))
	name = binary.LittleEndian.AppendUint64(name, uint64(r.newest))
	name = binary.LittleEndian.AppendUint64(name, uint64(r.start))
	return newRule(string(r.AppendState(name)), r.Kind(), r.buckets)
}

// unpackRemnant returns the remnant if the rules consist of its carrier, and otherwise the rules. It ignores a remnant that is damaged.
func unpackRemnant(loaded []rule) ([]rule, *remnant) {
	if len(loaded) != 1 || loaded[0].open.start != noBucket || !strings.HasPrefix(loaded[0].dest, remnantPrefix) {
		return loaded, nil
	}
	carrier := &loaded[0]
	in := wire.NewReader([]byte(carrier.dest[len(remnantPrefix):]))
	r := &remnant{buckets: carrier.buckets, oldest: int64(in.Uint64()), newest: int64(in.Uint64())}
	r.start = int64(in.Uint64())
	var ok bool
	r.Accumulator, ok = aggregate.ReadState(&in, carrier.open.Kind())
	if !ok || !in.Done() || r.start < 0 || r.oldest < 0 || r.newest < 0 {
		return nil, nil
	}
	return nil, r
}
