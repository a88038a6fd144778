package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redraftdb/redraft/snapshot/meter"
)

// The values of ImportOptions.Changes.
const (
	ByAuto      = "auto"    // use events if they are on or can be enabled; otherwise compare
	ByEvents    = "events"  // use events or fail; if the setting cannot be read, assume that they are on
	ByComparing = "compare" // compare keys, without changing the source's configuration
)

// followPause is the time between two passes while the import follows the source.
const followPause = 250 * time.Millisecond

// ImportOptions are the options of Import.
type ImportOptions struct {
	Options
	// Selection restricts the import. Other keys of the target are neither changed nor deleted.
	Selection Selection
	// Overwrite allows a target that holds keys or libraries. Those that the source does not have are deleted.
	Overwrite bool
	// Changes says how to find the keys that change during the import.
	Changes string
	// Follow, if not nil, is called after the first pass. The import keeps copying changes until the channel that it returns is closed.
	Follow func() <-chan struct{}
}

// A Summary is the result of Import.
type Summary struct {
	Keys      int64 // keys that the target has at the end
	Libraries int   // libraries that the target has at the end
	Copied    int64 // keys that were copied; a key that changes counts again
	Deleted   int64 // keys that were deleted at the target
	Skipped   int   // keys that the target rejected, with SkipUnsupported
	Bytes     int64 // the total size of all payloads
	LastPass  time.Duration
}

// An importer is the state of Import.
type importer struct {
	writer
	watchers    map[*server]*watcher // for each master; nil if changes are found by comparing
	mustCompare bool                 // a comparison pass is needed, or has not finished
	evicted     int64                // evicted_keys of the target before the import
	keptIndexes indexSet             // the target's indexes that copyIndexes leaves alone; nil until they are known
}

// Import copies all keys, libraries and indexes. If it returns no error, the target has every write that the source accepted before the
// last pass began. After an error the target keeps what was copied, and an import with Overwrite resumes from there.
func Import(ctx context.Context, o ImportOptions) (Summary, error) {
	s, err := open(ctx, o.Options)
	if err != nil {
		return Summary{}, err
	}
	defer s.close()
	s.selection = o.Selection
	im := &importer{sides: s, replace: true}
	if o.Overwrite {
		im.keptIndexes = indexSet{}
	}
	hasKeys, err := im.checkTarget(ctx, o.Overwrite)
	if err != nil {
		return Summary{}, err
	}
	im.evicted, err = im.target.evictedKeys(ctx)
	if err != nil {
		return Summary{}, err
	}
	defer im.stopWatching(ctx)
	if err := im.startWatching(ctx, o.Changes); err != nil {
		return Summary{}, err
	}
	if err := im.firstPass(ctx, hasKeys); err != nil {
		return Summary{}, err
	}
	if o.Follow != nil {
		if err := im.follow(ctx, o.Follow()); err != nil {
			return Summary{}, err
		}
	}
	return im.lastPass(ctx)
}

// checkTarget reports whether the target holds keys. Unless overwrite is set, it is an error if the target has any key or library.
func (im *importer) checkTarget(ctx context.Context, overwrite bool) (hasKeys bool, err error) {
	counts, err := im.target.keyCounts(ctx)
	if err != nil {
		return false, err
	}
	libraries, err := readLibraries(ctx, im.target)
	if err != nil {
		return false, err
	}
	keys := sumOf(counts)
	if !overwrite && (keys > 0 || len(libraries) > 0) {
		return false, fmt.Errorf("%s holds %d keys and %d function libraries; with --overwrite they are replaced, "+
			"and those that the source does not have are deleted; with --keep-existing they stay", im.target.addr, keys, len(libraries))
	}
	return keys > 0, nil
}

// startWatching subscribes to the events of all masters, unless changes is ByComparing. If a master cannot send events, ByAuto falls back
// to comparing.
func (im *importer) startWatching(ctx context.Context, changes string) error {
	if changes == ByComparing {
		return nil
	}
	im.watchers = map[*server]*watcher{}
	for _, m := range im.masters {
		im.watchers[m] = &watcher{master: m}
		if err := im.watchers[m].start(ctx, changes == ByEvents, im.progress); err != nil {
			if changes == ByEvents {
				return fmt.Errorf("keyspace events cannot be used: %w; leave out --changes", err)
			}
			return im.giveUpEvents(ctx, err)
		}
	}
	return nil
}

// giveUpEvents makes all further passes comparison passes. It returns an error only if ctx has ended.
func (im *importer) giveUpEvents(ctx context.Context, reason error) error {
	if ctx.Err() == nil {
		im.progress.say("changes are found by comparing all keys, because keyspace events cannot be used: %.200v", reason)
	}
	im.stopWatching(ctx)
	return context.Cause(ctx)
}

func (im *importer) stopWatching(ctx context.Context) {
	for _, w := range im.watchers {
		w.close(ctx, im.progress)
	}
	im.watchers = nil
}

