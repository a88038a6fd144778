package timeseries

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/aggregate"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/snapshot"
)

// example returns a series with n samples, a label, a source, and a rule for each of kinds.
func example(raw bool, n int, kinds ...aggregate.Kind) *series {
	s := &series{samples: chunk.NewList(raw), labels: []label{newLabel("a", "b")}, source: new("from")}
	s.options = options{retention: 1 << 40, chunkSize: 64, policy: keepMax, ignoreTime: 2, ignoreValue: 0.5}
	for _, kind := range kinds {
		s.rules = append(s.rules, newRule(kind.Lower(), kind, aggregate.Buckets{Duration: 100, Align: 3}))
	}
	for i := range int64(n) {
		next := chunk.Sample{Time: 10*i + i%3, Value: float64(i*i) / 4}
		s.put(next, block, new(module.Tally))
		for j := range s.rules {
			s.rules[j].open.advance(next, s.rules[j].buckets)
		}
	}
	s.derive()
	return s
}

func withHistories(s *series) *series {
	for i := range s.rules {
		s.rules[i].beginHistory(s, s.stored(new(module.Tally)))
	}
	s.derive()
	return s
}

func allKinds() (kinds []aggregate.Kind) {
	for kind := aggregate.Min; kind <= aggregate.CountAll; kind++ {
		kinds = append(kinds, kind)
	}
	return kinds
}

func payloadOf(s *series) []byte { return appendPiece(nil, s.Save) }

// loadPayload ignores a checksum of zero.
func loadPayload(payload []byte) (s *series, ok bool) {
	r, typ, ok := snapshot.OpenPayloadOptionalSum(payload)
	if !ok || typ != snapshot.TypeModule2 {
		return nil, false
	}
	r.AcceptModules(module.NewCodecs(codec()).Accepts)
	if r.CheckType(typ, nil) != nil {
		return nil, false
	}
	err := r.ReadModule(func(r *snapshot.ModuleReader) error {
		v, err := load(r, nil)
		s, _ = v.(*series)
		return err
	})
	return s, err == nil
}

// checkSurvives checks that a series is the same after it has been saved and loaded.
func checkSurvives(t *testing.T, s *series) {
	t.Helper()
	got, ok := loadPayload(payloadOf(s))
	if !ok || !bytes.Equal(payloadOf(got), payloadOf(s)) || got.Bytes() != s.Bytes() || got.Len() != s.Len() {
		t.Fatalf("the series is different after loading, or cannot be loaded (%v)", ok)
	}
}

func TestSavedSeriesLoad(t *testing.T) {
	for _, raw := range []bool{false, true} {
		for _, n := range []int{0, 1, 2, 500} {
			checkSurvives(t, example(raw, n, allKinds()...))
			checkSurvives(t, withHistories(example(raw, n, allKinds()...)))
		}
	}
}

