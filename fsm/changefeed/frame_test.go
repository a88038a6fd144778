package changefeed

import (
	"bytes"
	"encoding/binary"
	"reflect"
	"testing"
)

func TestRecordsOfAnyLength(t *testing.T) {
	t.Parallel()
	sizes := []int{0, 3 * spillBytes}
	for n := maxPiece - 30; n < maxPiece+3; n++ {
		sizes = append(sizes, n)
	}
	for _, size := range sizes {
		const offset = 1<<40 + 7
		text := bytes.Repeat([]byte{'x'}, size)
		want := Record{Kind: Write, Back: 5, Time: 1 << 41, DB: 3, Key: text, Commands: Commands{}.Append("del", text)}
		var frames, joined []byte
		w := Writer{Offset: offset, Spill: func(_ uint64, b []byte) { frames = append(frames, b...) }}
		w.Write(&want)
		w.Flush()
		for rest := Intact(offset, frames); len(rest) > 0; {
			f, n := NextFrame(rest)
			rest = rest[n:]
			if f.First != (joined == nil) || f.Last != (len(rest) == 0) {
				t.Fatalf("size %d: the frame at byte %d has the wrong flags", size, len(joined))
			}
			joined = append(joined, f.Piece...)
		}
		if got := (Record{}); !got.Decode(joined) || !reflect.DeepEqual(got, want) || w.End() != offset+uint64(len(frames)) {
			t.Fatalf("size %d: the record has changed", size)
		}
	}
}

func TestTransactionFormat(t *testing.T) {
	t.Parallel()
	id := Transaction{Serial: 300, Coordinator: 9}
	for want, record := range map[string]Record{
		"\x41\xac\x02\x09\x00\x05\x00\x01k\x02\x03DEL\x01k": {Kind: Write, Time: 5, Transaction: id, Key: []byte("k"),
			Commands: Commands{}.Append("del", []byte("k"))},
		"\x4c\xac\x02\x09\x05\x02\x00\xc8\x01": {Kind: End, Time: 5, Transaction: id, Groups: []int{0, 200}},
	} {
		var w Writer
		w.Write(&record)
		f, _ := NextFrame(w.Frames)
		var got Record
		if string(f.Piece) != want || !got.Decode(f.Piece) || !reflect.DeepEqual(got, record) {
			t.Errorf("%+v is written as %q, and read as %+v", record, f.Piece, got)
		}
	}
}

func TestDamageIsFound(t *testing.T) {
	t.Parallel()
	var w Writer
	w.Write(&Record{Kind: Gave, Move: Move{1, 2}})
	if len(Intact(1, w.Frames))+len(Intact(0, make([]byte, 100))) > 0 {
		t.Error("a frame at another offset is accepted, or zeros are")
	}
	for bit := range 8 * len(w.Frames) {
		b := bytes.Clone(w.Frames)
		b[bit/8] ^= 1 << (bit % 8)
		if len(Intact(0, b))+len(Intact(0, w.Frames[:bit/8])) > 0 {
			t.Errorf("damage at bit %d is accepted", bit)
		}
	}
}

func FuzzRecord(f *testing.F) {
	f.Add([]byte("\x01\x00\x05\x00\x01k\x02\x03DEL\x01k"))
	f.Add([]byte("\x08\x01\x02"))
	f.Add([]byte("\x88hist\x01\x02\x05"))
	f.Add([]byte("\xcchist\x07\x08\x05\x02\x01\x03"))
	f.Add([]byte("\x41\x07\x08\x00\x05\x00\x01k\x02\x03DEL\x01k"))
	f.Add([]byte("\x41\x00\x08\x00\x05\x00\x01k")) // a transaction without a serial number
	f.Fuzz(func(t *testing.T, b []byte) {
		Intact(0, b)
		var r, again Record
		if !r.Decode(b) {
			return
		}
		r.Commands.Next(nil)
		encoded := r.appendHead(nil, r.History)
		for _, group := range r.Groups {
			encoded = binary.AppendUvarint(encoded, uint64(group))
		}
		encoded = append(append(encoded, r.Key...), r.Commands...)
		if !again.Decode(encoded) || !reflect.DeepEqual(r, again) || r.Commands.Len() > len(b) {
			t.Fatalf("%s %+v has become %+v", r.Kind, r, again)
		}
	})
}
