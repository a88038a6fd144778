package snapshot

import (
	"fmt"
	"slices"
)

// slots is the number of hash slots of a Redis Cluster.
const slots = 16384

// laterOperands is like the operands method, but for the opcodes that were added after RDB version 10.
func (r *Reader) laterOperands(e *Entry) (wanted bool, err error) {
	valkey := r.version >= VersionValkey
	switch {
	case e.Op == opSlotInfo && r.version > Version:
		if err := r.skipSlot(); err != nil {
			return false, err
		}
		return false, r.skipLayout("ll")
	case e.Op == opSlotImport && valkey:
		return false, r.skipSlotImport()
	case e.Op == OpCommand && valkey:
		e.Args, err = r.command()
		return true, err
	case e.Op == opTemplate && r.version >= versionRedis86:
		return false, r.template()
	}
	return false, r.corrupt("neither a type nor an opcode: %d", e.Op)
}

// skipSlot reads the number of a hash slot and checks its range.
func (r *Reader) skipSlot() error {
	var slot uint64
	err := r.numbers(&slot)
	if err == nil && slot >= slots {
		return r.corrupt("there is no hash slot %d", slot)
	}
	return err
}

// skipSlotImport skips the name of an import, and its ranges of slots.
func (r *Reader) skipSlotImport() error {
	if err := r.skipString(); err != nil {
		return err
	}
	return r.repeat(func() error {
		if err := r.skipSlot(); err != nil {
			return err
		}
		return r.skipSlot()
	})
}

// command reads a command in RESP: an array of bulk strings.
func (r *Reader) command() (args [][]byte, err error) {
	n, err := r.respLength('*', r.limits.Elements)
	if err == nil && n == 0 {
		err = r.corrupt("a command without a name")
	}
	for ; err == nil && n > 0; n-- {
		var size uint64
		size, err = r.respLength('$', r.limits.String)
		if err != nil {
			break
		}
		var arg []byte
		arg, err = r.append([]byte{}, size)
		if err == nil {
			err = r.expect("\r\n")
		}
		args = append(args, slices.Clip(arg))
	}
	return args, err
}

// respLength reads a line of RESP that consists of the given mark, such as '*', and a number that is at most limit.
func (r *Reader) respLength(mark byte, limit uint64) (n uint64, err error) {
	const maxLengthDigits = 18 // digits, so that the number cannot overflow
	if err := r.expect(string(mark)); err != nil {
		return 0, err
	}
	for digits := 0; ; digits++ {
		c, err := r.byte()
		switch {
		case err != nil:
			return 0, err
		case c == '\r' && digits > 0 && n > limit:
			return 0, r.over(n, limit)
		case c == '\r' && digits > 0:
			return n, r.expect("\n")
		case c < '0' || c > '9' || digits == maxLengthDigits:
			return 0, r.corrupt("a command with a wrong length")
		default:
			n = 10*n + uint64(c-'0')
		}
	}
}

// expect consumes the next bytes of a command, and fails unless they equal text, which must be at most 8 bytes long.
func (r *Reader) expect(text string) error {
	b, err := r.take(len(text))
	if err == nil && string(b) != text {
		return r.corrupt("a command with %q where %q belongs", b, text)
	}
	return err
}

// earlyFunction reads a library in the format of the first Redis 7.0 release candidates, and returns its source in the format of the final
// 7.0 release. The file contains the name, the engine, a flag that says whether a description follows, the description, and the source
// without its "#!" line.
func (r *Reader) earlyFunction() ([]byte, error) {
	name, _, err := r.scratch(&r.field)
	if err != nil {
		return nil, err
	}
	engine, _, err := r.scratch(&r.value)
	if err != nil {
		return nil, err
	}
	source := fmt.Appendf(nil, "#!%s name=%s\n", engine, name)
	var described uint64
	err = r.numbers(&described)
	if err == nil && described != 0 {
		err = r.skipString()
	}
	if err == nil {
		source, _, err = r.AppendString(source)
	}
	return source, err
}
