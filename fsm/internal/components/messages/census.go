package messages

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"

	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/ordered"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/snapshot"
)

// A census has the number of subscribers of each channel and pattern on all nodes, as the group's leader has last reported it. It is
// replicated, so that PUBLISH has the same reply on all nodes in a script, and with a RAFT ONCE token.
//
// Each group has a census, so it stores digests instead of the names of channels.
type census struct {
	channels ordered.Map[channelDigest, int]
	patterns ordered.Map[string, int]
	bytes    int64
}

// A channelDigest identifies a channel or a shard channel.
type channelDigest uint64

func digestOf(channel []byte, shard bool) channelDigest {
	sum := sha256.Sum256(channel)
	if shard {
		return channelDigest(binary.LittleEndian.Uint64(sum[8:]))
	}
	return channelDigest(binary.LittleEndian.Uint64(sum[:]))
}

// The approximate memory of a channel, and of a pattern without its name, in bytes.
const (
	channelBytes = 32
	patternBytes = 48
)

func newCensus() *census {
	return &census{channels: ordered.NewMap[channelDigest, int](), patterns: ordered.NewMap[string, int]()}
}

func censusOf(st *state.State) *census { return state.Of[census](st) }

// receivers returns how many subscriptions a message matches. It counts the work of comparing patterns in meter.
func (c *census) receivers(p *Publication, meter *call.Meter) (n int) {
	if c.channels.Len() > 0 {
		meter.Spend(call.WorkFind + int64(len(p.Channel)/call.DigitsPerUnit))
		n, _ = ordered.Lookup(c.channels, digestOf(p.Channel, p.Shard))
	}
	if p.Shard {
		return n
	}
	const comparedPerUnit = 4 // bytes
	ordered.ScanMap(c.patterns, func(pattern string, subscribers int) bool {
		limit := min(meter.Budget+1, 1<<28) * comparedPerUnit
		matches, compared := glob.MatchWithin([]byte(pattern), p.Channel, int(limit))
		meter.Spend(call.WorkVisit + int64(len(pattern)/call.BytesPerUnit+compared/comparedPerUnit))
		if matches {
			n += subscribers
		}
		return true
	})
	return n
}

// A record is the encoding of one number. It begins with one of these bytes, and ends with the number of subscribers as a varint.
const (
	recordOfChannel = 'c' // the digest follows, in 8 bytes
	recordOfPattern = 'p' // the pattern follows, as a byte string
)

func appendChannel(dst []byte, digest channelDigest, subscribers int) []byte {
	dst = binary.LittleEndian.AppendUint64(append(dst, recordOfChannel), uint64(digest))
	return binary.AppendUvarint(dst, uint64(subscribers))
}

func appendPattern(dst []byte, pattern string, subscribers int) []byte {
	dst = wire.AppendBytes(append(dst, recordOfPattern), pattern)
	return binary.AppendUvarint(dst, uint64(subscribers))
}

var errRecords = errors.New("the numbers of subscribers cannot be read")

// update stores the numbers in records. It stops at the first damaged record.
func (c *census) update(records []byte) error {
	for r := wire.NewReader(records); r.Len() > 0; {
		switch r.Byte() {
		case recordOfChannel:
			digest := channelDigest(r.Uint64())
			c.bytes += setNumber(c.channels, digest, &r) * channelBytes
		case recordOfPattern:
			pattern := string(r.Bytes())
			c.bytes += setNumber(c.patterns, pattern, &r) * int64(patternBytes+len(pattern))
		default:
			return errRecords
		}
		if r.Failed() {
			return errRecords
		}
	}
	return nil
}

// setNumber reads the number of subscribers for a key, and stores it. It returns by how many keys numbers has grown: 1, 0 or -1.
func setNumber[K channelDigest | string](numbers ordered.Map[K, int], key K, r *wire.Reader) (grown int64) {
	before := numbers.Len()
	if subscribers := int(uint32(r.Uvarint())); subscribers > 0 {
		numbers.Set(key, subscribers)
	} else {
		numbers.Delete(key)
	}
	return int64(numbers.Len() - before)
}

const fieldCensus = "redraft-subscribers"

func section() state.Section {
	return state.Section{
		New:    func(*state.State) any { return newCensus() },
		Fields: []state.Field{{Name: fieldCensus, Borrows: true, Load: func(st *state.State, value []byte) error { return censusOf(st).update(value) }}},
		Freeze: freeze,
		Bytes:  func(st *state.State) int64 { return censusOf(st).bytes },
	}
}

func freeze(st *state.State) state.Frozen {
	c := censusOf(st)
	frozen := &census{channels: ordered.CopyMap(c.channels), patterns: ordered.CopyMap(c.patterns)}
	return state.Frozen{Save: frozen.save}
}

// save writes the records, in fields of about 32 KiB.
func (c *census) save(out *snapshot.Writer) {
	const fieldBytes = 32 << 10
	var records []byte
	flush := func(atLeast int) {
		if len(records) >= atLeast {
			out.Aux(fieldCensus, records)
			records = records[:0]
		}
	}
	ordered.ScanMap(c.channels, func(digest channelDigest, subscribers int) bool {
		records = appendChannel(records, digest, subscribers)
		flush(fieldBytes)
		return true
	})
	ordered.ScanMap(c.patterns, func(pattern string, subscribers int) bool {
		records = appendPattern(records, pattern, subscribers)
		flush(fieldBytes)
		return true
	})
	flush(1)
}
