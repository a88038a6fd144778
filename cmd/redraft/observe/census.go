package observe

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits of a census.
const (
	censusTime  = 5 * time.Second
	censusKeys  = 200_000
	censusBytes = 16 << 20 // total size of the key names
)

// A SCAN cursor is slot<<32 plus a position in the slot. A census divides the range of cursors into stripes, and scans them
// round-robin. That way, a census that ends early samples all slots, not just the first group's.
const (
	stripes     = 64
	stripeWidth = 16384 << 32 / stripes
)

// A census holds the sizes of the keys with a given prefix.
type census struct {
	memory    map[string]int64 // bytes, by name
	nameBytes int
	partial   bool // the census hit a limit before it had seen all keys
}

// takeCensus measures up to about maxKeys keys with a prefix. Like Conn.scan, it pauses for other clients.
func takeCensus(c *Conn, prefix string, maxKeys int) (*census, error) {
	pattern := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefix) + "*"
	var cursors []int64 // a queue, with one cursor for each unfinished stripe
	for i := range int64(stripes) {
		cursors = append(cursors, i*stripeWidth)
	}
	s := &census{memory: map[string]int64{}}
	end := time.Now().Add(censusTime)
	for len(cursors) > 0 && len(s.memory) < maxKeys && s.nameBytes < censusBytes && time.Now().Before(end) {
		began := time.Now()
		reply, err := c.do(keyBytes, "SCAN", strconv.FormatInt(cursors[0], 10), "MATCH", pattern, "COUNT", strconv.Itoa(scanCount))
		if err == nil {
			err = s.add(c, reply.at(1).list)
		}
		if err != nil {
			return nil, err
		}
		next := reply.at(0).number()
		stripeContinues := next != 0 && next/stripeWidth == cursors[0]/stripeWidth
		if stripeContinues {
			cursors = append(cursors, next)
		}
		cursors = cursors[1:]
		pause(began)
	}
	s.partial = len(cursors) > 0
	return s, nil
}

// add measures the named keys, except those already in the census. Duplicates occur because the last SCAN of a stripe also returns keys of
// the next stripe.
func (s *census) add(c *Conn, names []value) error {
	keys, err := c.measure(slices.DeleteFunc(names, func(name value) bool { return s.memory[name.text] != 0 }))
	for _, k := range keys {
		s.memory[k.name.text] = k.memory.number()
		s.nameBytes += len(k.name.text)
	}
	return err
}
