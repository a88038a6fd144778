package transfer

import (
	"context"
	"fmt"
	"hash/maphash"
	"io"
	"maps"
	"slices"

	"github.com/redraftdb/redraft/cmd/redraft/internal/rdbkeys"
	"github.com/redraftdb/redraft/fsm"
)

// A fileSource is a list of RDB files. It reads them twice: first to check them, and then to write their keys.
type fileSource struct {
	*adder
	paths []string
	open  func(ctx context.Context, name string) (io.ReadCloser, error) // see AddOptions.Open
	files []rdbFile

	// survey sets these.
	targetIsSharded bool
	crossingLinks   map[link]bool // the links that the target cannot keep
}

// An rdbFile is an rdbkeys.File or an rdbkeys.Stream.
type rdbFile interface {
	Read(ctx context.Context, v rdbkeys.Visitor) error
	Close()
}

func (s *fileSource) openFile(path string) (rdbFile, error) {
	if s.open != nil {
		return rdbkeys.NewStream(path, s.open), nil
	}
	return rdbkeys.Open(path)
}

func (s *fileSource) close() {
	for _, f := range s.files {
		f.Close()
	}
}

func (s *fileSource) survey(ctx context.Context) (contents, error) {
	for _, path := range s.paths {
		f, err := s.openFile(path)
		if err != nil {
			return contents{}, err
		}
		s.files = append(s.files, f)
	}
	groups, err := s.target.info(ctx, "groups")
	if err != nil {
		return contents{}, err
	}
	s.targetIsSharded = groups["groups_mode"] != ""
	s.crossingLinks = map[link]bool{}

	s.progress.begin("checking", 0)
	defer s.progress.end()
	counts := map[int]int64{}
	c := contents{libraries: librarySet{}, indexes: indexSet{}}
	for _, f := range s.files {
		if err := s.check(ctx, f, counts, &c); err != nil {
			return contents{}, fmt.Errorf("%w; nothing was written", err)
		}
	}
	if err := s.skipLinks(); err != nil {
		return contents{}, fmt.Errorf("%w; nothing was written", err)
	}
	for _, db := range slices.Sorted(maps.Keys(counts)) {
		if err := s.checkDatabase(ctx, db); err != nil {
			return contents{}, err
		}
	}
	c.keys = sumOf(counts)
	return c, nil
}

// check reads a whole file. It adds the selected keys to counts, by database, and the selected libraries, indexes and dictionaries to c.
func (s *fileSource) check(ctx context.Context, f rdbFile, counts map[int]int64, c *contents) error {
	return f.Read(ctx, rdbkeys.Visitor{
		Key: func(k rdbkeys.Key) error {
			s.progress.visited(1)
			if s.selection.hasKey(k.DB, k.Name) {
				counts[k.DB]++
				s.noteLinks(k)
			}
			return nil
		},
		Library: func(name, code string) {
			if _, seen := c.libraries[name]; !seen && s.selection.isAll() {
				c.libraries[name] = code
			}
		},
		Indexes: func(indexes []fsm.ForeignIndex) {
			for _, x := range indexes {
				if _, seen := c.indexes[x.Name]; !seen && s.selection.hasIndexes() {
					c.indexes[x.Name] = index{ForeignIndex: x}
				}
			}
		},
		Dictionaries: func(commands [][][]byte) {
			if s.selection.hasIndexes() {
				c.dictionaries = append(c.dictionaries, commands...)
			}
		},
		Unsupported: s.skip,
		ModuleData: func(module string) {
			s.progress.say("warning: the data of the module %s outside of keys are left out", module)
		},
	})
}

// skip handles a key, library or index that redraft cannot represent. If it is selected, skip tells the user that it is left out, or
// returns an error if SkipUnsupported is not set.
func (s *fileSource) skip(u rdbkeys.Unsupported) error {
	switch {
	case u.IsKey && !s.selection.hasKey(u.DB, []byte(u.Name)): // not selected
	case !u.IsKey && !s.selection.hasIndexes(): // not selected
	case u.IsLibrary && !s.selection.isAll(): // not selected
	case !s.SkipUnsupported:
		return fmt.Errorf("%w; to go on without it, add --skip-unsupported", u.Reason)
	case !u.IsKey || s.countSkipped(u.DB, u.Name):
		s.progress.say("skipped %v", u.Reason)
	}
	return nil
}

func (s *fileSource) addKeys(ctx context.Context) error {
	pool, ctx := newWorkers(ctx, parallelChunks)
	out := &batcher{writer: &s.writer, workers: pool}
	seen := newSeenKeys()
	for i, f := range s.files {
		pool.fail(f.Read(ctx, rdbkeys.Visitor{Key: func(k rdbkeys.Key) error {
			if !s.selection.hasKey(k.DB, k.Name) {
				return nil
			}
			s.progress.visited(1)
			key := string(k.Name)
			moreFilesFollow := i < len(s.files)-1
			duplicate := seen.check(k.DB, key, moreFilesFollow)
			if duplicate {
				return nil
			}
			k.KeepLinks(func(other string) bool { return s.mayLink(k, other) })
			payload := k.Payload(s.now())
			if payload == nil {
				s.expired.Add(1)
			} else {
				out.add(k.DB, key, dump{string(payload), k.Deadline})
			}
			return nil
		}}))
	}
	out.flush()
	return pool.wait()
}

// A batcher collects keys in batches, and lets workers write them. Only one goroutine may use it.
type batcher struct {
	writer  *writer
	workers *workers
	next    batch
	bytes   int // the size of the keys and payloads in next
}

// add adds a key to the next batch. A value larger than batchBytes gets a batch of its own, and add waits until that batch is written, so
// that only one such value is in memory.
func (b *batcher) add(db int, key string, d dump) {
	size := len(key) + len(d.payload)
	if db != b.next.to.number || len(b.next.keys) == pageKeys || b.bytes+size > batchBytes {
		b.flush()
	}
	b.next.to = b.writer.target.database(db)
	b.next.keys = append(b.next.keys, key)
	b.next.dumps = append(b.next.dumps, d)
	b.bytes += size
	if size > batchBytes {
		b.flush()
		b.workers.running.Wait()
	}
}

// flush begins to write the keys that were added.
func (b *batcher) flush() {
	if full := b.next; len(full.keys) > 0 {
		b.workers.start(func(ctx context.Context) error { return b.writer.write(ctx, full) })
	}
	b.next = batch{}
	b.bytes = 0
}

// seenKeys holds the keys of earlier files. Without it, a key that is in two files would count both as restored and as kept, and either
// value could win. It stores only digests, which have 128 bits because a collision would cause a key to be left out.
type seenKeys struct {
	seeds   [2]maphash.Seed
	digests map[[2]uint64]struct{}
}

func newSeenKeys() *seenKeys {
	return &seenKeys{[2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, map[[2]uint64]struct{}{}}
}

// check reports whether the set has a key. If remember is set, it then adds the key.
func (s *seenKeys) check(db int, key string, remember bool) bool {
	digest := [2]uint64{maphash.String(s.seeds[0], key), maphash.String(s.seeds[1], key) + uint64(db)}
	_, seen := s.digests[digest]
	if remember {
		s.digests[digest] = struct{}{}
	}
	return seen
}