// TestBytesOfFormats holds bytes that are stored in snapshots and in the log, so they must never change.
func TestBytesOfFormats(t *testing.T) {
	pieces := example(false, 3).Cut()
	head, _, _ := pieces.Next(nil, 1)
	chunks, _, _ := pieces.Next(nil, 1)
	for name, c := range map[string]struct {
		got  []byte
		want string
	}{
		"compressed": {payloadOf(example(false, 3, aggregate.Avg, aggregate.TWA)), "" +
			"07814d20c1f9360f10090500028100000100000000000240400202021604000000000000f03f020302050201050466726f6d020204000000000000e0" +
			"3f020105016105016202020503617667024064020302040203020104000000000000f43f040000000000000040020005037477610240640203020d02" +
			"030201048c2ebae8a24b2040021604000000000000f03f020302406702030216020002020200020102100203022b020002000216020b02813ff00000" +
			"00000000020202340510ad45d2bf040000000000000000000000000a003fbfb33280b2f14c"},
		"raw": {payloadOf(example(true, 2, aggregate.First, aggregate.Range, aggregate.StdP)), "" +
			"07814d20c1f9360f10090500028100000100000000000240400201020b04000000000000d03f020202050201050466726f6d020204000000000000e0" +
			"3f0201050161050162020305056669727374024064020302060203020104000000000000d03f0200050572616e676502406402030208020302010400" +
			"0000000000d03f04000000000000d03f05057374642e70024064020302090203020104000000000000d03f04000000000000b03f0201020102000202" +
			"02200520000000000000000000000000000000000b00000000000000000000000000d03f000a00583c4b1979f8a7e2"},
		"head": {head, "" +
			"07814d20c1f9360f10090500028100000100000000000240400202021604000000000000f03f020302050201050466726f6d020204000000000000e0" +
			"3f02010501610501620200000a00ae3dbe7c745119d2"},
		"chunks": {chunks, "" +
			"07814d20c1f9360f1009020102100203022b020002000216020b02813ff0000000000000020202340510ad45d2bf040000000000000000000000000a" +
			"000bb4cb062237104b"},
	} {
		if got := hex.EncodeToString(c.got); got != c.want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

// TestEarlierVersions loads a series with two samples and a rule for the sum, as each version of the encoding has it.
func TestEarlierVersions(t *testing.T) {
	want := []chunk.Sample{{Time: 1, Value: 2}, {Time: 3, Value: 4}}
	for version := range versionNewest {
		payload := snapshot.AppendPayload(nil, snapshot.Version, func(out *snapshot.Writer) {
			out.ModuleKey(nil, snapshot.ModuleID{Name: codecName, Version: version}, func(w *snapshot.ModuleWriter) {
				since := func(first int, items ...any) {
					for _, item := range items[:len(items)*min(1, max(0, version-first+1))] {
						switch item := item.(type) {
						case int:
							w.Signed(int64(item))
						case float64:
							w.Double(item)
						case string:
							w.String([]byte(item))
						}
					}
				}
				since(0, "key", 0, 256)
				since(1, flagRaw)
				since(2, 3, 4.0, 2)
				since(3, int(keepLast))
				since(2, 0)
				since(8, 0, 0.0)
				since(0, 1, "a", "b", 1, "dest", 10)
				since(6, 0)
				since(0, int(aggregate.Sum), 0, 6.0)
				if version < 7 {
					since(3, 0)
				}
				if version < 2 {
					since(0, 2, 1, 2.0, 3, 4.0)
					return
				}
				since(2, 1)
				l := chunk.NewList(true)
				l.Append(want[0], 256)
				l.Append(want[1], 256)
				for c := range l.Chunks(0) {
					c.Save(w)
				}
			})
		})
		s, ok := loadPayload(payload)
		if !ok {
			t.Fatalf("version %d cannot be loaded", version)
		}
		got := slices.Collect(s.samples.Samples(0, 10, false, new(module.Tally)))
		if sum, _ := s.rules[0].open.result(); !slices.Equal(got, want) || sum.Value != 6 || s.labels[0].value != "b" {
			t.Errorf("version %d: got the samples %v and the sum %v", version, got, sum)
		}
	}
}

func TestPiecesRebuildTheSeries(t *testing.T) {
	for _, n := range []int{0, 1, 500} {
		for _, room := range []int64{1, 1000, 1 << 20} {
			s := withHistories(example(false, n, allKinds()...))
			var got module.Value
			for pieces, more := s.Cut(), true; more; {
				var piece []byte
				var ok bool
				piece, _, more = pieces.Next(nil, room)
				got, ok = addPiece(got, piece, nil, new(module.Tally))
				if !ok {
					t.Fatalf("%d samples, room %d: a piece is refused", n, room)
				}
				checkSurvives(t, got.(*series))
			}
			if !bytes.Equal(payloadOf(got.(*series)), payloadOf(s)) || got.Bytes() != s.Bytes() {
				t.Errorf("%d samples, room %d: the series has changed", n, room)
			}
		}
	}
}

// checkUsable changes a series that was loaded from any bytes, and saves it again.
func checkUsable(t *testing.T, s *series) {
	checkSurvives(t, s)
	work := new(module.Tally)
	for _, time := range []int64{s.samples.Last().Time, 0, 15, math.MaxInt64} {
		s.put(chunk.Sample{Time: time, Value: 1}, keepLast, work)
		for i := range s.rules {
			r := &s.rules[i]
			if !r.hasHistory {
				r.beginHistory(s, s.stored(work))
			}
			r.open.advance(chunk.Sample{Time: time, Value: 1}, r.buckets)
			r.reopen(s.stored(work), s.samples.Last())
			r.open.result()
		}
	}
	s.samples.Delete(10, 100, work)
	s.derive()
	checkSurvives(t, s)
}

// FuzzSeries tries bytes as a payload and as a piece. It appends the checksum, which the fuzzer could not find.
func FuzzSeries(f *testing.F) {
	const trailer = 10 // the version and the checksum
	pieces := example(false, 20).Cut()
	head, _, _ := pieces.Next(nil, 1)
	chunks, _, _ := pieces.Next(nil, 1000)
	for _, seed := range [][]byte{payloadOf(example(false, 20, allKinds()...)), payloadOf(example(true, 5)), head, chunks,
		payloadOf(withHistories(example(false, 20, aggregate.Avg, aggregate.VarS, aggregate.TWA)))} {
		f.Add(seed[:len(seed)-trailer])
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		payload := binary.LittleEndian.AppendUint16(slices.Clip(body), snapshot.Version)
		payload = binary.LittleEndian.AppendUint64(payload, snapshot.Checksum(0, payload))
		if s, ok := loadPayload(payload); ok {
			checkUsable(t, s)
		}
		if v, ok := addPiece(nil, payload, nil, new(module.Tally)); ok {
			checkUsable(t, v.(*series))
		}
		s := example(false, 0)
		addPiece(s, payload, nil, new(module.Tally))
		checkUsable(t, s)
	})
}

// TestHistoriesLookLikeARule: the histories are a rule in Redis' encoding, and the other rules have the state that Redis would have.
func TestHistoriesLookLikeARule(t *testing.T) {
	s := withHistories(example(false, 25, allKinds()...))
	plain := example(false, 25, allKinds()...)
	plain.rules = append(plain.rules, s.carrier())
	plain.derive()
	if !bytes.Equal(payloadOf(s), payloadOf(plain)) || s.Bytes() != plain.Bytes() {
		t.Errorf("got %x, want %x", payloadOf(s), payloadOf(plain))
	}
	const want = "" +
		"00726564726166742d72756c657300010000000000000000ffffffffffffff7f030000000000000001000000000000000200000000000000000000000000e83f" +
		"000000000000e23f000000000000d03f000000000000f03f00000000000000000000000000000000000000000000000000000000000000000000000000000000" +
		"000000000000000003000000000000000100000000000000010000000000000000000000000000000000000000000000000000000000d03f000000000000f03f" +
		"000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000000ffffffffffffffff0000000000000000" +
		"0000000000000000000000000000000000000000000000000000000000000000000000000000f03f000000000000000000000000000000000000000000000000" +
		"000000000000000000000000000000000000000000000000"
	if got := hex.EncodeToString([]byte(withHistories(example(false, 3, aggregate.VarP)).carrier().dest)); got != want {
		t.Errorf("the format of a history has changed to %s", got)
	}

	plain.rules[0].open.Add(chunk.Sample{Value: -1})
	if got, ok := loadPayload(payloadOf(plain)); !ok || got.hasHistory() || len(got.rules) != len(s.rules) {
		t.Errorf("a history that does not match its rule is not ignored (%v)", ok)
	}
}
