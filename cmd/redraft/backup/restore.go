package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/internal/bucket"
)

// TimeLayout is how the time of an entry is shown. time.RFC3339 parses it.
const TimeLayout = "2006-01-02T15:04:05.000Z07:00"

// Target says which state is wanted. At most one of Index and Time is set. The zero value is the latest state that the catalog has.
type Target struct {
	Index uint64    // all entries up to this one
	Time  time.Time // all entries with a timestamp up to this one
	Group int       // the group whose log Index refers to
}

func (t Target) isLatest() bool { return t.Index == 0 && t.Time.IsZero() }

// limits returns the highest index and timestamp that are wanted.
func (t Target) limits() (index uint64, timestamp int64) {
	if t.Time.IsZero() {
		return cmp.Or(t.Index, math.MaxUint64), math.MaxInt64
	}
	return math.MaxUint64, t.Time.UnixMilli()
}

// Replay brings the Machine of one group to the state of a target. Target.Group says which group that is.
type Replay struct {
	Catalog *Catalog
	Target  Target
	// Machine has to be empty. It must not be used after an error.
	Machine cluster.Machine
	// Skip names entries that are left out, in addition to those that the cluster has skipped.
	Skip []string
	// Reading is called before a base backup of size bytes is loaded, and returns the reader that is used instead of r.
	Reading func(base Info, r io.Reader, size int64) io.Reader
	// Applied is called after each entry, and Warn for each damaged file.
	Applied func(index uint64)
	Warn    func(error)

	flush *cluster.KeptFlush // if it is set, the entry at Target.Index is applied only up to this flush
}

// Result describes the state that Run has reached.
type Result struct {
	Base  Info      // the zero value if the archive was applied from its first entry
	Index uint64    // the index of the last entry
	Time  time.Time // its timestamp
	Group int

	reach     int64 // the group is known to have no entry after Index up to this time, in ms since the epoch
	endsEarly bool  // the files end before the target. The state is valid, although there is an error
}

// Run loads the newest undamaged base backup that is not after the target, and applies the entries from there up to the target. It returns
// an error if one of those entries is missing or damaged, or if the archive ends before the target.
func (r *Replay) Run(ctx context.Context) (Result, error) {
	for _, err := range r.Catalog.damaged {
		r.Warn(err)
	}
	return r.run(ctx)
}

// run is like Run, but without the warnings about the catalog.
func (r *Replay) run(ctx context.Context) (Result, error) {
	files := r.Catalog.groups[r.Target.Group]
	if files == nil {
		return Result{}, errors.New("there are no files of this group")
	}
	entries := newGroupReader(ctx, files, r.Warn)
	defer entries.close()
	base := r.loadBase(ctx, entries.bases)
	result := Result{Base: base, Index: base.Index, Group: r.Target.Group}
	err := ctx.Err()
	if err != nil {
		return result, err
	}
	if base.Groups > 0 && r.Target.Index != base.Index {
		if _, err := entries.read(base.Index + 1); !errors.Is(err, io.EOF) || !r.Target.isLatest() {
			return result, fmt.Errorf("the cluster was spread, so no archive continues its backup %s: load that file with "+
				"`redraft --restore FILE`, or name only archives with --from", base.Path)
		}
	}
	result.Index, err = r.apply(ctx, entries, base.Index)
	result.Time = time.UnixMilli(r.Machine.Clock()).UTC()
	result.reach = max(r.Machine.Clock(), entries.reach(result.Index))
	_, wanted := r.Target.limits()
	// A bucket lists the time of the last entry before a gap or the end as restorable, so that time counts as reached.
	isAtListedEnd := files.source != nil && wanted <= r.Machine.Clock()
	if errors.Is(err, bucket.ErrGap) && (isAtListedEnd || endsBeforeGap(files.source, result.Index)) {
		err = io.EOF
	}
	if errors.Is(err, io.EOF) && (isAtListedEnd || wanted <= entries.reach(result.Index)) {
		err = nil
	}
	result.endsEarly = errors.Is(err, io.EOF) && !r.Target.isLatest()
	return result, r.explain(result, err)
}

// endsBeforeGap reports whether a gap after the entry at index is the end of what can be restored. That is so if the checkpoint comes before
// the gap: the uploads had resumed, but the cluster stopped before a base backup could close the gap.
func endsBeforeGap(source *bucket.Source, index uint64) bool {
	return source.Confirmed.Time != 0 && index >= source.Confirmed.Index
}

