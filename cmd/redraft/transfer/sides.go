package transfer

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9/logging"

	redisspec "github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/resp/client"
)

// Options are what Import, Add and Compare have in common.
type Options struct {
	Source Endpoint // a server, or any node of a Redis Cluster
	Target Endpoint // any node of redraft
	// TLS returns the configuration for connections to a host. It is called only for endpoints that are Secure.
	TLS func(host string) (*tls.Config, error)
	// SkipUnsupported skips the keys, libraries and indexes that redraft cannot represent, instead of failing. Compare does not count such
	// keys and indexes as differences.
	SkipUnsupported bool
	// Log gets lines about the progress. It is written to by one goroutine at a time.
	Log io.Writer
	// Dialer opens all connections; nil means TCP. TLS, if used, runs on top of them.
	Dialer client.Dialer
}

const (
	slotCount      = 16384
	pageKeys       = 1024 // keys that SCAN is asked for
	chunkKeys      = 256  // keys that one goroutine works on
	parallelChunks = 4    // chunks that are processed at a time, per master
)

// sides are the two sides of an import or a comparison.
type sides struct {
	Options
	masters   []*server // the masters of the source
	owners    []string  // the address of the master for each slot; nil unless the source is a Redis Cluster
	target    *server
	selection Selection
	progress  *progress
	large     sync.Mutex  // held while working on a value larger than batchBytes, so that only one such value is in memory
	sawSeries atomic.Bool // a time series was read at the source, so there may be compaction rules
}

