package testbed

import (
	"fmt"
	"strconv"
	"strings"
)

// SlotCount is the number of slots.
const SlotCount = 16384

// SlotOf returns the slot of the keys with the given hash tag. The slot is the CRC-16 (XMODEM) of the tag, modulo SlotCount.
func SlotOf(tag string) int {
	var crc uint16
	for _, b := range []byte(tag) {
		crc ^= uint16(b) << 8
		for range 8 {
			crc = crc<<1 ^ crc>>15*0x1021 // shift, and add the polynomial if the top bit was set
		}
	}
	return int(crc) % SlotCount
}

// BusyTags is the number of busy hash tags. In a sharded run, clients change only keys with these tags, so all other slots keep their
// initial keys.
const BusyTags = 8

// BusyTag returns one of the BusyTags busy hash tags. n may be any non-negative number.
func BusyTag(n int) string { return "busy" + strconv.Itoa(n%BusyTags) }

// IsBusy reports whether clients change the keys of a slot.
func IsBusy(slot int) bool {
	for n := range BusyTags {
		if SlotOf(BusyTag(n)) == slot {
			return true
		}
	}
	return false
}

// StaticTags is the number of static hash tags. Keys with these tags are stored before the faults, and no client changes them.
const StaticTags = 48

// StaticTag returns static hash tag number n.
func StaticTag(n int) string { return "static" + strconv.Itoa(n) }

// SlotRanges is a set of slots. Each element has the first and the last slot of a range.
type SlotRanges [][2]int

// ParseSlots reads a set such as "0-99,200".
func ParseSlots(text string) (SlotRanges, error) {
	var set SlotRanges
	for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.Atoi(from)
		last, errLast := strconv.Atoi(to)
		if errFirst != nil || errLast != nil || first > last || last >= SlotCount {
			return nil, fmt.Errorf("%.100q is not a set of slots", text)
		}
		set = append(set, [2]int{first, last})
	}
	return set, nil
}

// Has reports whether the set contains a slot.
func (s SlotRanges) Has(slot int) bool {
	for _, r := range s {
		if r[0] <= slot && slot <= r[1] {
			return true
		}
	}
	return false
}

// String returns the set in ascending order, without overlaps.
func (s SlotRanges) String() string {
	var parts []string
	for slot := 0; slot < SlotCount; slot++ {
		if first := slot; s.Has(first) {
			for slot+1 < SlotCount && s.Has(slot+1) {
				slot++
			}
			parts = append(parts, fmt.Sprintf("%d-%d", first, slot))
		}
	}
	return strings.Join(parts, ",")
}
