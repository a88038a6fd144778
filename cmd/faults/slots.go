package faults

import (
	"fmt"
	"strconv"
	"strings"
)

// slotCount is the number of slots.
const slotCount = 16384

// slotOf returns the slot of the keys with a hash tag. It is the CRC-16 (XMODEM) of the tag, modulo slotCount.
func slotOf(tag string) int {
	var crc uint16
	for _, b := range []byte(tag) {
		crc ^= uint16(b) << 8
		for range 8 {
			crc = crc<<1 ^ crc>>15*0x1021
		}
	}
	return int(crc) % slotCount
}

// busyTags is the number of hash tags in the keys that clients change in a spread run. All other slots keep the keys that they have at
// the start.
const busyTags = 8

// busyTag returns one of these tags. n may be any number that is not negative.
func busyTag(n int) string { return "busy" + strconv.Itoa(n%busyTags) }

// isBusy reports whether clients change the keys of a slot.
func isBusy(slot int) bool {
	for n := range busyTags {
		if slotOf(busyTag(n)) == slot {
			return true
		}
	}
	return false
}

// slotRanges is a set of slots. Each element has the first and the last slot of a range.
type slotRanges [][2]int

// parseSlots reads a set such as "0-99,200".
func parseSlots(text string) (slotRanges, error) {
	var set slotRanges
	for part := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.Atoi(from)
		last, errLast := strconv.Atoi(to)
		if errFirst != nil || errLast != nil || first > last || last >= slotCount {
			return nil, fmt.Errorf("%.100q is not a set of slots", text)
		}
		set = append(set, [2]int{first, last})
	}
	return set, nil
}

func (s slotRanges) has(slot int) bool {
	for _, r := range s {
		if r[0] <= slot && slot <= r[1] {
			return true
		}
	}
	return false
}

// String returns the set in ascending order, without overlaps.
func (s slotRanges) String() string {
	var parts []string
	for slot := 0; slot < slotCount; slot++ {
		if first := slot; s.has(first) {
			for slot+1 < slotCount && s.has(slot+1) {
				slot++
			}
			parts = append(parts, fmt.Sprintf("%d-%d", first, slot))
		}
	}
	return strings.Join(parts, ",")
}
