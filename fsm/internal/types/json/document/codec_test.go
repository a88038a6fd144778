package document

import (
	"encoding/hex"
	"errors"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/snapshot"
)

// payload returns a payload of DUMP with some items, without the version and the checksum at its end.
func payload(version int, items ...any) []byte {
	b := snapshot.AppendPayload(nil, snapshot.Version, func(w *snapshot.Writer) {
		w.ModuleKey(nil, snapshot.ModuleID{Name: Codec().Name, Version: version}, func(w *snapshot.ModuleWriter) {
			for _, item := range items {
				switch item := item.(type) {
				case int:
					w.Signed(int64(item))
				case float64:
					w.Double(item)
				case string:
					w.String([]byte(item))
				case *Document:
					item.Save(w)
				}
			}
		})
	})
	return b[:len(b)-10]
}

func loadPayload(b []byte) (d *Document, err error) {
	rd, typ, ok := snapshot.OpenPayloadOptionalSum(slices.Concat(b, []byte{snapshot.Version, 9: 0}))
	if !ok || typ != snapshot.TypeModule2 {
		return nil, errors.New("no value of a module")
	}
	rd.AcceptModules(func(snapshot.ModuleID) bool { return true })
	if err := rd.CheckType(typ, nil); err != nil {
		return nil, err
	}
	err = rd.ReadModule(func(r *snapshot.ModuleReader) error {
		v, err := load(r, nil)
		d, _ = v.(*Document)
		return err
	})
	return d, err
}

func TestSavedBytes(t *testing.T) {
	const want = "\x07\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03" + "\x05\x0f" + `{"b":1,"a":2.0}` + "\x00"
	if got := payload(Codec().Version, New(mustParse(t, `{"b": 1, "a": 2e0}`))); string(got) != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

type loadCase struct {
	payload []byte
	want    string // empty for an error
}

func loadCases(t testing.TB) []loadCase {
	cbor := func(digits string) []byte {
		b, err := hex.DecodeString(strings.ReplaceAll(digits, " ", ""))
		if err != nil {
			t.Fatal(err)
		}
		return payload(versionCBOR, string(b))
	}
	return []loadCase{
		{payload(0, 32, 1, 128, "a", 64, 5, 1, 2, "s", 4, 1.5, 8, -3, 16, "1"), `{"a":[null,"s",1.5,-3,true]}`},
		{payload(0, 64, -1, 1), ""},
		{payload(0, 4, math.Inf(1)), ""},
		{payload(0, 2, "\xff"), ""},
		{payload(0, append(slices.Repeat([]any{64, 1}, 128), 1)...), ""},
		{payload(1, "1"), ""},
		{payload(2, "[1]", 0), "[1]"},
		{payload(2, "[1]", 1, "key", "index"), "[1]"},
		{payload(3, "12"), "12"},
		{payload(3, "{"), ""},
		{cbor("a2 6162 83 f4 f5 f6 6161 82 3903e7 1bffffffffffffffff"), `{"b":[false,true,null],"a":[-1000,18446744073709551615]}`},
		{cbor("84 f93e00 f90001 fa47c35000 fbbff199999999999a"), `[1.5,5.960464477539063e-8,100000.0,-1.1]`},
		{cbor("84 d840 41ff d848 41ff d84d 42feff d841 420100"), `[[255],[-1],[-2],[256]]`},
		{cbor("84 d854 42cd34 da00010000 429a3e d855 449a99993e d856 48333333333333d33f"), `[[0.3],[0.3],[0.3],[0.3]]`},
		{cbor("d854 42007c"), ""},
		{cbor("d855 43000000"), ""},
		{cbor("a1 01 01"), ""},
		{cbor("9bffffffffffffffff 01"), ""},
		{cbor("01 01"), ""},
		{cbor(strings.Repeat("81", 127) + "d840 40"), ""},
	}
}

func TestLoad(t *testing.T) {
	for _, c := range loadCases(t) {
		var got string
		d, err := loadPayload(c.payload)
		if err == nil {
			got = textOf(d.Root())
		}
		if got != c.want {
			t.Errorf("%x: got %q and the error %v, want %q", c.payload, got, err, c.want)
		}
	}
}

func FuzzLoad(f *testing.F) {
	for _, c := range loadCases(f) {
		f.Add(c.payload)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		testsize.WithinSecond(t)
		for _, b := range [][]byte{b, payload(versionCBOR, string(b))} {
			if d, err := loadPayload(b); err == nil {
				checkRoundTrip(t, d.Root())
			}
		}
	})
}

// TestFloatFormat compares with the conversions of the CPU.
func TestFloatFormat(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 10_000 {
		f := math.Ldexp(float64(r.IntN(1<<27)-1<<26), r.IntN(280)-180)
		for width, want := range map[int]float64{4: float64(float32(f)), 8: f} {
			if ff := ieeeFormat(width); ff.value(ff.nearest(f)) != want {
				t.Fatalf("%g in %d bytes: got %g, want %g", f, width, ff.value(ff.nearest(f)), want)
			}
		}
	}
}
