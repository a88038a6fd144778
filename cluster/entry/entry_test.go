package entry

import (
	"bytes"
	"encoding/hex"
	"errors"
	"reflect"
	"testing"
)

var testHead = Head{Origin: 0x0102030405060708, Incarnation: 0x1112131415161718, Sequence: 3,
	Timestamp: 1700000000123, Seed: 0xffeeddccbbaa9988}

// goldenEntry is an encoded entry. The format must not change, because entries remain on disk when a new version starts.
const goldenEntry = "01" + "00" +
	"0807060504030201" + "1817161514131211" + "0300000000000000" +
	"7b68e5cf8b010000" + "8899aabbccddeeff" +
	"03" + "01" + "61" + "00" + "03" + "000102" + "7df603e7"

// forwardedHead is the head of an entry of version 2, and goldenForwarded the entry with the same items.
var forwardedHead = Head{Origin: 1, Incarnation: 2, Sequence: 3, Timestamp: 4, Seed: 5, Term: 300, Sources: []Source{
	{Incarnation: 0x1112131415161718, Request: 7, Count: 2}, {Incarnation: 0x2122232425262728, Request: 128, First: 2, Offset: 5, Count: 1}}}

const goldenForwarded = "02" + "00" +
	"0100000000000000" + "0200000000000000" + "0300000000000000" + "0400000000000000" + "0500000000000000" + "ac02" +
	"02" + "1817161514131211" + "07" + "00" + "00" + "02" + "2827262524232221" + "8001" + "02" + "05" + "01" +
	"03" + "01" + "61" + "00" + "03" + "000102"

func TestGoldenForwarded(t *testing.T) {
	items := [][]byte{[]byte("a"), {}, {0, 1, 2}}
	data := Append(nil, forwardedHead, items)
	if got := hex.EncodeToString(data[:len(data)-ChecksumSize]); got != goldenForwarded {
		t.Fatalf("got  %s\nwant %s", got, goldenForwarded)
	}
	if len(data) > Size(forwardedHead, items) {
		t.Errorf("the encoding has %d bytes, and Size returned %d", len(data), Size(forwardedHead, items))
	}
	if head, got, err := Decode(data, nil); err != nil || !reflect.DeepEqual(head, forwardedHead) || len(got) != len(items) {
		t.Fatalf("decoded as head %+v, %d items, %v", head, len(got), err)
	}
	for n := headSize; n < len(data)-ChecksumSize; n++ {
		if _, _, err := Decode(seal(data[:n]), nil); err == nil {
			t.Errorf("Decode returned no error for the first %d bytes", n)
		}
	}
	for _, sources := range [][]Source{{{First: 3, Count: 1}}, {{Count: 4}}, {{}}, {{Count: 2}, {First: 1, Count: 1}}, {{First: 1 << 40, Count: 1}}} {
		head := forwardedHead
		head.Sources = sources
		if _, _, err := Decode(Append(nil, head, items), nil); !errors.Is(err, ErrSources) {
			t.Errorf("%+v: %v, want %v", sources, err, ErrSources)
		}
	}
}

func TestGolden(t *testing.T) {
	got := hex.EncodeToString(Append(nil, testHead, [][]byte{[]byte("a"), {}, {0, 1, 2}}))
	if got != goldenEntry {
		t.Fatalf("got  %s\nwant %s", got, goldenEntry)
	}
}

func TestRoundTrip(t *testing.T) {
	for _, items := range [][][]byte{
		nil,
		{{}},
		{bytes.Repeat([]byte("x"), 127), bytes.Repeat([]byte("y"), 128), bytes.Repeat([]byte("z"), 1<<15)},
	} {
		data := Append([]byte("before"), testHead, items)[len("before"):]
		if len(data) != Size(testHead, items) {
			t.Errorf("%d items: the encoding has %d bytes, but Size returned %d", len(items), len(data), Size(testHead, items))
		}
		head, got, err := Decode(data, nil)
		if err != nil || !reflect.DeepEqual(head, testHead) || len(got) != len(items) {
			t.Fatalf("%d items were decoded as head %+v, %d items, %v", len(items), head, len(got), err)
		}
		for i := range items {
			if !bytes.Equal(got[i], items[i]) {
				t.Errorf("item %d has changed", i)
			}
		}
	}
}

func TestDamage(t *testing.T) {
	data := Append(nil, testHead, [][]byte{[]byte("one"), []byte("two")})
	for i := range data {
		for bit := range 8 {
			data[i] ^= 1 << bit
			if _, _, err := Decode(data, nil); err == nil {
				t.Errorf("Decode returned no error although bit %d of byte %d was flipped", bit, i)
			}
			data[i] ^= 1 << bit
		}
		if _, _, err := Decode(data[:i], nil); err == nil {
			t.Errorf("Decode returned no error for the first %d bytes of an entry", i)
		}
	}
}

// seal appends a valid checksum to body.
func seal(body []byte) []byte {
	sum := Checksum(body)
	return append(bytes.Clone(body), byte(sum), byte(sum>>8), byte(sum>>16), byte(sum>>24))
}

func TestRefusals(t *testing.T) {
	good := Append(nil, testHead, nil)
	body := good[:len(good)-ChecksumSize]
	changed := func(at int, to byte) []byte {
		b := bytes.Clone(body)
		b[at] = to
		return seal(b)
	}
	for name, c := range map[string]struct {
		data []byte
		want error
	}{
		"version":        {changed(0, 4), ErrVersion},
		"flags":          {changed(1, 1), ErrFlags},
		"no items":       {changed(headSize, 1), ErrShort},
		"too many items": {seal(append(bytes.Clone(body[:headSize]), 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f, 0)), ErrShort},
		"long item":      {seal(append(bytes.Clone(body[:headSize]), 1, 0xff, 0x7f)), ErrShort},
		"extra byte":     {seal(append(bytes.Clone(body), 0)), ErrLong},
		"empty":          {nil, ErrShort},
	} {
		if _, _, err := Decode(c.data, nil); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}

func TestAllocations(t *testing.T) {
	items := make([][]byte, 100)
	for i := range items {
		items[i] = []byte("a value of no great length")
	}
	room := make([]byte, 0, Size(testHead, items))
	var data []byte
	if n := testing.AllocsPerRun(100, func() { data = Append(room, testHead, items) }); n != 0 {
		t.Errorf("Append allocates %v times, want 0", n)
	}
	views := make([][]byte, 0, len(items))
	if n := testing.AllocsPerRun(100, func() { _, _, _ = Decode(data, views) }); n != 0 {
		t.Errorf("Decode allocates %v times, want 0", n)
	}
}

func FuzzDecode(f *testing.F) {
	raw, err := hex.DecodeString(goldenEntry)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(raw[:len(raw)-ChecksumSize])
	raw, err = hex.DecodeString(goldenForwarded)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(raw)
	f.Fuzz(func(t *testing.T, body []byte) {
		data := seal(body)
		head, items, err := Decode(data, nil)
		if err != nil {
			return
		}
		if again := Append(nil, head, items); len(again) > len(data) {
			t.Errorf("%x was decoded, and encoding the result gives the longer %x", data, again)
		}
	})
}
