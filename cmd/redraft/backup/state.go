package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A State is an earlier state of a cluster, as far as a Rebuild could reconstruct it.
type State struct {
	catalog  *Catalog
	groups   []*groupState // each slot is taken from the first group that has it
	failures []error       // the errors of the groups that are left out

	// needsSlots is set if the state must contain all slots, and needsRoot if it must contain group 0. The state before a flush may need
	// only one of the two, because a flush may affect only database 0, or only other databases.
	needsSlots, needsRoot bool
}

// group returns the first state of a group, or nil.
func (s *State) group(number int) *groupState {
	if i := slices.IndexFunc(s.groups, func(g *groupState) bool { return g.Group == number }); i >= 0 {
		return s.groups[i]
	}
	return nil
}

// missing returns the slots that no group has.
func (s *State) missing() slots.Set {
	missing := slots.All()
	for _, g := range s.groups {
		missing = missing.Minus(g.slots)
	}
	return missing
}

// used returns the group states that contribute to the result. It always returns at least one state.
func (s *State) used() (used []*groupState) {
	missing := slots.All()
	for _, g := range s.groups {
		if g == s.group(0) || !g.slots.Intersect(missing).IsEmpty() {
			used = append(used, g)
			missing = missing.Minus(g.slots)
		}
	}
	if len(used) == 0 {
		return s.groups[:1]
	}
	return used
}

// Groups returns the entry that each contributing group was brought to, in the order of the groups' numbers.
func (s *State) Groups() (results []Result) {
	for _, g := range s.used() {
		if g == s.group(g.Group) {
			results = append(results, g.Result)
		}
	}
	slices.SortFunc(results, func(a, b Result) int { return a.Group - b.Group })
	return results
}

// Check returns an error if the state lacks keys, because the files of some groups were missing.
func (s *State) Check() error {
	var lines []string
	if missing := s.missing(); s.needsSlots && !missing.IsEmpty() {
		lines = append(lines, fmt.Sprintf("the cluster was spread, and the files lack %d slots (%.200s)", missing.Len(), missing.String()))
	}
	if s.needsRoot && s.group(0) == nil {
		lines = append(lines, "the files lack group 0")
	}
	if len(lines) == 0 {
		return nil
	}
	for _, err := range s.failures {
		lines = append(lines, err.Error())
	}
	return errors.New(strings.Join(lines, "; "))
}

// Merge combines the state into a single RDB file in Rebuild.Dir, and returns the file's path. The State must not be used afterwards.
func (s *State) Merge() (path string, err error) {
	used := s.used()
	if len(used) == 1 {
		return used[0].path, nil
	}
	file, err := os.CreateTemp(filepath.Dir(used[0].path), "merged")
	if err != nil {
		return "", err
	}
	err = s.write(file)
	err = errors.Join(err, file.Close())
	for _, g := range s.groups {
		err = errors.Join(err, os.Remove(g.path))
	}
	return file.Name(), err
}

// Export writes the state to an RDB file, in the same way as Write. If slots are missing, the file says so, and no cluster can be created
// from it.
func (s *State) Export(ctx context.Context, path string) (Info, error) {
	return new(Access).Export(ctx, s, path)
}

// Export is like State.Export, but writes in the same way as the method Write.
func (a *Access) Export(ctx context.Context, s *State, target string) (Info, error) {
	fields := [][2]string{{auxExport, "1"}}
	if missing := s.missing(); !missing.IsEmpty() {
		fields = append(fields, [2]string{auxOwnership, string((&ownership.State{Owned: slots.All().Minus(missing)}).Encode())})
	}
	r, w := io.Pipe()
	defer func() { _ = r.Close() }() // unblocks the goroutine below if Write returns early
	go func() { w.CloseWithError(s.write(w, fields...)) }()
	return a.Write(ctx, target, r, s.size())
}

// size returns an upper bound of the size of the state's file, in bytes.
func (s *State) size() (total int64) {
	for _, g := range s.used() {
		if info, err := os.Stat(g.path); err == nil { // writing the state reports the error
			total += info.Size()
		}
	}
	return total
}

// write writes the state in the format of a sharded cluster's backup, and adds the given auxiliary fields.
func (s *State) write(w io.Writer, fields ...[2]string) error {
	var all groupSnapshots
	defer func() { all.close() }()
	for _, g := range s.used() {
		file, err := os.Open(g.path)
		if err != nil {
			return err
		}
		p, err := readHead(file)
		p.file, p.owned = file, g.slots
		all = append(all, p)
		if err != nil {
			return err
		}
	}
	all.assign()
	return all.write(w, s.catalog.Cluster, fields...)
}
