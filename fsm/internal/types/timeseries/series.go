package timeseries

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/value"
)

// The limits of a series. They bound the work of deleting or renaming it.
const (
	maxLabels = 4096
	maxRules  = 1024
)

// A series is the value of a key. Like a chunk.List, it is forked by assignment: its slices are replaced, and never changed in place. The
// exception is the rules of a draft, which has its own.
type series struct {
	module.Heap
	options
	samples chunk.List
	labels  []label

	// The links of the series. Any of them may no longer be in force; see module.Linked.
	source *string // the key whose rule writes to this series, or nil
	rules  []rule

	remnant *remnant // of the last source, or nil

	// derive computes these.
	tags, links []string
	bytes       int64 // without the samples
}

// options are the settings of a series that TS.ALTER can change.
type options struct {
	retention int64 // how much older than the last sample the others may be; 0 for any age
	chunkSize int   // bytes
	policy    policy

	// With the policy keepLast, a sample is dropped if it differs no more than this from the last one.
	ignoreTime  int64
	ignoreValue float64
}

// A policy says what happens to a sample whose timestamp exists already. The numbers are stored in RDB files.
type policy uint8

const (
	noPolicy policy = iota // ts-duplicate-policy decides
	block
	keepLast
	keepFirst
	keepMin
	keepMax
	keepSum
)

var policyNames = [...]string{"", "block", "last", "first", "min", "max", "sum"}

// resolve returns the value that is stored when next arrives for the timestamp of old. ok is false if the sample is refused.
func (p policy) resolve(old, next float64) (_ float64, ok bool) {
	switch {
	case p == block:
		return 0, false
	case math.IsNaN(next):
		return old, math.IsNaN(old) || p == keepFirst || p == keepLast
	case math.IsNaN(old):
		return next, p == keepFirst || p == keepLast
	case p == keepFirst, p == keepMin && old < next, p == keepMax && old > next:
		return old, true
	case p == keepSum:
		return old + next, true
	}
	return next, true
}

// A label is a name with a value. Both are parts of the tag under which the series is indexed.
type label struct{ tag, name, value string }

func newLabel[T string | []byte](name, value T) label {
	b := binary.AppendUvarint([]byte(codecName), uint64(len(name)))
	start := len(b)
	tag := string(append(append(b, name...), value...))
	return label{tag, tag[start:][:len(name)], tag[start+len(name):]}
}

// derive must be called after the labels, the links or the remnant have changed, or a rule has got its history.
func (s *series) derive() {
	const seriesBytes, labelBytes, linkBytes, ruleBytes = 144, 64, 16, 128
	s.bytes = seriesBytes + ruleBytes*int64(len(s.rules))
	if size := s.carrierSize(); size > 0 { // the histories count as the rule that they are saved as
		s.bytes += ruleBytes + linkBytes + int64(size)
	}
	if s.remnant != nil {
		s.bytes += ruleBytes + linkBytes + int64(remnantSize)
	}
	s.tags, s.links = nil, nil
	for _, l := range s.labels {
		s.tags = append(s.tags, l.tag)
		s.bytes += labelBytes + int64(len(l.tag))
	}
	slices.Sort(s.tags)
	s.tags = slices.Compact(s.tags)
	if len(s.rules) > 0 {
		s.tags = append(s.tags, module.TagLinked)
	}
	if s.source != nil {
		s.links = append(s.links, *s.source)
	}
	for i := range s.rules {
		s.links = append(s.links, s.rules[i].dest)
	}
	for _, key := range s.links {
		s.bytes += linkBytes + int64(len(key))
	}
}

// hasLabels reports whether the series has all the given labels.
func (s *series) hasLabels(labels []label, work module.Meter) bool {
	work.Spend(workLabel * int64(len(s.labels)+len(labels)))
	tags := map[string]bool{}
	for _, l := range s.labels {
		tags[l.tag] = true
	}
	return !slices.ContainsFunc(labels, func(l label) bool { return !tags[l.tag] })
}

