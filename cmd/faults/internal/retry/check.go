package retry

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
)

// Counts says what a set of clients has done.
type Counts struct {
	Writes      int
	Repetitions int // how often a write was sent again
	Doubled     int // how often a write was applied again
}

// Add adds other counts.
func (c *Counts) Add(other Counts) {
	c.Writes += other.Writes
	c.Repetitions += other.Repetitions
	c.Doubled += other.Doubled
}

// Check lets the clients finish their writes, and compares the final values of the keys with the replies. The clients must all use tokens,
// or all use none. The function read must perform a linearizable read. No write may be lost, and no write with a token may be applied
// twice.
func Check(clients []*Client, read func(words ...string) (any, error)) (counts Counts, err error) {
	byKey := map[string][]write{}
	for _, c := range clients {
		err = errors.Join(err, c.finish())
		counts.Add(Counts{Writes: len(c.writes), Repetitions: c.repetitions})
		for _, w := range c.writes {
			byKey[w.key] = append(byKey[w.key], w)
		}
	}
	if err != nil {
		return counts, err
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		words := []string{"GET", key}
		if byKey[key][0].push {
			words = []string{"LRANGE", key, "0", "-1"}
		}
		value, errRead := read(words...)
		if errRead != nil {
			return counts, errors.Join(err, errRead)
		}
		doubled, errKey := checkKey(byKey[key], value, clients[0].Tokens)
		counts.Doubled += doubled
		err = errors.Join(err, errKey)
	}
	return counts, err
}

// checkKey compares the final value of a key with all its writes. Their replies must be distinct, and must not exceed the size of the
// value. So the replies are 1 to n if no write was applied twice.
func checkKey(writes []write, value any, tokens bool) (doubled int, err error) {
	list, _ := value.([]any)
	size := len(list)
	if text, ok := value.(string); ok {
		size, _ = strconv.Atoi(text) // a value that is not a number counts as 0, so its writes count as lost
	}
	doubled = size - len(writes)
	if doubled < 0 || (doubled > 0 && tokens) {
		return max(doubled, 0), fmt.Errorf("%s: %d writes were applied %d times", writes[0].key, len(writes), size)
	}
	ids := map[int64]string{}
	for _, w := range writes {
		at := size - int(w.reply) // LPUSH prepends, so this is the element's final index
		switch {
		case at < 0:
			return doubled, fmt.Errorf("%s: write %s got the reply %d, but the key ends at %d", w.key, w.id, w.reply, size)
		case ids[w.reply] != "":
			return doubled, fmt.Errorf("%s: the writes %s and %s both got the reply %d", w.key, ids[w.reply], w.id, w.reply)
		case w.push && list[at] != w.id:
			return doubled, fmt.Errorf("%s: write %s got the reply %d, but that element is %v", w.key, w.id, w.reply, list[at])
		}
		ids[w.reply] = w.id
	}
	return doubled, nil
}