// loadBase loads the first suitable backup in bases, which must be ordered newest first. It returns the zero value if no backup is
// suitable.
func (r *Replay) loadBase(ctx context.Context, bases []Info) Info {
	maxIndex, maxTime := r.Target.limits()
	if r.flush != nil {
		maxIndex-- // the base must precede the entry with the flush
	}
	for _, base := range bases {
		afterTarget := base.Index > maxIndex || base.Time.UnixMilli() > maxTime
		superseded := base.Groups > 0 && r.Catalog.hasLogsOfGroups()
		if afterTarget || superseded {
			continue
		}
		err := r.load(ctx, base)
		if err == nil || ctx.Err() != nil {
			return base
		}
		r.Warn(naming(base.Path, err))
	}
	return Info{}
}

func (r *Replay) load(ctx context.Context, base Info) error {
	content, size, err := r.Catalog.openBase(ctx, base)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }() // it was only read
	return r.Machine.Restore(r.Reading(base, content, size))
}

// apply applies the entries after lastIndex, and returns the index of the last entry that it applied. It returns io.EOF if the archive ends
// before the target is known to be reached.
func (r *Replay) apply(ctx context.Context, entries *groupReader, lastIndex uint64) (uint64, error) {
	maxIndex, maxTime := r.Target.limits()
	skipped, err := entries.skipped(lastIndex + 1)
	if err != nil {
		return lastIndex, err
	}
	skipped = append(skipped, r.Skip...)
	machine := r.Machine
	if r.flush != nil {
		machine = beforeFlush{machine, r.flush}
	}
	for lastIndex < maxIndex && ctx.Err() == nil {
		e, err := entries.read(lastIndex + 1)
		if err != nil {
			return lastIndex, err
		}
		late, err := cluster.ApplyArchived(machine, e, skipped, maxTime)
		if late || err != nil {
			return lastIndex, err
		}
		lastIndex = e.Index
		r.Applied(lastIndex)
	}
	return lastIndex, ctx.Err()
}

// explain turns the error of apply into an error that tells the user what to do.
func (r *Replay) explain(reached Result, err error) error {
	at := fmt.Sprintf("entry %d of %s", reached.Index, reached.Time.Format(TimeLayout))
	ended := errors.Is(err, io.EOF)
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case r.Machine.Clock() == 0 && err == nil:
		return errors.New("the target is before the first write of the cluster: choose a later one, and check the zone of a time")
	case err != nil && len(r.Catalog.groups[reached.Group].histories) > 0 && !(ended && r.Target.isLatest()):
		if ended {
			return fmt.Errorf("the files end with %s, before the target: choose a node that is up to date, or use --to-latest", at)
		}
		return fmt.Errorf("%w: choose a later target, or add the directory of another node or an archive", err)
	case r.Catalog.bucket != nil && ended && !r.Target.isLatest():
		return fmt.Errorf("the archive ends with %s, before the target: `redraft restore --list` shows what can be restored", at)
	case r.Catalog.bucket != nil && !ended && err != nil && reached.Index == 0:
		return fmt.Errorf("no base backup from before the target can be read, and neither can the first entry: %w", err)
	case r.Catalog.bucket != nil && !ended && err != nil:
		return fmt.Errorf("%w. The last state before that is %s", err, at)
	case reached.Index == 0:
		if ended {
			err = errors.New("there are no entries")
		}
		return fmt.Errorf("no undamaged backup is old enough for the target, and the archive does not begin with the cluster: %w. "+
			"The files are of cluster %s", err, r.Catalog.describe())
	case err == nil || (ended && r.Target.isLatest()):
		return nil
	case ended:
		return fmt.Errorf("the archive ends with %s, before the target: add the archives of other nodes, "+
			"or use --to-latest to get all that is there", at)
	}
	return fmt.Errorf("%w. The last state before that is %s: add the archives of other nodes, or use --to-index %s",
		err, at, EntryName(reached.Group, reached.Index))
}

// EntryName returns how users name an entry: INDEX in group 0, and GROUP/INDEX in a data group.
func EntryName(group int, index uint64) string {
	if group == 0 {
		return strconv.FormatUint(index, 10)
	}
	return fmt.Sprintf("%d/%d", group, index)
}
