package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestScanFindsWhatStays scans a database or a hash while many other keys or fields are added and deleted,
// databases are swapped, and the machine is restored. Everything that exists during the whole scan must be
// returned.
func TestScanFindsWhatStays(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"keys", "keys of one slot", "fields"} {
		t.Run(name, func(t *testing.T) {
			seed := rand.Uint64()
			t.Logf("seed %d", seed)
			rnd := rand.New(rand.NewPCG(seed, 4))
			l := machinetest.NewLog(t)
			w := &scanned{Log: l, fields: name == "fields"}
			if name == "keys of one slot" {
				w.prefix = "{slot}"
			}
			w.add("stays", 0, 500)
			w.add("goes", 0, rnd.IntN(3000))
			seen, cursor := map[string]bool{}, "0"
			for calls := 0; ; calls++ {
				cursor = w.step(cursor, 1+rnd.IntN(30), seen)
				if cursor == "0" {
					break
				}
				w.disturb(rnd)
			}
			for i := range 500 {
				if key := w.prefix + "stays" + strconv.Itoa(i); !seen[key] {
					t.Errorf("%s existed during the whole scan, but was not returned", key)
				}
			}
			w.Check()
		})
	}
}

// scanned is a machine with a database or, if fields is set, a hash that is scanned. prefix is the beginning of
// all keys.
type scanned struct {
	*machinetest.Log
	fields bool
	prefix string
}

// add adds keys or fields with a common name and the numbers from, from+1, up to to-1.
func (w *scanned) add(name string, from, to int) {
	var items [][]byte
	for i := from; i < to; i++ {
		name := []byte(w.prefix + name + strconv.Itoa(i))
		args := [][]byte{[]byte("SET"), name, []byte("value")}
		if w.fields {
			args = [][]byte{[]byte("HSET"), []byte("hash"), name, []byte("value")}
		}
		items = append(items, logitem.Append(nil, w.DB, args))
	}
	w.Apply(nil, items...)
}

// step scans count elements, adds them to seen, and returns the next cursor.
func (w *scanned) step(cursor string, count int, seen map[string]bool) string {
	words, together := []string{"SCAN", cursor, "COUNT", strconv.Itoa(count)}, 1
	if w.fields {
		words, together = []string{"HSCAN", "hash", cursor, "COUNT", strconv.Itoa(count)}, 2
	}
	lines := strings.SplitN(w.Ask(words...), "\n", 3)
	for _, part := range elements(lines[2], together) {
		name, _ := machinetest.Unquote(strings.SplitN(part, "\n", 2)[0])
		seen[name] = true
	}
	next, _ := machinetest.Unquote(lines[1])
	return next
}

// disturb makes a random change that must not affect the scan.
func (w *scanned) disturb(rnd *rand.Rand) {
	switch rnd.IntN(12) {
	case 0:
		w.add("goes", 0, rnd.IntN(3000))
	case 1, 2:
		words := []string{"DEL"}
		if w.fields {
			words = []string{"HDEL", "hash"}
		}
		for i := rnd.IntN(3000); i < 3000; i++ {
			words = append(words, w.prefix+"goes"+strconv.Itoa(i))
		}
		w.Ask(append(words, "one")...)
	case 3:
		w.Ask("SWAPDB", "0", "3")
		w.Ask("SET", "other", "value")
		w.Ask("FLUSHDB")
		w.Ask("SWAPDB", "3", "0")
	case 4:
		w.Restart()
	case 5:
		if _, release, err := w.M.Snapshot(); err == nil {
			w.add("goes", 100, 200)
			release()
		}
	}
}

// TestScanAfterFlush continues a scan after the database was emptied, and after it was filled again. The scan must
// end.
func TestScanAfterFlush(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	w := &scanned{Log: l}
	w.add("a", 0, 1000)
	cursor := w.step("0", 500, map[string]bool{})
	l.Ask("FLUSHDB")
	if got := w.step(cursor, 10, map[string]bool{}); got != "0" {
		t.Errorf("scan of an empty database: got cursor %s, want 0", got)
	}
	w.add("b", 0, 5)
	for _, cursor := range []string{cursor, "18446744073709551615", "4294967295", "70368744177663", "70368744177664"} {
		seen := map[string]bool{}
		for range 20 {
			cursor = w.step(cursor, 1, seen)
			if cursor == "0" {
				break
			}
		}
		if cursor != "0" {
			t.Errorf("the scan does not end after %d keys", len(seen))
		}
	}
}

// TestScanCursorAfterRestore compares the cursors of a machine from which many keys were deleted with those of a
// machine that was restored from its snapshot. They must be the same, because a transaction can contain SCAN, and
// all nodes must get the same replies.
func TestScanCursorAfterRestore(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	w := &scanned{Log: l}
	w.add("goes", 0, 1000)
	w.add("stays", 0, 100)
	for i := range 1000 {
		l.Ask("DEL", "goes"+strconv.Itoa(i))
	}
	restored := machinetest.NewLog(t)
	if err := restored.M.Restore(bytes.NewReader(l.Image())); err != nil {
		t.Fatal(err)
	}
	for cursor, ended := "0", false; !ended; ended = cursor == "0" {
		a, b := l.Ask("SCAN", cursor, "COUNT", "1"), restored.Ask("SCAN", cursor, "COUNT", "1")
		if a != b {
			t.Fatalf("SCAN %s: got %s, and %s after a restore", cursor, a, b)
		}
		cursor, _ = machinetest.Unquote(strings.SplitN(a, "\n", 3)[1])
	}
}

// TestRandomKeyIsUniform checks that RANDOMKEY returns all keys equally often, although most of them are in the
// same hash slot. The result of the test does not change from run to run, because its seeds are fixed.
func TestRandomKeyIsUniform(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	const keys, draws = 200, 100_000
	for i := range keys {
		key := fmt.Sprintf("%d", i)
		if i%4 != 0 {
			key = "{one slot}" + key
		}
		l.Ask("SET", key, "")
	}
	spec := l.Commands().Named("randomkey")
	counts := map[string]int{}
	for i := range draws {
		var out reply.Recorder
		l.M.Read(0, uint64(i), []fsm.Call{{Spec: spec, Args: [][]byte{[]byte("RANDOMKEY")}, Out: &out}})
		counts[out.String()]++
	}
	chi := 0.0
	for _, n := range counts {
		d := float64(n) - draws/keys
		chi += d * d / (draws / keys)
	}
	t.Logf("chi-square %.0f of %d degrees of freedom", chi, keys-1)
	if len(counts) != keys || chi > 280 { // exceeded in one of 10,000 cases
		t.Errorf("got %d different keys of %d, chi-squared %.0f", len(counts), keys, chi)
	}
}
