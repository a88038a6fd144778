package workload

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// This file implements the large keys: a string, a list, a set, a sorted set, a hash and a stream, each larger than an entry. A client adds
// to all of them in one transaction. In a sharded run, their slot keeps moving.

// firstElements is the initial number of elements in a large key.
const firstElements = 1200

func largeKey(name string) string { return "large:" + name + "{" + testbed.BusyTag(1) + "}" }

// additions returns the commands that add an element to each large key.
func additions(e string) [][]string {
	return [][]string{{"APPEND", largeKey("string"), e}, {"RPUSH", largeKey("list"), e}, {"SADD", largeKey("set"), e},
		{"ZADD", largeKey("zset"), "1", e}, {"HSET", largeKey("hash"), e, ""}, {"XADD", largeKey("stream"), "*", "f", e}}
}

func largeReads() [][]string {
	return [][]string{{"GET", largeKey("string")}, {"LRANGE", largeKey("list"), "0", "-1"}, {"SMEMBERS", largeKey("set")},
		{"ZRANGE", largeKey("zset"), "0", "-1"}, {"HKEYS", largeKey("hash")}, {"XRANGE", largeKey("stream"), "-", "+"}}
}

// storeLargeKeys gives each large key its first elements: "#1;", "#2;" and so on, with padding.
func storeLargeKeys(c *testbed.Cluster) error {
	const script = `redis.call('DEL', KEYS[1])
for i = 1, ARGV[1] do
	local words = {unpack(ARGV, 3)}
	for at, word in ipairs(words) do if word == '#' then words[at] = '#'..i..';'..ARGV[2] end end
	redis.call(unpack(words))
end`
	for _, words := range additions("#") {
		eval := append([]string{"EVAL", script, "1", words[1], strconv.Itoa(firstElements), element("")}, words...)
		if _, err := c.Ask(eval...); err != nil {
			return err
		}
	}
	return nil
}

// addToLargeKeys adds unique elements until the load stops.
func (c *worker) addToLargeKeys() queueLog {
	log := queueLog{pushed: map[string]history.Outcome{}}
	for i := range firstElements {
		log.pushed[fmt.Sprintf("#%d;", i+1)] = history.Acknowledged
	}
	for ; c.runs(); c.seq++ {
		e := "#" + c.token()
		_, err := c.askAny(inTransaction(additions(e))...)
		log.pushed[e] = outcome(err)
		c.rest(20 * time.Millisecond)
	}
	return log
}

// checkLargeKeys returns an error if an element was lost or duplicated, or is in only some of the keys.
func checkLargeKeys(c *testbed.Cluster, added queueLog) error {
	var expected []string
	for _, words := range largeReads() {
		answer, err := c.Ask(words...)
		if err != nil {
			return err
		}
		value := joined(answer)
		elements := slices.Sorted(slices.Values(regexp.MustCompile(`#[^;]*;`).FindAllString(value, -1)))
		if expected == nil {
			expected = elements
		}
		if padded := strings.Count(value, element("")); !slices.Equal(elements, expected) || padded != firstElements {
			return fmt.Errorf("%s differs from the other large keys: it has %d elements, %d of them long; want %d and %d",
				words[1], len(elements), padded, len(expected), firstElements)
		}
	}
	stored := make([]any, len(expected))
	for i, e := range expected {
		stored[i] = e
	}
	if err := checkElements([]queueLog{added}, stored, nil); err != nil {
		return fmt.Errorf("large keys: %w", err)
	}
	return nil
}
