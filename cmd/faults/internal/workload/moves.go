package workload

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// Moves shards the cluster, and keeps slots moving until Load.Calm. Keys that no client changes must be the same afterwards, and each slot
// must have one owner.
type Moves struct {
	// Reshape means that the cluster begins with one group, and is sharded, drained and gathered (unsharded) during the faults.
	Reshape bool
	// LargeSlots means that some slots are too large to be moved in a single log item.
	LargeSlots bool
	// Flushed means that the run flushes database 0, so that no keys are stored at the start.
	Flushed bool

	digests  map[int]string // digests of the slots with keys, at the start
	operator *operator
}

// Start implements Workload.
func (m *Moves) Start(l *Load) {
	c := l.newClient("moves")
	c.ended.Store(true) // it is not expected to make progress
	m.operator = &operator{worker: c, reshape: m.Reshape, owners: map[int]int{}}
	l.spawn(m.operator.run)
}

// Moved returns how often a busy slot (see testbed.IsBusy) was seen in a new group. It must be called after the clients have stopped.
func (m *Moves) Moved() int { return m.operator.moves }

// String implements Workload.
func (m *Moves) String() string { return fmt.Sprintf("%d moves", m.Moved()) }

// staticScript stores keys of all types, in small and large encodings. Every second key has a TTL that does not run out on any clock in a
// run. KEYS[1] is the prefix, and ARGV[1] the number of elements.
const staticScript = `
local p, n = KEYS[1], tonumber(ARGV[1])
redis.call('SET', p..'string', string.rep(p, 10 * n))
redis.call('SET', p..'number', n)
for i = 1, n do
	redis.call('RPUSH', p..'list', p..i)
	redis.call('HSET', p..'hash', 'f'..i, p..i)
	redis.call('SADD', p..'set', p..i)
	redis.call('SADD', p..'integers', i * 7)
	redis.call('ZADD', p..'zset', i / 3, p..i)
	redis.call('XADD', p..'stream', i..'-1', 'f', p..i)
	redis.call('PFADD', p..'hll', p..i)
end
redis.call('XGROUP', 'CREATE', p..'stream', 'readers', '0')
redis.call('XREADGROUP', 'GROUP', 'readers', 'one', 'COUNT', 2, 'STREAMS', p..'stream', '>')
for i, name in ipairs{'string', 'number', 'list', 'hash', 'set', 'integers', 'zset', 'stream', 'hll'} do
	if (i + n) % 2 == 0 then redis.call('EXPIRE', p..name, 30 * 86400 + i) end
end`

// staticTypesScript is like staticScript, for the types of typesLevel. The time series has a rule whose last bucket is still open.
const staticTypesScript = `
local p, n = KEYS[1], tonumber(ARGV[1])
redis.call('DEL', p..'cuckoo', p..'cms', p..'topk', p..'tdigest', p..'series', p..'averages', p..'vectors', p..'suggestions')
redis.call('CF.RESERVE', p..'cuckoo', 100 * n)
redis.call('CMS.INITBYDIM', p..'cms', 10 * n, 3)
redis.call('TOPK.RESERVE', p..'topk', 3, 5 * n, 3, 0.9)
redis.call('TDIGEST.CREATE', p..'tdigest', 'COMPRESSION', n)
redis.call('TS.CREATE', p..'series', 'CHUNK_SIZE', 128, 'LABELS', 'static', p)
redis.call('TS.CREATE', p..'averages')
redis.call('TS.CREATERULE', p..'series', p..'averages', 'AGGREGATION', 'avg', 4)
for i = 1, n do
	redis.call('CF.ADD', p..'cuckoo', i)
	redis.call('CMS.INCRBY', p..'cms', i, i)
	redis.call('TOPK.ADD', p..'topk', i % 7)
	redis.call('TDIGEST.ADD', p..'tdigest', i / 3)
	redis.call('TS.ADD', p..'series', i, i / 3)
	redis.call('FT.SUGADD', p..'suggestions', p..i, i)
	if i <= 200 then redis.call('VADD', p..'vectors', 'VALUES', 2, i, i % 7, i, 'EF', 10) end
end
redis.call('EXPIRE', p..'series', 30 * 86400)`

// staticTypesPrefix returns the prefix for staticTypesScript in the slot of static tag n.
func staticTypesPrefix(n int) string { return newerPrefix + "{" + testbed.StaticTag(n) + "}:" }