// firstPass copies the libraries, the indexes and all keys. If the target has keys, it copies only the keys that differ.
func (im *importer) firstPass(ctx context.Context, hasKeys bool) error {
	if _, err := im.copyLibraries(ctx); err != nil { // first, so that a bad library fails the import early
		return err
	}
	if err := im.copyIndexes(ctx, false); err != nil {
		return err
	}
	if hasKeys {
		_, err := im.scanBoth(ctx, im.repairKeys, im.copyChangedIfMany)
		return err
	}
	c, total, err := im.countSourceKeys(ctx)
	if err != nil {
		return err
	}
	im.progress.say("copying about %d keys from %d server(s) to %s", total, len(im.masters), im.target.addr)
	im.progress.begin("copying", total)
	defer im.progress.end()
	return im.scanSource(ctx, c, im.copyKeys, im.copyChangedIfMany)
}

// copyChangedIfMany copies the changed keys of a master in the middle of a pass, if their names would soon fill their keySet.
func (im *importer) copyChangedIfMany(ctx context.Context, master *server) error {
	if w := im.watchers[master]; w != nil && w.changed.filling() {
		return im.copyNamedKeys(ctx, master, w.changed.take())
	}
	return nil
}

// copyNamedKeys copies the given keys from a master. keys holds their names by database, as keySet.take returns them.
func (im *importer) copyNamedKeys(ctx context.Context, master *server, keys map[int]map[string]bool) error {
	for db, names := range keys {
		if err := im.visitChunks(ctx, im.pair(master, db), slices.Collect(maps.Keys(names)), im.copyKeys); err != nil {
			return err
		}
	}
	return nil
}

// errStop ends a comparison pass early, because the last pass is due.
var errStop = errors.New("the last pass is due")

// follow runs passes until stop is closed.
func (im *importer) follow(ctx context.Context, stop <-chan struct{}) error {
	afterPage := func(ctx context.Context, master *server) error {
		select {
		case <-stop:
			return errStop
		default:
			return im.copyChangedIfMany(ctx, master)
		}
	}
	var reported time.Time
	for {
		began := time.Now()
		before := im.copied.Load() + im.deleted.Load()
		err := im.catchUp(ctx, afterPage)
		if errors.Is(err, errStop) {
			return nil
		}
		if err != nil {
			return err
		}
		if time.Since(reported) >= meter.Interval {
			reported = time.Now()
			im.progress.say("following: the latest pass found %d changed keys, and took %v",
				im.copied.Load()+im.deleted.Load()-before, time.Since(began).Round(time.Millisecond))
		}
		select {
		case <-time.After(followPause):
		case <-stop:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// catchUp runs an event pass if no change can have been missed, and otherwise a comparison pass. See scanSource for afterPage.
func (im *importer) catchUp(ctx context.Context, afterPage func(context.Context, *server) error) (err error) {
	if err := im.checkWatchers(ctx); err != nil {
		return err
	}
	if im.watchers == nil || im.mustCompare {
		_, err = im.scanBoth(ctx, im.repairKeys, afterPage)
		im.mustCompare = err != nil
	}
	if err == nil && im.watchers != nil {
		err = inParallel(ctx, im.masters, len(im.masters), func(ctx context.Context, m *server) error {
			return im.copyNamedKeys(ctx, m, im.watchers[m].changed.take())
		})
	}
	if err != nil {
		return err
	}
	if err := im.checkEvictions(ctx, im.evicted); err != nil {
		return err
	}
	return im.checkOwners(ctx)
}

// checkWatchers waits for the events of all earlier writes, and sets mustCompare if some may be missing.
func (im *importer) checkWatchers(ctx context.Context) error {
	for m, w := range im.watchers {
		reason, err := w.missed(ctx)
		if err != nil {
			return im.giveUpEvents(ctx, err)
		}
		if reason != "" {
			im.progress.say("%s: %s, so all keys are compared", m.addr, reason)
			im.mustCompare = true
		}
	}
	return nil
}

// lastPass is like catchUp, but also copies what changes without events: the consumer groups of streams, most module types,
// compaction rules, libraries and indexes.
func (im *importer) lastPass(ctx context.Context) (Summary, error) {
	began := time.Now()
	im.progress.say("last pass")
	for m, w := range im.watchers {
		err := w.addSilentKeys(ctx)
		if err != nil { // for example, SCAN has no TYPE option before Redis 6.0
			im.mustCompare = true
		}
		for db, keys := range w.streams.take() {
			for key := range keys {
				w.changed.add(db, key)
			}
		}
		overflowed := w.streams.takeOverflow()
		if overflowed {
			im.mustCompare = true
		}
		if w.trusted && !w.heard.Load() {
			im.progress.say("%s has sent no keyspace event; in case they are off, all keys are compared", m.addr)
			im.mustCompare = true
		}
	}
	if err := im.catchUp(ctx, im.copyChangedIfMany); err != nil {
		return Summary{}, err
	}
	if err := im.copyRules(ctx); err != nil {
		return Summary{}, err
	}
	libraries, err := im.copyLibraries(ctx)
	if err == nil {
		err = im.copyIndexes(ctx, true)
	}
	if err != nil {
		return Summary{}, err
	}
	counts, err := im.target.keyCounts(ctx)
	return Summary{Keys: sumOf(counts), Libraries: libraries, Copied: im.copied.Load(), Deleted: im.deleted.Load(),
		Skipped: im.skipped.len(), Bytes: im.progress.bytes.Load(), LastPass: time.Since(began)}, err
}
