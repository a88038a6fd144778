package blocked

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// ErrFormat is returned for bytes that are not in the format that this version writes.
var ErrFormat = errors.New("it is no waiting command in the form that this version writes")

const (
	flagNeedsKey = 1
	flagAway     = 2
	flagRetry    = 4
	flagUser     = 8
)

// Append appends the command in the snapshot format, using the numbers and byte strings of package wire:
//
//	origin        as in items
//	number        the deadline
//	number        1 for NeedsKey, plus 2 if the client's process is away, plus 4 if Retry is not 0, plus 8 if there is a User
//	number        Retry, only if it is not 0
//	number        only if the process is away: process.since, in ms since the epoch; 0 if its timer has not started
//	byte string   User, only if there is one
//	number        the key count; then, for each key, its database (a number) and its name (a byte string)
//	item          up to the end
func (c *Command) Append(dst []byte) []byte {
	dst = c.Origin.Append(dst)
	dst = binary.AppendUvarint(dst, uint64(c.Deadline))
	flags := uint64(0)
	if c.NeedsKey {
		flags |= flagNeedsKey
	}
	if c.process != nil && c.process.away {
		flags |= flagAway
	}
	if c.Retry != 0 {
		flags |= flagRetry
	}
	if c.User != "" {
		flags |= flagUser
	}
	dst = binary.AppendUvarint(dst, flags)
	if c.Retry != 0 {
		dst = binary.AppendUvarint(dst, uint64(c.Retry))
	}
	if flags&flagAway != 0 {
		dst = binary.AppendUvarint(dst, uint64(c.process.since))
	}
	if c.User != "" {
		dst = wire.AppendBytes(dst, c.User)
	}
	dst = binary.AppendUvarint(dst, uint64(len(c.Keys)))
	for _, k := range c.Keys {
		dst = binary.AppendUvarint(dst, uint64(k.DB))
		dst = wire.AppendBytes(dst, k.Name)
	}
	return append(dst, c.Item...)
}

// Read decodes a command that Append wrote. Database numbers must be less than databaseCount.
func Read(b []byte, databaseCount int) (*Command, error) {
	r := wire.NewReader(b)
	c := &Command{Origin: logitem.ReadOrigin(&r), Deadline: int64(r.Uvarint())}
	flags := r.Uvarint()
	c.NeedsKey = flags&flagNeedsKey != 0
	if flags&flagRetry != 0 {
		c.Retry = int64(r.Uvarint())
	}
	if flags&flagAway != 0 {
		c.process = &process{node: c.Origin.Node, incarnation: c.Origin.Incarnation, away: true, since: int64(r.Uvarint())}
	}
	if flags&flagUser != 0 {
		c.User = string(r.Bytes())
	}
	keys := r.Uvarint()
	unknownFlags := flags > flagNeedsKey|flagAway|flagRetry|flagUser
	badRetry := flags&flagRetry != 0 && c.Retry <= 0
	badUser := flags&flagUser != 0 && c.User == ""
	if unknownFlags || badRetry || badUser || keys > uint64(r.Len()) {
		return nil, ErrFormat
	}
	for range keys {
		db := r.Uvarint()
		name := string(r.Bytes())
		if db >= uint64(databaseCount) {
			return nil, ErrFormat
		}
		c.Keys = append(c.Keys, Key{int(db), name})
	}
	if r.Failed() {
		return nil, ErrFormat
	}
	c.Item = slices.Clone(r.Rest())
	return c, nil
}
