package wal

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/hashicorp/raft-wal/types"
)

// Segment is a file of a log.
type Segment struct {
	First uint64 // index of its first entry
	Bytes int64  // size on disk
}

// Segments lists the segments of the log in dir, the oldest first.
func Segments(dir string) ([]Segment, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var list []Segment
	for _, f := range files {
		first, _, ok := parseName(f.Name())
		if !ok {
			continue
		}
		info, err := f.Info()
		if err != nil {
			continue // removed meanwhile
		}
		list = append(list, Segment{first, info.Size()})
	}
	slices.SortFunc(list, func(a, b Segment) int { return cmp.Compare(a.First, b.First) })
	return list, nil
}

// parseName parses the name of a segment: the index of its first entry, and its id. A newer segment has a higher id. ok is false if name is
// not a segment's name.
func parseName(name string) (first, id uint64, ok bool) {
	n, _ := fmt.Sscanf(name, "%020d-%016x.wal", &first, &id)
	return first, id, n == 2 && strings.HasSuffix(name, ".wal")
}

// segmentSizes gives each new segment the size that Options.SegmentBytes returns at that moment, although raft-wal uses one size for all
// segments.
//
// The size is chosen when the segment is first written to the list of segments. It stays in that list, because the file is compared with it
// at the next start. No lock is needed, since raft-wal never makes these calls concurrently.
type segmentSizes struct {
	next func() int64      // the size of a new segment
	byID map[uint64]uint32 // the size of each segment in the list
}

// load notes the sizes in a list that was read.
func (s *segmentSizes) load(list types.PersistentState) {
	s.byID = map[uint64]uint32{}
	for _, info := range list.Segments {
		s.byID[info.ID] = info.SizeLimit
	}
}

// apply returns a copy of list, which is about to be written, with the size of each segment filled in.
func (s *segmentSizes) apply(list types.PersistentState) types.PersistentState {
	list.Segments = slices.Clone(list.Segments)
	byID := make(map[uint64]uint32, len(list.Segments))
	for i := range list.Segments {
		info := &list.Segments[i]
		if size, ok := s.byID[info.ID]; ok {
			info.SizeLimit = size
		} else {
			info.SizeLimit = uint32(min(int64(info.SizeLimit), s.next()))
		}
		byID[info.ID] = info.SizeLimit
	}
	s.byID = byID
	return list
}

// segmentFiler makes the files of segments, each with its own size.
type segmentFiler struct {
	types.SegmentFiler
	sizes   *segmentSizes
	created func()
}

// Create makes a segment that is in the list already.
func (f *segmentFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	if size, ok := f.sizes.byID[info.ID]; ok {
		info.SizeLimit = size
	}
	w, err := f.SegmentFiler.Create(info)
	f.created()
	return w, err
}
