// Package diskspace calculates how much may still be written before the disks of a cluster are full. It does not look at any
// disk itself; package cluster does.
//
// Nodes of equal size have logs of equal size. So without care all disks fill up at the same entry, and none has room for the
// snapshot that would let the cluster go on. Therefore:
//
//  1. Each node reserves space for its next snapshot and two segments of the log (Usage).
//  2. It tells the leader how much may still be written without touching the reserve (Report).
//  3. From the reports, the leader calculates how much it may propose before a majority of the voters has no space left (Limits).
//  4. Beyond that limit the leader accepts only small proposals that do not make the data larger, such as deletes (Admission).
package diskspace

import "encoding/binary"

// Usage is how much space a node has, in bytes.
type Usage struct {
	// Free is the free space of the file system, excluding the space reserved for root, and Total its size. Total is 0 if the file system
	// does not say.
	Free, Total int64
	// Snapshot is the space that the next snapshot needs. While a snapshot is being written, it is the space for the remainder.
	Snapshot int64
	// Segment is the space that a new segment of the log takes.
	Segment int64
	// OtherGroups is the number of other groups on the disk, and OthersReserved the sum of their Need results.
	OtherGroups, OthersReserved int64
}

// Need returns how much is reserved for this group.
func (u *Usage) Need() int64 { return u.Snapshot + 2*u.Segment }

// Reserved returns the size of the reserve: the space that writes must leave free, for all groups together.
func (u *Usage) Reserved() int64 { return u.Need() + u.OthersReserved }

// Spare returns how much may be written. It is negative if too much was written already. It is half of the free space beyond the
// reserve, because what is written takes space in the log, and again in the next snapshot. The leaders of the groups on a disk do not know
// of each other's writes, so each group gets an equal share.
func (u *Usage) Spare() int64 { return (u.Free - u.Reserved()) / 2 / (1 + u.OtherGroups) }

// SpareForDeletes returns how much may be written by small proposals that do not make the data larger. They may use what is
// reserved for the snapshot, because in the end they free space.
func (u *Usage) SpareForDeletes() int64 { return u.Free/(1+u.OtherGroups) - u.Segment }

// Report is what a node tells others about its Usage.
type Report struct {
	// Known is false if the node runs an older version, which does not report its space.
	Known bool
	// Spare and SpareForDeletes are the results of the Usage methods with the same names.
	Spare, SpareForDeletes int64
}

// Report returns the report on u.
func (u *Usage) Report() Report {
	return Report{Known: true, Spare: u.Spare(), SpareForDeletes: u.SpareForDeletes()}
}

// Append appends the report to b, as two signed varints. It appends nothing if the report is not Known.
func (r Report) Append(b []byte) []byte {
	if !r.Known {
		return b
	}
	return binary.AppendVarint(binary.AppendVarint(b, r.Spare), r.SpareForDeletes)
}

// maxReported bounds the figures of other nodes, so that sums do not overflow.
const maxReported = 1 << 60

// OrUnlimited returns r if it is Known, and otherwise a report of more space than any disk has. Append writes nothing for a report
// that is not Known, so a message that has more fields after the report must use OrUnlimited.
func (r Report) OrUnlimited() Report {
	if r.Known {
		return r
	}
	return Report{Known: true, Spare: maxReported, SpareForDeletes: maxReported}
}

// DecodeReport decodes what Append has appended, and returns the bytes after it. If Append appended nothing, the report is not Known.
func DecodeReport(b []byte) (r Report, rest []byte) {
	spare, n := binary.Varint(b)
	if n <= 0 {
		return Report{}, nil
	}
	deletes, m := binary.Varint(b[n:])
	if m <= 0 {
		return Report{}, nil
	}
	bounded := func(v int64) int64 { return min(max(v, -maxReported), maxReported) }
	return Report{Known: true, Spare: bounded(spare), SpareForDeletes: bounded(deletes)}, b[n+m:]
}
