package bucket

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// The directories of a group, and the layouts of the names in them. Each name begins with an index, so a listing is in the order of the log.
const (
	groupDirPrefix = "group-"
	segmentDir     = "log/"
	baseDir        = "base/"
	endDir         = "end/"

	segmentLayout = "%020d-%d-%d-%d-%016x-%016x.entries"
	baseLayout    = "%020d-%d.rdb"
	endLayout     = "%020d"
)

// GroupDir returns the prefix of a group's objects. It ends with a slash.
func GroupDir(branch string, group int) string {
	return branch + "/" + groupDirPrefix + strconv.Itoa(group) + "/"
}

// A Sum is the checksum of a chain's entries, from its start up to some entry. It does not depend on where the segments were cut, so two
// nodes that upload the same entries get the same sums. A chain starts with 0.
type Sum uint64

// Next returns the sum after one more entry. frame is that entry as archive.AppendEntry encodes it.
func (s Sum) Next(frame []byte) Sum { return Sum(xxh3.HashSeed(frame, uint64(s))) }

// A Segment is an object with consecutive entries of a group, in the format of package archive.
type Segment struct {
	objects.Object
	First, Last uint64 // the indexes of its first and last entry
	Start       uint64 // the index of the first entry of its chain
	Time        int64  // the latest timestamp in the chain so far, in ms since the epoch; 0 if the chain has no command yet
	Before, Sum Sum    // the sums before its first entry, and after its last
}

// NameIn returns the name that the segment gets in a group's directory.
func (s Segment) NameIn(groupDir string, encrypted bool) string {
	name := fmt.Sprintf(segmentLayout, s.Last, s.First, s.Start, s.Time, s.Before, s.Sum)
	return withSuffix(groupDir+segmentDir+name, encrypted)
}

// IsSegmentName reports whether name, without its directories, is that of a segment.
func IsSegmentName(name string) bool {
	_, ok := parseSegment("", objects.Object{Name: segmentDir + name})
	return ok
}

// parseSegment describes an object in a group's directory. ok is false if it is not a segment.
func parseSegment(groupDir string, o objects.Object) (s Segment, ok bool) {
	s.Object = o
	name, encrypted := strings.CutSuffix(strings.TrimPrefix(o.Name, groupDir+segmentDir), encryption.Suffix)
	_, err := fmt.Sscanf(name, segmentLayout, &s.Last, &s.First, &s.Start, &s.Time, &s.Before, &s.Sum)
	inOrder := 0 < s.Start && s.Start <= s.First && s.First <= s.Last
	return s, err == nil && inOrder && s.NameIn(groupDir, encrypted) == o.Name
}

// A Base is an object with a base backup of a group.
type Base struct {
	objects.Object
	Index uint64 // the last entry that it includes
	Time  int64  // the timestamp of that entry, in ms since the epoch
}

// NameIn returns the name that the base backup gets in a group's directory.
func (b Base) NameIn(groupDir string, encrypted bool) string {
	return withSuffix(groupDir+baseDir+fmt.Sprintf(baseLayout, b.Index, b.Time), encrypted)
}

// parseBase describes an object in a group's directory. ok is false if it is not a base backup.
func parseBase(groupDir string, o objects.Object) (b Base, ok bool) {
	b.Object = o
	name, encrypted := strings.CutSuffix(strings.TrimPrefix(o.Name, groupDir+baseDir), encryption.Suffix)
	_, err := fmt.Sscanf(name, baseLayout, &b.Index, &b.Time)
	return b, err == nil && b.NameIn(groupDir, encrypted) == o.Name
}

// An End is an object that marks where the log of a dropped group ends. The group had given away all its slots by then.
type End struct {
	objects.Object
	Index uint64 // the last entry
}

// NameIn returns the name that the end mark gets in a group's directory.
func (e End) NameIn(groupDir string, encrypted bool) string {
	return withSuffix(groupDir+endDir+fmt.Sprintf(endLayout, e.Index), encrypted)
}

// parseEnd describes an object in a group's directory. ok is false if it is not an end mark.
func parseEnd(groupDir string, o objects.Object) (e End, ok bool) {
	e.Object = o
	name, encrypted := strings.CutSuffix(strings.TrimPrefix(o.Name, groupDir+endDir), encryption.Suffix)
	_, err := fmt.Sscanf(name, endLayout, &e.Index)
	return e, err == nil && e.NameIn(groupDir, encrypted) == o.Name
}

func withSuffix(name string, encrypted bool) string {
	if encrypted {
		return name + encryption.Suffix
	}
	return name
}

// FormatTime formats a timestamp of the log for users.
func FormatTime(timestamp int64) string {
	return time.UnixMilli(timestamp).UTC().Format("2006-01-02T15:04:05.000Z")
}
