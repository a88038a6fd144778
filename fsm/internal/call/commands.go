package call

import (
	"bytes"
	"encoding/binary"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// LongWord is the minimum length in bytes for which Commands refers to a word instead of copying it. It is more than an arena cell can
// hold, so a long word never points into a cell.
const LongWord = 32 << 10

// Commands collects the Redis commands that are generated while one command runs. It is like changefeed.Commands, but does not copy long
// words, because the copies could exhaust the memory of every node at the same entry. So a word of LongWord bytes or more must not change
// until the running command has ended.
type Commands struct {
	encoded   []byte   // as in changefeed.Commands, but a long word has only its length
	long      [][]byte // the long words
	longBytes int
}

// Size returns the length of the commands as changefeed.Commands.
func (c *Commands) Size() int { return len(c.encoded) + c.longBytes }

// HasPrefix reports whether the commands, as changefeed.Commands, begin with a prefix. The prefix must not reach into a long word.
func (c *Commands) HasPrefix(prefix []byte) bool { return bytes.HasPrefix(c.encoded, prefix) }

// Append adds a command, with its name in upper case.
func (c *Commands) Append(name string, args ...[]byte) {
	c.reserve(args)
	c.encoded = binary.AppendUvarint(c.encoded, uint64(1+len(args)))
	c.encoded = append(c.encoded, byte(len(name)))
	for _, letter := range []byte(name) {
		if 'a' <= letter && letter <= 'z' {
			letter -= 'a' - 'A'
		}
		c.encoded = append(c.encoded, letter)
	}
	for _, word := range args {
		c.encoded = binary.AppendUvarint(c.encoded, uint64(len(word)))
		if len(word) < LongWord {
			c.encoded = append(c.encoded, word...)
			continue
		}
		c.long = append(c.long, word)
		c.longBytes += len(word)
	}
}

// reserve makes room for a whole command in one step. Growing word by word would leave several times its size as garbage.
func (c *Commands) reserve(args [][]byte) {
	const perWord, perCommand = 3, 64 // bytes for the length of a short word, and for the name
	size := perCommand
	for _, word := range args {
		size += perWord
		if len(word) < LongWord {
			size += len(word)
		}
	}
	c.encoded = bigcopy.Grow(c.encoded, size)
}

// Clear removes the commands. It keeps a buffer of up to maxCapacity bytes.
func (c *Commands) Clear(maxCapacity int) {
	if cap(c.encoded) > maxCapacity {
		c.encoded = nil
	}
	*c = Commands{encoded: c.encoded[:0]}
}

// Next appends the words of the first command to words, and returns the other commands. It returns no words if c is empty.
func (c Commands) Next(words [][]byte) (_ [][]byte, rest Commands) {
	if len(c.encoded) == 0 {
		return nil, c
	}
	for range c.takeNumber() {
		length := c.takeNumber()
		if length < LongWord {
			words = append(words, c.encoded[:length:length])
			c.encoded = c.encoded[length:]
			continue
		}
		words = append(words, c.long[0])
		c.long = c.long[1:]
		c.longBytes -= length
	}
	return words, c
}

func (c *Commands) takeNumber() int {
	n, size := binary.Uvarint(c.encoded)
	c.encoded = c.encoded[size:]
	return int(n)
}

// Before returns the commands that precede suffix, which must be a result of Next. The result shares its memory with c.
func (c Commands) Before(suffix Commands) Commands {
	return Commands{c.encoded[:len(c.encoded)-len(suffix.encoded)], c.long[:len(c.long)-len(suffix.long)], c.longBytes - suffix.longBytes}
}

// Flat returns the commands as changefeed.Commands, without copying them. ok is false if they have a long word; then use Stream.
func (c *Commands) Flat() (_ changefeed.Commands, ok bool) { return c.encoded, len(c.long) == 0 }

// Stream emits the commands as changefeed.Commands, in pieces.
func (c Commands) Stream(emit func([]byte)) {
	pending := c.encoded
	for len(c.long) > 0 {
		for range c.takeNumber() {
			length := c.takeNumber()
			if length < LongWord {
				c.encoded = c.encoded[length:]
				continue
			}
			emit(pending[:len(pending)-len(c.encoded)])
			emit(c.long[0])
			pending = c.encoded
			c.long = c.long[1:]
		}
	}
	emit(pending)
}
