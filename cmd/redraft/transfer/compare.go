package transfer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redraftdb/redraft/server/resp"
)

const (
	// clockSlack is the tolerance, in ms, for differences between the servers' clocks, and for an expiry time that was calculated from
	// PTTL.
	clockSlack = 1000
	// maxReads is how many times Compare reads a key before it reports a difference, because a write may have reached only one side so far.
	maxReads = 3
)

// A Comparison is the result of Compare.
type Comparison struct {
	Keys        int64 // keys at the source; SCAN may count a key twice
	Libraries   int   // libraries at the source
	Differences int   // keys, libraries and indexes that differ, or that only one side has
	Skipped     int   // keys of types that redraft does not have, with SkipUnsupported
}

// Compare compares all keys, libraries and indexes of both sides. It calls report with a sentence for each difference, from one goroutine
// at a time. Keys that are being written may be reported even if both sides get the same writes.
func Compare(ctx context.Context, o Options, report func(difference string)) (Comparison, error) {
	s, err := open(ctx, o)
	if err != nil {
		return Comparison{}, err
	}
	defer s.close()
	c := &comparer{sides: s, report: report}
	return c.compareAll(ctx, c.visit)
}

// compareAll compares the keys with visit, and then the libraries and indexes.
func (c *comparer) compareAll(ctx context.Context, visit visitor) (result Comparison, err error) {
	s, report := c.sides, c.report
	result.Keys, err = s.scanBoth(ctx, visit, nil)
	if err != nil {
		return result, err
	}
	from, to, err := s.libraries(ctx)
	if err != nil {
		return result, err
	}
	differing := from.differing(to)
	for _, name := range differing {
		_, atSource := from[name]
		_, atTarget := to[name]
		report(fmt.Sprintf("function library %q: %s", name, missingOr(atSource, atTarget, "the code differs")))
	}
	indexes, err := s.indexDifferences(ctx)
	if err != nil {
		return result, err
	}
	for _, difference := range indexes {
		report(difference)
	}
	result.Libraries = len(from)
	result.Differences = c.differing.len() + len(differing) + len(indexes)
	result.Skipped = c.skipped.len()
	return result, s.checkOwners(ctx)
}

// scanBoth visits all selected keys of the source, and then those that only the target has. It returns the number of keys that it has
// scanned at the source. See scanSource for afterPage.
func (s *sides) scanBoth(ctx context.Context, visit visitor, afterPage func(context.Context, *server) error) (int64, error) {
	c, total, err := s.countSourceKeys(ctx)
	if err != nil {
		return 0, err
	}
	s.progress.begin("comparing", total)
	defer s.progress.end()
	if err := s.scanSource(ctx, c, visit, afterPage); err != nil {
		return 0, err
	}
	keys := s.progress.end()
	c, _, err = s.countSourceKeys(ctx) // count again: afterPage may have copied keys of a database that was empty
	if err != nil {
		return 0, err
	}
	counts, err := s.target.keyCounts(ctx)
	if err != nil {
		return 0, err
	}
	s.selection.restrict(counts)
	s.progress.begin("looking for keys that only redraft has", sumOf(counts))
	return keys, s.scanTarget(ctx, c, counts, visit)
}

func sumOf(counts map[int]int64) (sum int64) {
	for _, n := range counts {
		sum += n
	}
	return sum
}

// A comparer is the state of Compare.
type comparer struct {
	*sides
	differing, skipped keyCounter

	mu     sync.Mutex // serializes calls to report
	report func(difference string)
}

func (c *comparer) visit(ctx context.Context, p pair, keys []string) error {
	found, err := c.lastingDifferences(ctx, p, keys, func(context.Context) error { return nil })
	c.record(p, found)
	return err
}

// lastingDifferences returns the differences that remain after keys have been read maxReads times. It calls between before it reads any
// keys again.
func (c *comparer) lastingDifferences(ctx context.Context, p pair, keys []string, between func(context.Context) error) ([]difference, error) {
	for reads := 1; ; reads++ {
		found, _, err := c.differences(ctx, p, keys)
		if err != nil {
			return nil, err
		}
		found = slices.DeleteFunc(found, func(d difference) bool { return d.unreplicated })
		if len(found) == 0 || reads == maxReads {
			return found, nil
		}
		keys = keysOf(found)
		if err := between(ctx); err != nil {
			return nil, err
		}
	}
}

// record counts and reports differences.
func (c *comparer) record(p pair, found []difference) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range found {
		if d.unsupported && c.SkipUnsupported {
			c.skipped.add(p.to.number, d.key)
			continue
		}
		isNew := c.differing.add(p.to.number, d.key)
		if isNew {
			c.report(describe(p.to.number, d.key) + ": " + d.what)
		}
	}
}

// A difference says how a key differs between the sides.
type difference struct {
	key, what    string
	unsupported  bool // the key has a type that redraft does not have
	unreplicated bool // only state that Redis does not replicate differs (see content); Import repairs it, Compare ignores it
	onlyRules    bool // only the rules of a time series differ, which copying the key would not repair
}

func keysOf(differences []difference) (keys []string) {
	for _, d := range differences {
		keys = append(keys, d.key)
	}
	return keys
}

// A keyInfo is what is known of a key without its value.
type keyInfo struct {
	typ      string // empty if there is no such key
	deadline int64  // ms since the epoch; 0 for none
}