// oldest returns the lowest timestamp that the retention allows. Older samples count as deleted, and stay until their chunk is removed.
func (s *series) oldest() int64 {
	if s.retention == 0 {
		return 0
	}
	return max(0, s.samples.Last().Time-s.retention)
}

// isNewer reports whether a time is after that of all samples.
func (s *series) isNewer(time int64) bool {
	return s.samples.Len() == 0 || time > s.samples.Last().Time
}

// ignores reports whether a sample is so close to the last one that it is dropped.
func (s *series) ignores(next chunk.Sample, p policy) bool {
	last := s.samples.Last()
	return p == keepLast && s.samples.Len() > 0 && next.Time >= last.Time && next.Time-last.Time <= s.ignoreTime &&
		math.Abs(next.Value-last.Value) <= s.ignoreValue
}

// put stores a sample, or returns false if the policy refuses it.
func (s *series) put(next chunk.Sample, p policy, work module.Meter) bool {
	if s.isNewer(next.Time) {
		work.Spend(chunk.WorkAppend)
		oldest := s.oldest()
		if s.samples.Append(next, s.chunkSize) && oldest > 0 {
			s.trim(oldest, work)
		}
		return true
	}
	if old, found := s.samples.Get(next.Time, work); found {
		var ok bool
		next.Value, ok = p.resolve(old, next.Value)
		if !ok {
			return false
		}
	}
	s.samples.Put(next, s.chunkSize, work)
	return true
}

// trim removes chunks whose samples are all older than a time.
func (s *series) trim(time int64, work module.Meter) {
	const maxRuleWork = 1 << 20
	maxSamples := math.MaxInt
	if s.hasHistory() {
		maxSamples = maxRuleWork / len(s.rules)
	}
	if end := s.samples.Expired(time, maxSamples); end >= 0 {
		s.remove(end, work)
	}
}

// remove removes expired samples up to and including a time, and returns their number. The histories of the rules take over their share of
// the buckets.
func (s *series) remove(end int64, work module.Meter) int {
	if s.hasHistory() {
		for old := range s.samples.Samples(0, end, false, work) {
			work.Spend(int64(len(s.rules)))
			for i := range s.rules {
				if r := &s.rules[i]; r.hasHistory {
					r.forget(old)
				}
			}
		}
	}
	return s.samples.Delete(0, end, work)
}

// stored returns all samples, including those that the retention hides and has not removed yet.
func (s *series) stored(work module.Meter) aggregate.Source {
	return func(from, to int64, reverse bool) iter.Seq[chunk.Sample] {
		return s.samples.Samples(from, to, reverse, work)
	}
}

// retained returns the samples that are within the retention.
func (s *series) retained(work module.Meter) aggregate.Source {
	return func(from, to int64, reverse bool) iter.Seq[chunk.Sample] {
		return s.samples.Samples(max(from, s.oldest()), to, reverse, work)
	}
}

// Tags implements module.Tagged.
func (s *series) Tags() []string { return s.tags }

// Links implements module.Linked.
func (s *series) Links() []string { return s.links }

// Relink implements module.Linked.
func (s *series) Relink(rename func(key string) (string, bool)) {
	if s.source != nil {
		key, keep := rename(*s.source)
		s.source = nil
		if keep {
			s.source = &key
		} else {
			s.remnant = nil
		}
	}
	var kept []rule
	for _, r := range s.rules {
		if key, keep := rename(r.dest); keep {
			r.dest = key
			kept = append(kept, r)
		}
	}
	s.rules = kept
	s.derive()
}

// Clone implements module.Linked.
func (s *series) Clone() module.Linked { return new(*s) }

// Len returns the number of chunks. Commands and copies handle the samples chunk by chunk.
func (s *series) Len() int { return s.samples.ChunkCount() }

// Bytes implements value.Large.
func (s *series) Bytes() int64 { return s.bytes + s.samples.Bytes() }

// Fork implements value.Large.
func (s *series) Fork(*value.Memory) value.Large { return new(*s) }

// CopyTo implements value.Large.
func (s *series) CopyTo(*value.Memory, value.Cells) value.Large {
	c := *s
	c.samples = s.samples.Copy()
	return &c
}