// open connects to both sides. The caller calls close, unless there is an error.
func open(ctx context.Context, o Options) (*sides, error) {
	s, err := openTarget(ctx, o)
	if err != nil {
		return nil, err
	}
	err = s.openSource(ctx)
	if err == nil {
		err = checkShowsAllKeys(ctx, s.target)
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

// openTarget is like open, for the target alone.
func openTarget(ctx context.Context, o Options) (*sides, error) {
	logging.Disable() // go-redis would log the errors that it also returns
	s := &sides{Options: o, progress: &progress{out: o.Log}}
	var err error
	s.target, err = s.connect(ctx, o.Target, o.Target.Host)
	if err != nil {
		return nil, fmt.Errorf("connecting to redraft: %w", o.Target.advise(err))
	}
	if s.target.clusterID == "" {
		return nil, fmt.Errorf("%s is not a node of redraft; name one with --to", s.target.addr)
	}
	return s, nil
}

// openSource connects to the masters of the source.
func (s *sides) openSource(ctx context.Context) error {
	if err := s.findMasters(ctx); err != nil {
		return fmt.Errorf("connecting to the other server: %w", s.Source.advise(err))
	}
	return checkShowsAllKeys(ctx, s.masters...)
}

// checkShowsAllKeys returns an error for a node of a sharded cluster in cluster mode. Such a node shows only the keys of the groups that it
// leads.
func checkShowsAllKeys(ctx context.Context, nodes ...*server) error {
	for _, node := range nodes {
		if node.clusterID == "" {
			continue
		}
		mode, errMode := node.info(ctx, "cluster")
		groups, errGroups := node.info(ctx, "groups")
		if err := cmp.Or(errMode, errGroups); err != nil {
			return err
		}
		if mode["cluster_enabled"] == "1" && groups["groups_mode"] != "" {
			return fmt.Errorf("%s is a node of a spread cluster in cluster mode, and shows only a part of the keys: name its plain-port, "+
				"or a node without cluster-enabled", node.addr)
		}
	}
	return nil
}

// connect connects to a server. With TLS, its certificate must be valid for serverName.
func (s *sides) connect(ctx context.Context, e Endpoint, serverName string) (*server, error) {
	if !e.Secure {
		return connect(ctx, s.Dialer, e, nil)
	}
	secure, err := s.TLS(serverName)
	if err != nil {
		return nil, err
	}
	return connect(ctx, s.Dialer, e, secure)
}

func (s *sides) close() {
	s.target.close()
	for _, m := range s.masters {
		m.close()
	}
}

// findMasters sets masters and owners.
func (s *sides) findMasters(ctx context.Context) error {
	seed, err := s.connect(ctx, s.Source, s.Source.Host)
	if err != nil {
		return err
	}
	s.masters = []*server{seed}
	if seed.clusterID == s.target.clusterID {
		return fmt.Errorf("%s and %s belong to the same cluster", seed.addr, s.target.addr)
	}
	info, err := seed.info(ctx, "cluster")
	if err != nil || info["cluster_enabled"] != "1" || seed.clusterID != "" { // redraft counts as one server
		return err
	}
	s.owners, err = seed.readOwners(ctx)
	if err != nil {
		return err
	}
	seed.close()
	s.masters = nil
	for _, addr := range slices.Compact(slices.Sorted(slices.Values(s.owners))) {
		e := s.Source
		e.Host, e.Port, _ = net.SplitHostPort(addr)
		name := e.Host
		if net.ParseIP(name) != nil && net.ParseIP(s.Source.Host) == nil { // a service's nodes share the certificate for its DNS name
			name = s.Source.Host
		}
		m, err := s.connect(ctx, e, name)
		if err != nil {
			return err
		}
		s.masters = append(s.masters, m)
	}
	return nil
}

// readOwners asks a node of a Redis Cluster for the address of the master of each slot.
func (s *server) readOwners(ctx context.Context) ([]string, error) {
	ranges, err := s.database(0).do(ctx, "CLUSTER", "SLOTS")
	if err != nil {
		return nil, err
	}
	host, _, _ := net.SplitHostPort(s.addr)
	owners := make([]string, slotCount)
	for _, r := range asList(ranges) {
		master := element(r, 2) // r is the first slot, the last slot, and the master's host and port
		addr := net.JoinHostPort(cmp.Or(asText(element(master, 0)), host), asText(element(master, 1)))
		for slot := max(0, asInt(element(r, 0))); slot <= min(asInt(element(r, 1)), slotCount-1); slot++ {
			owners[slot] = addr
		}
	}
	if slot := slices.Index(owners, ""); slot >= 0 {
		return nil, fmt.Errorf("no master of the Redis Cluster has slot %d; repair it with redis-cli --cluster fix", slot)
	}
	return owners, nil
}

// checkOwners returns an error if keys of either side may have been missed; see checkSource.
func (s *sides) checkOwners(ctx context.Context) error {
	if err := checkShowsAllKeys(ctx, s.target); err != nil {
		return err
	}
	return s.checkSource(ctx)
}

// checkSource returns an error if a slot of the source has a different master than at the start, or if a master fails checkShowsAllKeys.
func (s *sides) checkSource(ctx context.Context) error {
	if err := checkShowsAllKeys(ctx, s.masters...); err != nil || s.owners == nil {
		return err
	}
	now, err := s.masters[0].readOwners(ctx)
	if err == nil && !slices.Equal(now, s.owners) {
		return errors.New("slots of the Redis Cluster have got another master; " + adviceRepeat)
	}
	return err
}

// owns reports whether a key belongs to a master of the source.
func (s *sides) owns(master *server, key string) bool {
	return s.owners == nil || s.owners[redisspec.Slot([]byte(key))] == master.addr
}

// A pair is a database of a master, and the same database of the target.
type pair struct {
	from, to database
	// empty is set if the master had no keys in the database when they were last counted. No commands are then sent to the master, because
	// it may not have a database with that number.
	empty bool
	// live is set if the master is in use. Hash fields that are about to expire, and the estimates of sketches, are then not compared.
	live bool
}

func (s *sides) pair(master *server, db int) pair {
	return pair{from: master.database(db), to: s.target.database(db)}
}

// A visitor works on some keys. It is called from several goroutines at a time.
type visitor func(ctx context.Context, p pair, keys []string) error

// sourceCounts holds the result of keyCounts for each master.
type sourceCounts map[*server]map[int]int64

// countSourceKeys counts the keys in the selected databases of the source, and checks that the target has these databases.
func (s *sides) countSourceKeys(ctx context.Context) (c sourceCounts, keys int64, err error) {
	c = sourceCounts{}
	for _, m := range s.masters {
		c[m], err = m.keyCounts(ctx)
		if err != nil {
			return nil, 0, err
		}
		s.selection.restrict(c[m])
		for db, n := range c[m] {
			keys += n
			if err := s.checkDatabase(ctx, db); err != nil {
				return nil, 0, err
			}
		}
	}
	return c, keys, nil
}

// checkDatabase returns an error unless the target lets clients use a database.
func (s *sides) checkDatabase(ctx context.Context, db int) error {
	if db == 0 {
		return nil
	}
	_, err := s.target.database(db).do(ctx, "DBSIZE")
	switch {
	case strings.Contains(replyText(err), "cluster mode"):
		return fmt.Errorf("%w; the source has keys in database %d: name a plain-port, or start the nodes without cluster-enabled", err, db)
	case hasCode(err, "ERR"):
		return fmt.Errorf("%w; the source has keys in database %d: create the cluster with a larger value of databases", err, db)
	}
	return err
}

// scanSource visits all selected keys of all masters. afterPage, if not nil, is called by the goroutine of a master between its pages.
func (s *sides) scanSource(ctx context.Context, c sourceCounts, visit visitor, afterPage func(context.Context, *server) error) error {
	return inParallel(ctx, s.masters, len(s.masters), func(ctx context.Context, m *server) error {
		for _, db := range slices.Sorted(maps.Keys(c[m])) {
			err := scan(ctx, m.database(db), func(keys []string) error {
				err := s.visitChunks(ctx, s.pair(m, db), keys, visit)
				s.progress.visited(len(keys))
				if err != nil || afterPage == nil {
					return err
				}
				return afterPage(ctx, m)
			})
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// scanTarget visits the keys of the target that the source does not have. counts is the result of keyCounts for the target.
func (s *sides) scanTarget(ctx context.Context, c sourceCounts, counts map[int]int64, visit visitor) error {
	for _, db := range slices.Sorted(maps.Keys(counts)) {
		err := scan(ctx, s.target.database(db), func(keys []string) error {
			defer s.progress.visited(len(keys))
			return inParallel(ctx, s.masters, len(s.masters), func(ctx context.Context, m *server) error {
				p := s.pair(m, db)
				_, has := c[m][db]
				p.empty = !has
				owned := slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return !s.owns(m, key) })
				missing, err := p.missingAtSource(ctx, owned)
				if err != nil {
					return err
				}
				return s.visitChunks(ctx, p, missing, visit)
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// missingAtSource returns the keys that the source does not have.
func (p pair) missingAtSource(ctx context.Context, keys []string) (missing []string, err error) {
	if p.empty {
		return keys, nil
	}
	results, err := p.from.pipeline(ctx, commandPerKey(keys, "EXISTS"))
	for i, r := range results {
		if asInt(r.value) == 0 { // an error reply counts as missing; the visitor reads the key again
			missing = append(missing, keys[i])
		}
	}
	return missing, err
}

// commandPerKey returns a command for each key: the words, and then the key.
func commandPerKey(keys []string, words ...any) []command {
	commands := make([]command, len(keys))
	for i, key := range keys {
		commands[i] = append(slices.Clip(words), key)
	}
	return commands
}

// scan calls visitPage with the keys of each SCAN reply. A key may appear more than once. options are additional arguments of SCAN.
func scan(ctx context.Context, d database, visitPage func(keys []string) error, options ...any) error {
	for cursor := "0"; ; {
		reply, err := d.do(ctx, append(command{"SCAN", cursor, "COUNT", pageKeys}, options...)...)
		if err != nil {
			return err
		}
		cursor = asText(element(reply, 0))
		if cursor == "" {
			return fmt.Errorf("%s: the reply to SCAN has no cursor", d.addr)
		}
		var keys []string
		for _, key := range asList(element(reply, 1)) {
			keys = append(keys, asText(key))
		}
		if err := visitPage(keys); err != nil || cursor == "0" {
			return err
		}
	}
}

// visitChunks visits the selected keys in chunks, several chunks at a time.
func (s *sides) visitChunks(ctx context.Context, p pair, keys []string, visit visitor) error {
	chunks := slices.Collect(slices.Chunk(s.selection.keysAmong(p.to.number, keys), chunkKeys))
	return inParallel(ctx, chunks, parallelChunks, func(ctx context.Context, chunk []string) error { return visit(ctx, p, chunk) })
}

const (
	batchBytes  = 4 << 20         // the limit on the size of the values in one pipeline; a single value may exceed it
	unknownSize = batchBytes / 16 // the assumed size of a value if the source hides MEMORY USAGE
)

// inBatches splits keys into batches, and calls handleBatch for one batch at a time. The values of a batch take up to about batchBytes at
// the source. That limits the memory of this process, and the buffers of the servers.
func (s *sides) inBatches(ctx context.Context, p pair, keys []string, handleBatch func(keys []string) error) error {
	sizes, err := p.from.pipeline(ctx, commandPerKey(keys, "MEMORY", "USAGE"))
	for i := 0; i < len(keys) && err == nil; {
		first := i
		bytes := int64(0)
		for ; i < len(keys); i++ {
			size := asInt(sizes[i].value)
			if sizes[i].err != nil {
				size = unknownSize
			}
			if i > first && bytes+size > batchBytes {
				break
			}
			bytes += size
		}
		if bytes > batchBytes {
			s.large.Lock()
			err = handleBatch(keys[first:i])
			s.large.Unlock()
		} else {
			err = handleBatch(keys[first:i])
		}
	}
	return err
}
