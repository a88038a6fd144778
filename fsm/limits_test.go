package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/arena"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// These are the sizes above which package keyspace uses another encoding for a key or a string, and the size of a
// record's header.
const (
	longestInlineKey = 4 << 10
	longestEmbstr    = 44
	headerSize       = 16
)

// TestStringSizes makes random changes to strings on a machine and in a map, and compares them. Most keys and
// values have sizes near those at which their encoding changes. In half of the rounds there is a view, which must
// not change.
func TestStringSizes(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	m := &stringModel{Log: machinetest.NewLog(t), rnd: rand.New(rand.NewPCG(seed, 6))}
	for _, n := range []int{0, 1, 7, 255, 4095, longestInlineKey, longestInlineKey + 1, 5000, 65534, 65535, 65536, 70000} {
		m.keys = append(m.keys, string(machinetest.RandomBytes(m.rnd, n)))
	}
	for db := range m.want {
		m.want[db] = map[string]string{}
	}
	for round := range 12 {
		var want []byte
		var write func() []byte
		if round%2 == 0 {
			want = m.Image()
			write = m.BeginSnapshot()
		}
		for range 250 {
			m.step()
		}
		if write != nil && !bytes.Equal(write(), want) {
			t.Fatal("a change of the data has changed a view")
		}
		m.compare()
		if round%3 == 2 {
			digest := m.M.DebugDigest()
			m.Restart()
			if got := m.M.DebugDigest(); got != digest {
				t.Fatalf("got digest %s, and %s after a restore", digest, got)
			}
			m.compare()
		}
	}
}

// stringModel is a machine with strings, and maps that must have the same contents.
type stringModel struct {
	*machinetest.Log
	rnd  *rand.Rand
	keys []string
	want [2]map[string]string
}

// text returns a random value for a key. Its size is usually near one at which the encoding changes.
func (m *stringModel) text(key string) string {
	edges := []int{0, 1, 8, 19, 20, longestEmbstr, 63, 64, 255, 1024, 4096, arena.MaxCell, arena.MaxCell - headerSize - len(key),
		arena.MaxCell - headerSize - 8 - len(key), 16383, 16384, 65536, 100_000}
	switch m.rnd.IntN(6) {
	case 0:
		return strconv.FormatInt(int64(m.rnd.Uint64())>>m.rnd.IntN(64), 10)
	case 1:
		return string(machinetest.RandomBytes(m.rnd, m.rnd.IntN(100)))
	}
	return string(machinetest.RandomBytes(m.rnd, max(0, edges[m.rnd.IntN(len(edges))]+m.rnd.IntN(5)-2)))
}

// step makes the same random change to the machine and to the maps.
func (m *stringModel) step() {
	m.DB = m.rnd.IntN(2)
	want := m.want[m.DB]
	key, other := m.keys[m.rnd.IntN(len(m.keys))], m.keys[m.rnd.IntN(len(m.keys))]
	old, found := want[key]
	switch m.rnd.IntN(12) {
	case 0, 1:
		v := m.text(key)
		m.Ask("SET", key, v, []string{"GET", "KEEPTTL"}[m.rnd.IntN(2)])
		want[key] = v
	case 2:
		v := m.text(key)
		m.Ask("APPEND", key, v)
		want[key] = old + v
	case 3:
		v, at := m.text(key), m.rnd.IntN(len(old)+50)
		m.Ask("SETRANGE", key, strconv.Itoa(at), v)
		if v != "" {
			b := append([]byte(old), make([]byte, max(0, at+len(v)-len(old)))...)
			copy(b[at:], v)
			want[key] = string(b)
		}
	case 4:
		m.Ask("DEL", key)
		delete(want, key)
	case 5:
		m.Ask("EXPIRE", key, strconv.Itoa(1000+m.rnd.IntN(1000)))
	case 6:
		m.Ask("PERSIST", key)
	case 7:
		m.Ask("RENAME", key, other)
		if found && key != other {
			delete(want, key)
			want[other] = old
		}
	case 8:
		db := m.rnd.IntN(2)
		m.Ask("COPY", key, other, "DB", strconv.Itoa(db), "REPLACE")
		if found && (db != m.DB || key != other) {
			m.want[db][other] = old
		}
	case 9:
		if m.Ask("MOVE", key, strconv.Itoa(1-m.DB)) == ":1\n" {
			delete(want, key)
			m.want[1-m.DB][key] = old
		}
	case 10:
		n, err := strconv.ParseInt(old, 10, 32)
		if canonical := err == nil && strconv.FormatInt(n, 10) == old; canonical || !found { // not "07", which Redis does not accept as an integer
			m.Ask("INCRBY", key, "7")
			want[key] = strconv.FormatInt(n+7, 10)
		}
	case 11:
		m.Ask("SWAPDB", "0", "1")
		m.want[0], m.want[1] = m.want[1], m.want[0]
	}
}

