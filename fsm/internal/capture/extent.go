package capture

import (
	"encoding/binary"
	"errors"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/wire"
)

// Retention says how much of the feed is kept. A record is dropped as soon as it is beyond either limit.
type Retention struct {
	Bytes  int64 // 0 switches the feed off
	Millis int64
}

// segmentsPerLimit is the number of segments into which each limit is divided. The feed is dropped a segment at a time.
const segmentsPerLimit = 16

// An Extent is the replicated state of a group's feed. The zero value is a feed that has never been on.
type Extent struct {
	On       bool
	End      uint64
	History  changefeed.History // at End
	Serial   uint64             // see changefeed.Position; it advances even while the feed is off
	segments []segment          // the oldest first
	renewals renewals
}

// A segment has the records of consecutive entries.
type segment struct {
	start       uint64
	first, last int64 // the times of its first and last records
}

// Start returns the oldest offset that is kept.
func (x *Extent) Start() uint64 {
	if len(x.segments) == 0 {
		return x.End
	}
	return x.segments[0].start
}

// Due returns the time at which a segment is next to be dropped, or a renewed key to be recorded, in ms since the epoch. It returns 0 if
// there is nothing to do.
func (x *Extent) Due(keep Retention) int64 {
	due := x.dropTime(keep)
	if waiting := x.renewals.queue; len(waiting) > 0 && (due == 0 || waiting[0].due < due) {
		return waiting[0].due
	}
	return due
}

// dropTime returns the time at which the oldest segment is to be dropped, or 0 if there are no segments.
func (x *Extent) dropTime(keep Retention) int64 {
	if len(x.segments) == 0 {
		return 0
	}
	return x.segments[0].last + keep.Millis
}

// Interrupt makes all cursors invalid, because the data has changed in a way that the feed does not show. The offsets jump past any
// offset that a node may have handed out for an entry that the other nodes have skipped.
func (x *Extent) Interrupt() {
	const jump = 1 << 40
	x.End += jump
	x.segments = nil
}

// Switch switches the feed on or off. neverHadKeys says that the group has never had a key. In that case the offsets are left unchanged, so
// that its consumers can begin at offset 0.
func (x *Extent) Switch(on, neverHadKeys bool) {
	x.On = on
	x.renewals = renewals{}
	if !neverHadKeys {
		x.End++
		x.History = 0
		x.segments = nil
	}
}

// BeginHistory gives the feed a History if it is on and does not have one yet. The random seed of an entry stands in for everything that
// happened to the data earlier and is not in the feed.
func (x *Extent) BeginHistory(seed uint64) {
	if x.On && x.History == 0 {
		x.History = max(1, changefeed.History(seed))
	}
}

// segmentAt returns the start of the segment that the records of a new entry belong to.
func (x *Extent) segmentAt(now int64, keep Retention) uint64 {
	if n := len(x.segments); n > 0 {
		s := x.segments[n-1]
		if int64(x.End-s.start) < keep.Bytes/segmentsPerLimit && now-s.first < keep.Millis/segmentsPerLimit {
			return s.start
		}
	}
	return x.End
}

// grow adds the records of an entry to the segment that begins at start.
func (x *Extent) grow(start, end uint64, now int64) {
	if start == x.End {
		x.segments = append(x.segments, segment{start: start, first: now})
	}
	x.End = end
	x.segments[len(x.segments)-1].last = now
}

// trim drops the segments that are too old, and those that can go while still leaving at least keep.Bytes of the feed.
func (x *Extent) trim(now int64, keep Retention) {
	for len(x.segments) > 0 {
		tooOld := x.dropTime(keep) <= now
		enoughWithout := len(x.segments) > 1 && int64(x.End-x.segments[1].start) >= keep.Bytes
		if !tooOld && !enoughWithout {
			return
		}
		x.segments = x.segments[1:]
	}
}

// The flags in the first byte of an encoded Extent.
const (
	flagOn      = 1
	flagHistory = 2
	flagSerial  = 4
	flagRenewed = 8
)

// Encode returns the extent for a snapshot, or nil for the zero value.
func (x *Extent) Encode() []byte {
	b := []byte{0}
	if x.On {
		b[0] = flagOn
	} else if x.End == 0 && x.History == 0 && x.Serial == 0 {
		return nil
	}
	b = binary.AppendUvarint(b, x.End)
	if x.History != 0 {
		b[0] |= flagHistory
		b = binary.AppendUvarint(b, uint64(x.History))
	}
	if x.Serial != 0 {
		b[0] |= flagSerial
		b = binary.AppendUvarint(b, x.Serial)
	}
	if len(x.renewals.queue) > 0 {
		b[0] |= flagRenewed
		b = x.renewals.encode(b)
	}
	for _, s := range x.segments {
		for _, n := range [...]uint64{s.start, uint64(s.first), uint64(s.last)} {
			b = binary.AppendUvarint(b, n)
		}
	}
	return b
}

// Decode reads what Encode has returned.
func (x *Extent) Decode(b []byte) error {
	r := wire.NewReader(b)
	flags := r.Byte()
	*x = Extent{On: flags&flagOn != 0, End: r.Uvarint()}
	if flags&flagHistory != 0 {
		x.History = changefeed.History(r.Uvarint())
	}
	if flags&flagSerial != 0 {
		x.Serial = r.Uvarint()
	}
	if flags&flagRenewed != 0 {
		x.renewals.decode(&r)
	}
	for minStart := uint64(0); r.Len() > 0; {
		s := segment{r.Uvarint(), int64(r.Uvarint()), int64(r.Uvarint())}
		if s.start < minStart || s.start >= x.End {
			return errors.New("the segments of the change feed are out of order")
		}
		x.segments = append(x.segments, s)
		minStart = s.start + 1
	}
	if !r.Done() {
		return errors.New("it is incomplete")
	}
	return nil
}
