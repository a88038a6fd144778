package listpack

import (
	"bytes"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestListpackAgainstRedis compares listpacks with dumps of hashes in redis-server, byte for byte.
func TestListpackAgainstRedis(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t, "--rdbcompression", "no")
	server.RequireVersion("7.0.")
	server.Do("CONFIG", "SET", "hash-max-listpack-value", "10000000", "hash-max-listpack-entries", "100000")
	for _, c := range goldenPacks()[1:] {
		server.Do("DEL", "h")
		server.Do(append([]string{"HSET", "h"}, c.elements...)...)
		_, body := server.Dump("h")
		if got, _ := redistest.SplitString(t, body); string(got) != c.want {
			t.Fatalf("%q: Redis has %x, goldenPacks %x", c.elements, got, c.want)
		}
	}
	r := newRand(t)
	for i := range testsize.Of(101, 300) {
		server.Do("DEL", "h")
		lp := New(nil)
		for range 1 + r.IntN(10) {
			f, v := randomText(r), randomText(r)
			if i%50 == 0 && r.IntN(3) == 0 {
				v = randomBytes(r, 1<<21-10+r.IntN(10))
			}
			server.Do("HSET", "h", string(f), string(v))
			if e, ok := lp.Find(f, 1); ok {
				e, _ = lp.Next(e)
				lp = lp.Replace(nil, e.Offset, v)
			} else {
				lp = lp.Append(nil, f, v)
			}
			if e, _ := lp.First(); r.IntN(6) == 0 && lp.Count() > 2 {
				server.Do("HDEL", "h", e.String())
				lp = lp.Delete(nil, e.Offset, 2)
			}
		}
		typ, body := server.Dump("h")
		if want, _ := redistest.SplitString(t, body); typ != 16 || !bytes.Equal(want, lp) {
			t.Fatalf("got type %d, Redis has %x, got %x", typ, want, []byte(lp))
		}
	}
}
