package once

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

func testToken(name, key int) *Token {
	t, k := NewToken(fmt.Append(nil, name), "default", 0), fmt.Append(nil, key)
	t.AddCommand(0, "incr", [][]byte{k})
	t.AddKey(k)
	return &t
}

func bulkReply(size int) []byte {
	r := Recorder{Out: reply.Discard}
	r.Bulk(make([]byte, size))
	return r.Encoded()
}

func bytesOf(v View) (all []byte) {
	v.Encode(func(records []byte) { all = append(all, records...) })
	return all
}

// TestStore compares a Store with a slice of records. Views must not change, and the numbers of blocks wrap around.
func TestStore(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd, s := rand.New(rand.NewPCG(seed, 0)), Store{first: refMask - 20}
	var model []record
	var view View
	var viewed []byte
	for now := range int64(10_000) {
		token := testToken(rnd.IntN(2000), rnd.IntN(4))
		expired := now - 1000
		limit := rnd.IntN(60)
		compareFind(t, &s, model, token, expired)
		switch rnd.IntN(100) {
		case 0, 1, 2:
			for s.Expire(expired, limit); limit > 0 && len(model) > 0 && model[0].createdAt() <= expired; limit-- {
				model = model[1:]
			}
		case 3:
			set := slots.Range(0, token.Slot())
			s.Sweep(&set, limit)
			model = slices.DeleteFunc(model, func(r record) bool {
				if r.token().in(&set) {
					limit--
				}
				return r.token().in(&set) && limit >= 0
			})
		case 4:
			if !bytes.Equal(bytesOf(view), viewed) {
				t.Fatalf("step %d: the view differs from the model", now)
			}
			view, viewed = s.Freeze(), slices.Concat(model...)
			if s.Len() != len(model) || s.Bytes() != int64(len(viewed)+indexBytes*len(model)) {
				t.Fatalf("step %d: %d records in %d bytes, want %d", now, s.Len(), s.Bytes(), len(model))
			}
		default:
			encoded := bulkReply(rnd.IntN(2*blockSize) >> rnd.IntN(60))
			s.Add(token, now, encoded)
			model = append(model, appendRecord(nil, token, now, encoded))
		}
	}
}

func compareFind(t *testing.T, s *Store, model []record, token *Token, expired int64) {
	want, wantUse := []byte(nil), Unused
	for _, r := range model {
		if r.createdAt() > expired && *r.token() == *token {
			want, wantUse = r.reply(), ForThis
		} else if r.createdAt() > expired && r.token().id() == token.id() {
			wantUse = max(wantUse, ForOthers)
		}
	}
	if got, use := s.Find(token, expired); use != wantUse || !bytes.Equal(got, want) {
		t.Fatalf("got use %d with %d bytes, want %d with %d", use, len(got), wantUse, len(want))
	}
}

func TestLargestReply(t *testing.T) {
	t.Parallel()
	const framing = 4
	if len(bulkReply(MaxReply-framing)) != MaxReply || bulkReply(MaxReply-framing+1) != nil {
		t.Error("the limit is not MaxReply")
	}
}

// TestFormat: records are in snapshots, and a repetition may come through a node of another version.
func TestFormat(t *testing.T) {
	t.Parallel()
	const want = "58f1988f0225cd654d3356d884e73cdf1aac739422f12cc0824d396a1116030000000000000003240100"
	if got := hex.EncodeToString(appendRecord(nil, testToken(1, 2), 3, bulkReply(1))); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzLoad(f *testing.F) {
	valid := appendRecord(nil, testToken(1, 2), 3, bulkReply(1))
	f.Add(slices.Concat(valid, valid))
	f.Add(valid[:len(valid)-1])
	f.Add(appendRecord(nil, testToken(1, 2), 3, []byte("*\x02:\x01")))
	f.Fuzz(func(t *testing.T, records []byte) {
		var s Store
		_ = s.Load(records, nil) // what it has added before an error must be valid too
		for rest := bytesOf(s.Freeze()); len(rest) > 0; {
			var r record
			var out reply.Recorder
			r, rest = cut(rest)
			if len(r.reply()) > 0 && (!Replay(r.reply(), &out) || !out.Complete()) {
				t.Fatalf("%q is no reply", r.reply())
			}
		}
		s.Expire(1<<63-1, len(records))
		if s.Len() != 0 || s.Bytes() != 0 {
			t.Fatalf("%d records and %d bytes are left", s.Len(), s.Bytes())
		}
	})
}