func readKeyInfo(r *reader) keyInfo {
	typ, deadline := r.askWithDeadline("TYPE", r.key)
	if typ == "none" || deadline < 0 {
		return keyInfo{}
	}
	return keyInfo{asText(typ), deadline}
}

// differences compares keys on both sides, and returns the differences. It also returns the keys that are streams at the source.
func (s *sides) differences(ctx context.Context, p pair, keys []string) (found []difference, streams []string, err error) {
	from := make([]keyInfo, len(keys))
	if !p.empty {
		from, err = readEach(ctx, p.from, keys, readKeyInfo)
		if err != nil {
			return nil, nil, err
		}
	}
	to, err := readEach(ctx, p.to, keys, readKeyInfo)
	if err != nil {
		return nil, nil, err
	}
	types := map[string]string{} // the types of the keys whose values must be compared
	for i, key := range keys {
		if from[i].typ == "stream" {
			streams = append(streams, key)
		}
		if from[i].typ == seriesType {
			s.sawSeries.Store(true)
		}
		what := compareKeyInfo(from[i], to[i], p.from.hasExpireTime, time.Now().UnixMilli())
		switch {
		case from[i].typ != "" && contentReader(from[i].typ) == nil:
			found = append(found, difference{key: key, what: "redraft does not have the type " + strconv.Quote(from[i].typ), unsupported: true})
		case what != "":
			found = append(found, difference{key: key, what: what})
		case from[i].typ != "" && to[i].typ != "":
			types[key] = from[i].typ
		}
	}
	err = s.inBatches(ctx, p, slices.Sorted(maps.Keys(types)), func(keys []string) error {
		more, err := p.compareContents(ctx, keys, types)
		found = append(found, more...)
		return err
	})
	return found, streams, err
}

// compareKeyInfo says how a key differs, or returns an empty string. exact is false if the source's expiry time was derived from PTTL.
func compareKeyInfo(from, to keyInfo, exact bool, now int64) string {
	deadline := max(from.deadline, to.deadline)
	oneIsMissing := from.typ == "" || to.typ == ""
	expired := deadline != 0 && deadline <= now+clockSlack
	switch {
	case from == to:
		return ""
	case oneIsMissing && expired: // the key may have expired on one side before the other
		return ""
	case from.typ != to.typ:
		return missingOr(from.typ != "", to.typ != "", "the type is "+to.typ+" in redraft, and "+resp.OneLine(from.typ)+" at the other server")
	case !exact && deadline-min(from.deadline, to.deadline) <= clockSlack:
		return ""
	}
	return "the deadline is " + deadlineText(to.deadline) + " in redraft, and " + deadlineText(from.deadline) + " at the other server"
}

// missingOr says which side lacks a key, a library or an index. If both sides have it, missingOr returns ifBoth.
func missingOr(atSource, atTarget bool, ifBoth string) string {
	switch {
	case !atTarget:
		return "missing in redraft"
	case !atSource:
		return "only in redraft"
	}
	return ifBoth
}

func deadlineText(deadline int64) string {
	if deadline == 0 {
		return "none"
	}
	return time.UnixMilli(deadline).UTC().Format("2006-01-02T15:04:05.000Z")
}

// compareContents compares the values of keys, which have the same type on both sides.
func (p pair) compareContents(ctx context.Context, keys []string, types map[string]string) (found []difference, err error) {
	var horizon int64
	if p.live {
		horizon = time.Now().UnixMilli() + clockSlack
	}
	read := func(r *reader) content {
		r.horizon = horizon
		return contentReader(types[r.key])(r)
	}
	from, err := readEach(ctx, p.from, keys, read)
	if err != nil {
		return nil, err
	}
	to, err := readEach(ctx, p.to, keys, read)
	if err != nil {
		return nil, err
	}
	for i, key := range keys {
		a, b := from[i], to[i]
		switch {
		case !a.read || !b.read:
			found = append(found, difference{key: key, what: "it changes while it is read"})
		case a.value != b.value:
			found = append(found, difference{key: key, what: "the value differs"})
		case a.fieldDeadlines != b.fieldDeadlines:
			found = append(found, difference{key: key, what: "the deadlines of fields differ"})
		case a.groups != b.groups || !a.consumers.includes(b.consumers):
			found = append(found, difference{key: key, what: "the consumer groups differ"})
		case a.estimates != b.estimates && !p.live:
			found = append(found, difference{key: key, what: "the estimates differ"})
		case a.rules != b.rules:
			found = append(found, difference{key: key, what: "the compaction rules differ", onlyRules: true})
		case a.deliveries != b.deliveries || len(a.consumers) != len(b.consumers):
			found = append(found, difference{key: key, unreplicated: true})
		}
	}
	return found, nil
}

// A keyCounter counts distinct keys. It keeps only their digests. Any goroutine may use it.
type keyCounter struct {
	mu   sync.Mutex
	seen map[uint64]bool
}

// add counts a key, and reports whether it is new.
func (c *keyCounter) add(db int, key string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen == nil {
		c.seen = map[uint64]bool{}
	}
	before := len(c.seen)
	c.seen[digestOf(strconv.Itoa(db), key)] = true
	return len(c.seen) > before
}

func (c *keyCounter) len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.seen)
}
