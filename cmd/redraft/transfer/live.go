package transfer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	// maxLiveDifferences is the number of differing keys at which CompareLive stops. Confirming a difference takes several round trips.
	maxLiveDifferences = 100
	// rereadPause is the time between two reads of a key that the source is not writing. It lets both sides expire the same data.
	rereadPause = 30 * time.Millisecond
)

var errEnoughDifferences = errors.New("enough differences were found")

// A LiveComparison is the result of CompareLive.
type LiveComparison struct {
	Comparison
	changing map[int][]string // by database, the keys that the source wrote during every attempt to compare them

	// These are functions and not a *liveComparer, because each package that can reach the types of go-redis takes seconds longer to compile.
	comparePaused func(ctx context.Context, db int, keys []string) (differences int, err error)
	disconnect    func()
}

// A liveComparer compares keys that the source may be writing.
type liveComparer struct {
	comparer *comparer
	catchUp  func(context.Context) error

	mu       sync.Mutex
	changing map[int][]string // shared with the LiveComparison
}

// CompareLive is like Compare, for a source that clients are writing to. The source must be one server, which the target replicates.
// catchUp returns when the target has every write that the source had accepted before the call. Several goroutines call it.
//
// A key counts as equal as soon as one read finds it equal. It counts as different only if it differs after catchUp, while WATCH proves
// that the source has not written it. Any other key is changing, and left to [LiveComparison.CompareChanging]. The comparison stops after
// about 100 differences.
func CompareLive(ctx context.Context, o Options, catchUp func(context.Context) error, report func(difference string)) (*LiveComparison, error) {
	s, err := open(ctx, o)
	if err != nil {
		return nil, err
	}
	defer s.close()
	s.target.learnMembers(ctx)
	l := &liveComparer{comparer: &comparer{sides: s, report: report}, catchUp: catchUp, changing: map[int][]string{}}
	result := &LiveComparison{changing: l.changing, comparePaused: l.comparePaused, disconnect: s.close}
	result.Comparison, err = l.comparer.compareAll(ctx, l.visit)
	if errors.Is(err, errEnoughDifferences) {
		result.Differences = l.comparer.differing.len()
		return result, nil
	}
	return result, err
}

// pair returns a database of both sides. Unlike in Compare, a database that was empty at the source may have keys by now.
func (l *liveComparer) pair(db int) pair {
	p := l.comparer.pair(l.comparer.masters[0], db)
	p.live = true
	return p
}

func (l *liveComparer) visit(ctx context.Context, scanned pair, keys []string) error {
	p := l.pair(scanned.to.number)
	suspects, err := l.comparer.lastingDifferences(ctx, p, keys, l.catchUp)
	if err != nil {
		return err
	}
	for _, d := range suspects {
		if d.unsupported {
			l.comparer.record(p, []difference{d})
		} else if err := l.confirm(ctx, p, d.key); err != nil {
			return err
		}
		if l.comparer.differing.len() >= maxLiveDifferences {
			return errEnoughDifferences
		}
	}
	return nil
}

// confirm compares one key while the source watches it. If the key still differs, confirm records it as different or as changing.
func (l *liveComparer) confirm(ctx context.Context, p pair, key string) error {
	var found []difference
	var readErr error
	compared := false
	watchErr := p.from.client().Watch(ctx, func(tx *redis.Tx) error {
		readErr = l.catchUp(ctx)
		if readErr != nil {
			return readErr
		}
		found, readErr = l.comparer.lastingDifferences(ctx, p, []string{key}, pauseBeforeReread)
		compared = true
		_, err := tx.TxPipelined(ctx, func(pipe redis.Pipeliner) error { return pipe.Exists(ctx, key).Err() })
		return err
	}, key)
	switch {
	case readErr != nil:
		return readErr
	case compared && len(found) == 0:
	case watchErr == nil:
		l.comparer.record(p, found)
	default: // the key was written, or the source does not allow WATCH
		l.mu.Lock()
		defer l.mu.Unlock()
		l.changing[p.to.number] = append(l.changing[p.to.number], key)
	}
	return nil
}

// comparePaused compares keys while the source has paused its writes, and returns the number of new differences.
func (l *liveComparer) comparePaused(ctx context.Context, db int, keys []string) (int, error) {
	c := l.comparer
	found, err := c.lastingDifferences(ctx, l.pair(db), keys, pauseBeforeReread)
	if err != nil {
		return 0, err
	}
	before := c.differing.len()
	c.record(l.pair(db), found)
	return c.differing.len() - before, nil
}

func pauseBeforeReread(ctx context.Context) error {
	sleep(ctx, rereadPause)
	return context.Cause(ctx)
}

// Changing returns the number of keys that are not compared yet, because the source keeps writing them.
func (l *LiveComparison) Changing() (keys int) {
	for _, list := range l.changing {
		keys += len(list)
	}
	return keys
}

// CompareChanging compares the keys that Changing counts, and updates Differences. The source must have paused its writes, and the target
// must have caught up. If ctx ends first, the keys that were not compared are still counted by Changing.
func (l *LiveComparison) CompareChanging(ctx context.Context) error {
	defer l.disconnect()
	for _, db := range slices.Sorted(maps.Keys(l.changing)) {
		for len(l.changing[db]) > 0 {
			keys := l.changing[db][:min(chunkKeys, len(l.changing[db]))]
			differences, err := l.comparePaused(ctx, db, keys)
			if err != nil {
				return err
			}
			l.Differences += differences
			l.changing[db] = l.changing[db][len(keys):]
		}
	}
	return nil
}
