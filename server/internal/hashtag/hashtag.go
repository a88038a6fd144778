// Package hashtag finds a hash tag for each slot. If a key contains such a tag, a cluster client sends the command to the master of that
// slot.
package hashtag

import (
	"strconv"
	"sync"

	"github.com/redraftdb/redraft/fsm/command"
)

// tagBase is the base in which a number is written to make a tag.
const tagBase = 36

// Tags finds a hash tag for each slot. The zero value is ready for use by any goroutine.
type Tags struct {
	once    sync.Once
	numbers []uint32 // by slot
}

// Of returns a tag of digits and letters, with its braces, that maps to the given slot.
func (t *Tags) Of(slot int) string {
	t.once.Do(func() {
		t.numbers = make([]uint32, command.Slots)
		var tag []byte
		for n, missing := uint32(1), command.Slots; missing > 0; n++ {
			tag = strconv.AppendUint(tag[:0], uint64(n), tagBase)
			if number := &t.numbers[command.Slot(tag)]; *number == 0 {
				*number = n
				missing--
			}
		}
	})
	return "{" + strconv.FormatUint(uint64(t.numbers[slot]), tagBase) + "}"
}
