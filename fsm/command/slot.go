package command

import "bytes"

// Slots is the number of hash slots.
const Slots = 1 << 14

// Slot returns the hash slot of a key: the CRC16 of the key modulo Slots. If there is a non-empty part between the
// first "{" and the next "}", only that part, the hash tag, is hashed, so that keys with the same tag share a slot.
func Slot(key []byte) uint16 {
	if open := bytes.IndexByte(key, '{'); open >= 0 {
		tag := key[open+1:]
		if n := bytes.IndexByte(tag, '}'); n > 0 {
			key = tag[:n]
		}
	}
	return crc16(key) % Slots
}

// What SlotOf and CommonSlot return in place of a slot.
const (
	NoSlot       = -1 // there are no keys
	SeveralSlots = -2 // the keys are not all in one slot
)

// SlotOf returns the hash slot of the keys and shard channels of an invocation, or NoSlot or SeveralSlots. If the keys cannot be
// found, for example because numkeys is too large, it returns NoSlot. The number of arguments must match the arity.
// SlotOf does not allocate.
func (s *Spec) SlotOf(args [][]byte) int {
	slot := NoSlot
	for i := range s.Keys {
		k := &s.Keys[i]
		r := k.find(args)
		unbalanced := k.Find.Limit > 1 && (len(args)-r.first)%k.Find.Limit != 0 // such as a stream without an ID
		if r.invalid || unbalanced {
			return NoSlot
		}
		for at := r.first; at <= r.last; at += r.step {
			slot = CommonSlot(slot, int(Slot(args[at])))
		}
	}
	return slot
}

// PatternSlot returns the hash slot of all keys that match a glob pattern, or SeveralSlots. All keys share a slot if the pattern
// has no special character, or has a complete hash tag before its first special character.
func PatternSlot(pattern []byte) int {
	special := bytes.IndexAny(pattern, `*?[\`)
	if special < 0 {
		return int(Slot(pattern))
	}
	if _, tag, _ := bytes.Cut(pattern[:special], []byte("{")); bytes.IndexByte(tag, '}') > 0 {
		return int(Slot(pattern))
	}
	return SeveralSlots
}

// CommonSlot combines two results of SlotOf into the result for the keys of both.
func CommonSlot(a, b int) int {
	switch {
	case a == NoSlot:
		return b
	case b == NoSlot || a == b:
		return a
	}
	return SeveralSlots
}

// crc16 returns the CRC-16/XMODEM of b: polynomial 0x1021, initial value 0, not reflected. It processes eight bytes at a time.
func crc16(b []byte) (crc uint16) {
	for ; len(b) >= 8; b = b[8:] {
		crc = crcTables[7][byte(crc>>8)^b[0]] ^ crcTables[6][byte(crc)^b[1]] ^
			crcTables[5][b[2]] ^ crcTables[4][b[3]] ^ crcTables[3][b[4]] ^
			crcTables[2][b[5]] ^ crcTables[1][b[6]] ^ crcTables[0][b[7]]
	}
	for _, c := range b {
		crc = crc<<8 ^ crcTables[0][byte(crc>>8)^c]
	}
	return crc
}

// crcTables[n] contains the CRC of each byte followed by n zero bytes. It is not modified after initialization.
var crcTables = func() (t [8][256]uint16) {
	for i := range t[0] {
		crc := uint16(i) << 8
		for n := range t {
			for range 8 {
				if crc&0x8000 != 0 {
					crc = crc<<1 ^ 0x1021
				} else {
					crc <<= 1
				}
			}
			t[n][i] = crc
		}
	}
	return t
}()
