package watch

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// TestModel lets clients watch keys that change and expire, and compares with simple maps which clients are
// marked.
func TestModel(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 24))
	var l Watchers
	expired := map[string]bool{} // keys that have expired, but still exist
	lookup := func(_ int, name []byte) (bool, bool) { return true, expired[string(name)] }
	var clients [8]Watcher
	var watched [len(clients)]map[string]bool // the keys, and whether they had expired when Add was called; nil if a watched key has changed
	for i := range watched {
		watched[i] = map[string]bool{}
	}
	for range 50_000 {
		i, name := rnd.IntN(len(clients)), fmt.Sprint(rnd.IntN(10*fewKeys))
		switch rnd.IntN(25) {
		case 0:
			l.Remove(&clients[i])
			watched[i] = map[string]bool{}
		case 1:
			l.KeyChanged(Key{0, name})
			for i := range watched {
				if _, watches := watched[i][name]; watches {
					watched[i] = nil
				}
			}
		case 2:
			expired[name] = true
		case 3:
			l.KeyExpired(Key{0, name})
			delete(expired, name)
			for i := range watched {
				if had, watches := watched[i][name]; had {
					watched[i][name] = false
				} else if watches {
					watched[i] = nil
				}
			}
		default:
			for range 2 { // a key may be watched twice
				l.Add(&clients[i], Key{0, name}, lookup)
			}
			if _, watches := watched[i][name]; !watches && watched[i] != nil {
				watched[i][name] = expired[name]
			}
		}
		for i := range clients {
			if w := &clients[i]; w.Marked() != (watched[i] == nil) || !w.marked && len(w.keys) != len(watched[i]) {
				t.Fatalf("client %d: marked is %v, and it watches %d keys, want %d", i, w.marked, len(w.keys), len(watched[i]))
			}
		}
	}
	for i := range clients {
		l.Remove(&clients[i])
	}
	if l.Any() || len(l.byKey) != 0 {
		t.Error("there are still watched keys after all clients were removed")
	}
}

// TestEncoding checks the bytes of watched keys, which items contain, and whether changes are found after encoding
// and decoding them, as in a snapshot.
func TestEncoding(t *testing.T) {
	t.Parallel()
	lookup := func(_ int, name []byte) (exists, expired bool) {
		return string(name) != "absent", string(name) == "expired"
	}
	var l Watchers
	var w Watcher
	for db, name := range []string{"k", "absent", "expired"} {
		l.Add(&w, Key{db, name}, lookup)
	}
	b := w.AppendKeys(nil, 300, lookup)
	if want := "\xac\x02\x00\x01k\x06\x06absent\x09\x07expired"; string(b) != want {
		t.Errorf("got %q, want %q", b, want)
	}
	if n := CountKeys(b); n != 3 {
		t.Errorf("CountKeys: got %d, want 3", n)
	}
	if _, ok := ReadKeys(b, 2, 1); ok {
		t.Error("ReadKeys accepts a database that does not exist")
	}
	keys, ok := ReadKeys(b, 3, 1)
	var c Changes
	if !ok || !keys.Unchanged(&c, lookup) {
		t.Fatal("keys are refused, or changed although nothing has happened")
	}
	c.KeyExpired(301, 1, 2, []byte("expired"))
	c.DatabaseFlushed(302, 2)
	c.DatabaseFlushed(303, 1)
	c.KeyChanged(304, 1, 0, []byte("other"))
	if !keys.Unchanged(&c, lookup) {
		t.Error("keys are changed by expiring, by flushing empty databases, or by other keys")
	}
	var again Changes
	if err := again.Read(c.Append(nil)); err != nil {
		t.Fatal(err)
	}
	again.DatabaseSwapped(305, 2)
	if keys.Unchanged(&again, lookup) {
		t.Error("keys are unchanged although their database was swapped")
	}
}
