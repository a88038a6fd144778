package command

import (
	"bytes"
	"strings"
	"testing"
)

// TestSlotOfLongKey checks that crc16, which is optimized for long keys, returns the same slots as a bytewise
// calculation.
func TestSlotOfLongKey(t *testing.T) {
	t.Parallel()
	key := make([]byte, 192)
	for i := range key {
		key[i] = byte(i*i + 7*i)
	}
	var crc uint16
	for i, c := range key {
		if got := Slot(key[:i]); got != crc%Slots {
			t.Errorf("key of %d bytes: got slot %d, want %d", i, got, crc%Slots)
		}
		crc = crc<<8 ^ crcTables[0][byte(crc>>8)^c]
	}
}

// TestSlotWithKeywordAsValue: in each command, all keys have the hash tag k, and another argument looks like the keyword before keys.
func TestSlotWithKeywordAsValue(t *testing.T) {
	t.Parallel()
	table := newTable(t, declared())
	for _, line := range []string{
		"xreadgroup group streams streams streams {k} >",
		"xreadgroup count 1 group streams c streams {k} >",
		"xreadgroup noack group g streams streams {k}1 {k}2 > >",
		"xreadgroup group g c group group streams block 0 streams {k} >",
		"sort {k} by store alpha store {k}2",
		"georadiusbymember {k} store 1 m storedist {k}2",
		"migrate h 1 {k} 0 10 auth2 keys keys",
	} {
		args := bytesOf(strings.Fields(line))
		s, _ := table.Lookup(args)
		if got, want := s.SlotOf(args), int(Slot([]byte("k"))); got != want {
			t.Errorf("%s: got slot %d, want %d", line, got, want)
		}
	}
}

func BenchmarkSlot(b *testing.B) {
	for name, size := range map[string]int{"ordinary": 20, "long": 1 << 20} {
		key := bytes.Repeat([]byte("k"), size)
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(size))
			for b.Loop() {
				Slot(key)
			}
		})
	}
}