// compare fails the test unless the machine has the contents of the maps.
func (m *stringModel) compare() {
	m.T.Helper()
	for m.DB = range m.want {
		for _, key := range m.keys {
			want := "_\n"
			v, found := m.want[m.DB][key]
			if found {
				want = strconv.Quote(v) + "\n"
			}
			if got := m.Ask("GET", key); got != want {
				m.T.Fatalf("database %d, key of %d bytes: GET returned %d bytes, want %d", m.DB, len(key), len(got), len(want))
			}
		}
		if got, want := m.Ask("DBSIZE"), fmt.Sprintf(":%d\n", len(m.want[m.DB])); got != want {
			m.T.Fatalf("database %d: DBSIZE returned %s, want %s", m.DB, got, want)
		}
	}
	m.Check()
}

// TestHashSizes is TestStringSizes for hashes: their fields, values and keys have sizes near those at which the
// encoding changes.
func TestHashSizes(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 7))
	l := machinetest.NewLog(t)
	keys := []string{"h", "small", string(machinetest.RandomBytes(rnd, longestInlineKey)),
		string(machinetest.RandomBytes(rnd, longestInlineKey+1))}
	want := map[string]map[string]string{}
	sizes := []int{0, 1, 20, 63, 64, 65, 126, 127, 128, 4094, 4096, 8186, 8187, 8188, 8192, 16383, 16384, 20000}
	size := func(key string) int {
		n := sizes[rnd.IntN(len(sizes))]
		if key == "small" {
			return n % 65
		}
		return n
	}
	for round := range 10 {
		image, write := l.Image(), l.BeginSnapshot()
		for range 200 {
			key := keys[rnd.IntN(len(keys))]
			if want[key] == nil {
				want[key] = map[string]string{}
			}
			field := string(bytes.Repeat([]byte{byte('a' + rnd.IntN(4))}, size(key)))
			switch rnd.IntN(8) {
			case 0, 1:
				l.Ask("HDEL", key, field)
				delete(want[key], field)
			case 2:
				l.Ask("EXPIRE", key, "1000")
			case 3:
				other := keys[rnd.IntN(len(keys))]
				if l.Ask("RENAME", key, other) == "+OK\n" && key != other {
					want[other] = want[key]
					delete(want, key)
				}
			default:
				v := string(machinetest.RandomBytes(rnd, size(key)))
				l.Ask("HSET", key, field, v)
				want[key][field] = v
			}
		}
		if round%2 == 1 && !bytes.Equal(write(), image) {
			t.Fatal("a change of the data has changed a view")
		} else if round%2 == 0 {
			write()
		}
		if round%3 == 0 {
			l.Restart()
		}
		compareHashes(t, l, keys, want)
	}
}

// compareHashes fails the test unless the hashes have the expected fields and values.
func compareHashes(t *testing.T, l *machinetest.Log, keys []string, want map[string]map[string]string) {
	t.Helper()
	for _, key := range keys {
		var pairs []string
		for f, v := range want[key] {
			pairs = append(pairs, fmt.Sprintf("  %q\n  %q", f, v))
		}
		slices.Sort(pairs)
		if got := elements(l.Ask("HGETALL", key), 2); !slices.Equal(got, pairs) && len(pairs)+len(got) > 0 {
			t.Fatalf("hash with a key of %d bytes: got %d fields, want %d, or other values", len(key), len(got), len(pairs))
		}
	}
	l.Check()
}