// Prepare implements Workload. It stores the static keys, and records the digests of their slots while group 0 still owns all slots. Then
// it shards the cluster, unless that is to happen amid the faults.
func (m *Moves) Prepare(l *Load) error {
	if !m.Flushed {
		if err := m.storeStatic(l); err != nil {
			return err
		}
	}
	if m.Reshape {
		return nil
	}
	if _, err := l.cluster.Ask("RAFT", "SPREAD"); err != nil {
		return err
	}
	return l.cluster.Settle()
}

func (m *Moves) storeStatic(l *Load) error {
	c := l.cluster
	for n := range testbed.StaticTags {
		elements := 3 + n
		if n%16 == 0 && m.LargeSlots {
			elements = 1000 + n/16
		}
		_, err := c.Ask("EVAL", staticScript, "1", "{"+testbed.StaticTag(n)+"}:", strconv.Itoa(elements))
		if err == nil && n%4 == 0 && l.level >= typesLevel {
			_, err = c.Ask("EVAL", staticTypesScript, "1", staticTypesPrefix(n), strconv.Itoa(elements))
		}
		if err != nil {
			return err
		}
	}
	err := testbed.Await("the digests of the slots", func() error {
		first, err := testbed.ReadCopy(c.Nodes[0], 0, true)
		m.digests = first.Digests
		return err
	})
	if err == nil && len(m.digests) < testbed.StaticTags {
		err = fmt.Errorf("%d slots have keys, want %d", len(m.digests), testbed.StaticTags)
	}
	return err
}

// Check implements Workload. It compares the groups with each other, with the cluster map, and with the digests from the start. It waits
// until the members of each group agree, because they are asked one after the other, and expired keys may still be deleted in between.
func (m *Moves) Check(l *Load) error {
	var groups []testbed.Group
	var copies [][]testbed.GroupCopy
	err := testbed.AwaitFor(testbed.Timeout, 200*time.Millisecond, "a group does not come to rest", func() (err error) {
		groups, copies, err = l.cluster.Copies(true)
		for at, g := range groups {
			err = errors.Join(err, checkMembers(g.Number, copies[at]))
		}
		return err
	})
	if err != nil {
		return err
	}
	var firstCopies []testbed.GroupCopy
	for _, list := range copies {
		firstCopies = append(firstCopies, list[0])
	}
	return errors.Join(checkSlots(groups, firstCopies, m.digests)...)
}

// checkMembers returns an error unless all copies of a group own the same slots, have the same keys, and have finished all
// cross-group transactions.
func checkMembers(number int, copies []testbed.GroupCopy) error {
	for _, c := range copies {
		if c.Pending != "" {
			return fmt.Errorf("group %d on %s still has %s", number, c.Node, c.Pending)
		}
	}
	for _, c := range copies[1:] {
		if first := copies[0]; !slices.Equal(c.Owned, first.Owned) || !maps.Equal(c.Digests, first.Digests) {
			return fmt.Errorf("group %d has other slots or keys on %s than on %s", number, c.Node, first.Node)
		}
	}
	return nil
}

// checkSlots checks the owner and the keys of each slot, and returns up to 20 violations. copies holds one copy of each group, and
// atStart holds the digests from the start of the run.
func checkSlots(groups []testbed.Group, copies []testbed.GroupCopy, atStart map[int]string) (violations []error) {
	for slot := 0; slot < testbed.SlotCount && len(violations) < 20; slot++ {
		var owners, mapped, stored []int
		digest := ""
		for at, g := range groups {
			if copies[at].Owned.Has(slot) {
				owners = append(owners, g.Number)
				digest = copies[at].Digests[slot]
			}
			if g.Slots.Has(slot) {
				mapped = append(mapped, g.Number)
			}
			if copies[at].Digests[slot] != "" {
				stored = append(stored, g.Number)
			}
		}
		switch {
		case len(owners) != 1 || !slices.Equal(owners, mapped):
			violations = append(violations, fmt.Errorf("slot %d is owned by the groups %v, and the map has it in %v", slot, owners, mapped))
		case len(stored) > 0 && !slices.Equal(stored, owners):
			violations = append(violations, fmt.Errorf("slot %d is owned by group %d, and has keys in the groups %v", slot, owners[0], stored))
		case digest != atStart[slot] && !testbed.IsBusy(slot):
			violations = append(violations, fmt.Errorf("slot %d had the digest %q, and has %q in group %d", slot, atStart[slot], digest, owners[0]))
		}
	}
	return violations
}
