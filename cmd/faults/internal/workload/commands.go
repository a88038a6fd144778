package workload

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// This file generates the random commands for the keys that package history checks.

// ttls are the TTLs that clients set on keys.
var ttls = []int{150, 400, 900, 2000} // ms

// maxTTL is the longest of ttls.
const maxTTL = 2 * time.Second

// growingKinds returns the kinds of values that only ever grow. The name of a key begins with its kind.
func growingKinds() []string { return []string{"log", "list", "count", "hcount"} }

// readOf returns the command that reads the whole value of a key of the given kind.
func readOf(kind, key string) []string {
	switch kind {
	case "list":
		return []string{"LRANGE", key, "0", "-1"}
	case "hcount":
		return []string{"HGET", key, "n"}
	case "hash":
		return []string{"HGETALL", key}
	}
	return []string{"GET", key}
}

// draw returns a random command.
func (c *worker) draw() []string {
	lane := c.rnd.IntN(4)
	linearizable := c.conn.level[0] == 'l'
	if c.rnd.IntN(100) < 30 || (!linearizable && c.rnd.IntN(100) < 60) {
		return c.grow(lane)
	}
	return c.textOrHash(lane)
}

// textOrHash returns a random command on one of the keys that Porcupine checks.
func (c *worker) textOrHash(lane int) []string {
	kind := "text"
	draw := c.text
	if c.rnd.IntN(3) == 0 {
		kind = "hash"
		draw = c.hash
	}
	key := c.key(kind, lane)
	if c.load.uncertain.tooMany(key) {
		return readOf(kind, key)
	}
	for {
		words := draw(key)
		if !c.load.NoExpiry || (words[0] != "PEXPIRE" && !slices.Contains(words, "PX")) {
			return words
		}
	}
}

// key returns the current key of the given kind in a lane. A lane is one of four sequences of keys, numbered from 0. Each lane moves on to
// a new key every few seconds, the higher lanes less often. That limits the number of events with an unknown outcome per key, which make a
// history hard to check.
func (c *worker) key(kind string, lane int) string {
	life := time.Duration(2+4*lane) * time.Second
	key := fmt.Sprintf("%s:%d:%d", kind, lane, c.load.now()/life)
	if c.load.tagged {
		key += "{" + testbed.BusyTag(2*lane+len(kind)) + "}"
	}
	return key
}

// token returns a string that is unique to this client and its current c.seq. It ends with a semicolon.
func (c *worker) token() string { return fmt.Sprintf("%d.%d;", c.id, c.seq) }

func (c *worker) ttl() string { return strconv.Itoa(ttls[c.rnd.IntN(len(ttls))]) }

// grow returns a random command on a value that only ever grows.
func (c *worker) grow(lane int) []string {
	choices := [][]string{
		{"APPEND", c.key("log", lane), c.token()},
		{"APPEND", c.key("log", lane), c.token()},
		{"GET", c.key("log", lane)},
		{"GET", c.key("log", lane)},
		{"RPUSH", c.key("list", lane), c.token()},
		readOf("list", c.key("list", lane)),
		{"INCR", c.key("count", lane)},
		{"GET", c.key("count", lane)},
		{"HINCRBY", c.key("hcount", lane), "n", "1"},
		{"HGET", c.key("hcount", lane), "n"},
	}
	return choices[c.rnd.IntN(len(choices))]
}

// text returns a random command on a string.
func (c *worker) text(key string) []string {
	number := strconv.Itoa(c.id*1_000_000 + c.seq)
	choices := [][]string{
		{"GET", key}, {"GET", key}, {"GET", key}, {"GET", key}, {"GET", key},
		{"SET", key, number}, {"SET", key, number},
		{"SET", key, c.token()},
		{"SET", key, number, "PX", c.ttl()}, {"SET", key, number, "PX", c.ttl()},
		{"SET", key, number, "KEEPTTL"},
		{"INCR", key}, {"INCR", key},
		{"APPEND", key, c.token()},
		{"DEL", key},
		{"GETEX", key, "PX", c.ttl()},
		{"GETEX", key, "PERSIST"},
		{"PEXPIRE", key, c.ttl()},
		{"PTTL", key},
	}
	return choices[c.rnd.IntN(len(choices))]
}

// hash returns a random command on a hash.
func (c *worker) hash(key string) []string {
	field := string(rune('a' + c.rnd.IntN(3)))
	number := strconv.Itoa(c.id*1_000_000 + c.seq)
	choices := [][]string{
		{"HGET", key, field}, {"HGET", key, field},
		{"HGETALL", key}, {"HGETALL", key}, {"HLEN", key},
		{"HSET", key, field, number}, {"HSET", key, field, number}, {"HSET", key, field, c.token()},
		{"HDEL", key, field},
		{"HINCRBY", key, field, "1"},
		{"DEL", key},
		{"PEXPIRE", key, c.ttl()}, {"PEXPIRE", key, c.ttl()},
		{"PERSIST", key},
		{"PTTL", key},
	}
	return choices[c.rnd.IntN(len(choices))]
}
