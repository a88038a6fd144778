package faults

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
)

// This file has what a spread run does before and after the faults.

// staticTags is the number of hash tags in the static keys, which no client changes.
const staticTags = 48

// staticTag returns one of these tags.
func staticTag(n int) string { return "static" + strconv.Itoa(n) }

// staticScript stores keys of all types, in small and large encodings. Every other one has a deadline that no clock of a run reaches.
// KEYS[1] is the prefix, and ARGV[1] the number of elements.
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

// prepareSpread stores the static keys, and records the digests of their slots while group 0 has them all. Then it spreads the cluster,
// unless that is to happen amid the faults.
func (r *Run) prepareSpread() error {
	c := r.cluster
	for n := range staticTags {
		elements := 3 + n
		if n%16 == 0 {
			elements = 1000 + n/16 // the slot does not fit into one item
		}
		if _, err := c.askLeader("static keys", "EVAL", staticScript, "1", "{"+staticTag(n)+"}:", strconv.Itoa(elements)); err != nil {
			return err
		}
	}
	err := await("the digests of the slots", func() error {
		first, err := readCopy(c.nodes[0], 0, true)
		r.digests = first.digests
		return err
	})
	if err == nil && len(r.digests) < staticTags {
		err = fmt.Errorf("%d slots have keys, want %d", len(r.digests), staticTags)
	}
	if err != nil || r.Kind.reshape {
		return err
	}
	if _, err := c.askLeader("spreading", "RAFT", "SPREAD"); err != nil {
		return err
	}
	r.addViolation(c.settle())
	return nil
}

// checkGroups compares the groups with each other, with the map, and with the keys at the start. It waits until the members of each group
// agree, because they are asked one after the other, and expired keys may still be deleted in between.
func (r *Run) checkGroups() {
	var groups []group
	var copies [][]groupCopy
	err := awaitFor(waitTimeout, 200*time.Millisecond, "the members of a group differ", func() (err error) {
		groups, copies, err = r.cluster.copies(true)
		for at, g := range groups {
			err = errors.Join(err, checkMembers(g.number, copies[at]))
		}
		return err
	})
	if r.addViolation(err) {
		return
	}
	var firsts []groupCopy
	for _, list := range copies {
		firsts = append(firsts, list[0])
	}
	r.violations = append(r.violations, checkSlots(groups, firsts, r.digests)...)
}

// checkMembers returns an error unless all copies of a group own the same slots, and have the same keys.
func checkMembers(number int, copies []groupCopy) error {
	for _, c := range copies[1:] {
		if first := copies[0]; !slices.Equal(c.owned, first.owned) || !maps.Equal(c.digests, first.digests) {
			return fmt.Errorf("group %d has other slots or keys on %s than on %s", number, c.node, first.node)
		}
	}
	return nil
}

// checkSlots returns the first violations among the slots. copies has one copy of each group, and before the digests at the start.
func checkSlots(groups []group, copies []groupCopy, before map[int]string) (violations []string) {
	for slot := 0; slot < slotCount && len(violations) < 20; slot++ {
		var owners, mapped, stored []int
		digest := ""
		for at, g := range groups {
			if copies[at].owned.has(slot) {
				owners, digest = append(owners, g.number), copies[at].digests[slot]
			}
			if g.slots.has(slot) {
				mapped = append(mapped, g.number)
			}
			if copies[at].digests[slot] != "" {
				stored = append(stored, g.number)
			}
		}
		switch {
		case len(owners) != 1 || !slices.Equal(owners, mapped):
			violations = append(violations, fmt.Sprintf("slot %d is owned by the groups %v, and the map has it in %v", slot, owners, mapped))
		case len(stored) > 0 && !slices.Equal(stored, owners):
			violations = append(violations, fmt.Sprintf("slot %d is owned by group %d, and has keys in the groups %v", slot, owners[0], stored))
		case digest != before[slot] && !isBusy(slot):
			violations = append(violations, fmt.Sprintf("slot %d had the digest %q, and has %q in group %d", slot, before[slot], digest, owners[0]))
		}
	}
	return violations
}
