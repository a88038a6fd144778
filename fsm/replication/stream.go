// Package replication builds the replication stream of Redis: the commands that a master sends to its replicas, in RESP.
//
// A replica counts the bytes that it receives. After a broken connection it names the id of the stream and its offset, and expects
// the bytes that follow. It may ask any node of the cluster for those bytes, so all nodes must produce the same bytes from the same
// entries. That is why a Stream is replicated state, and why no node adds bytes of its own.
//
// A log entry contains items, and an item's effects are the commands that reproduce its changes on a replica. The state machine uses a
// Stream like this:
//
//  1. For each effect of an item, it calls Command, or Begin and then Argument for each argument.
//  2. After the item, it calls EndItem. If the item had several effects, they are wrapped in MULTI and EXEC.
//  3. After the entry, it calls Take, and passes the bytes to the replicas of its node.
//
// The bytes are a format; docs/internals/formats/replication.md describes them.
package replication

import (
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// MaxEntryBytes is the most that one entry adds to the stream. A short script can write gigabytes, and every node would have to
// keep them in memory. So if an entry exceeds the limit, the stream gets a new id, and the replicas need a full sync. Redis disconnects its
// replicas at the same size, by default.
const MaxEntryBytes = 256 << 20

// maxReusedBytes is the size of the largest buffer that is reused for the next entry.
const maxReusedBytes = 1 << 20

// AnyDB is passed as the database of a command that does not depend on the selected database.
const AnyDB = -1

// A Position is a place in the stream.
type Position struct {
	ID     string // 40 hexadecimal digits; empty while the stream is off
	Offset int64  // the number of bytes before the place
}

// A Stream is the state of the replication stream, and the bytes that the current entry has added. The zero value is a stream that
// is off. It is not synchronized.
type Stream struct {
	// PingedAt is the time of the last PING, and NeededAt the last time at which a node had a replica. Both are in ms since the epoch.
	PingedAt, NeededAt int64

	at       Position // position of the first byte of pending
	selected int      // the database that the replicas have selected; AnyDB if they need a new SELECT

	pending     []byte
	itemStart   int  // where the first command of the current item begins in pending
	selectStart int  // where the SELECT in front of that command begins; itemStart if there is none
	effects     int  // number of commands of the current item
	overflowed  bool // the entry has exceeded MaxEntryBytes
}

// On reports whether the stream is switched on.
func (s *Stream) On() bool { return s.at.ID != "" }

// Open reports whether commands are added to the stream. If it is false, the caller need not build any commands.
func (s *Stream) Open() bool { return s.On() && !s.overflowed }

// Position returns the end of the stream as of the last call to Take.
func (s *Stream) Position() Position { return s.at }

// Selected returns the database that a replica has selected at Position, or AnyDB if the next command on a key will be preceded by SELECT.
func (s *Stream) Selected() int { return s.selected }

// Start switches the stream on if it is off, with an id that depends only on seed. In any case the next command is preceded by
// SELECT, as in Redis after a full sync.
func (s *Stream) Start(seed uint64) {
	if !s.On() {
		s.at.ID = idOf(strconv.FormatUint(seed, 10))
	}
	s.selected = AnyDB
}

// Stop switches the stream off.
func (s *Stream) Stop() { *s = Stream{at: Position{Offset: s.at.Offset}} }

// Break gives the stream a new id, if it is on, so that no replica can continue it. The id depends only on the old id and on reason.
func (s *Stream) Break(reason string) {
	if s.On() {
		s.at.ID = idOf(s.at.ID + reason)
		s.selected = AnyDB
		s.pending = nil
		s.effects = 0
	}
}

func idOf(text string) string {
	sum := sha1.Sum([]byte(text))
	return hex.EncodeToString(sum[:])
}

// Command adds a command for a database, or for AnyDB.
func (s *Stream) Command(db int, name string, args ...[]byte) {
	s.Begin(db, name, len(args))
	for _, a := range args {
		s.Argument(a)
	}
}

// Begin adds the name of a command for a database, or for AnyDB. The caller must then call Argument argCount times.
func (s *Stream) Begin(db int, name string, argCount int) {
	if !s.Open() {
		return
	}
	start := len(s.pending)
	if db != AnyDB && db != s.selected {
		s.selected = db
		s.pending = appendBulk(appendBulk(appendHeader(s.pending, '*', 2), "SELECT"), strconv.Itoa(db))
	}
	s.effects++
	if s.effects == 1 {
		s.selectStart = start
		s.itemStart = len(s.pending)
	}
	s.pending = appendBulk(appendHeader(s.pending, '*', 1+argCount), name)
}

// Argument adds an argument of the command that Begin started.
func (s *Stream) Argument(b []byte) {
	if s.Fits(int64(len(b))) {
		s.pending = appendBulk(s.pending, b)
	}
}

// Fits reports whether the stream is open and has room for n more bytes in this entry. If there is no room, Fits breaks the stream, which
// gets a new id and ignores the rest of the entry.
func (s *Stream) Fits(n int64) bool {
	if s.Open() && int64(len(s.pending))+n > MaxEntryBytes {
		s.Break("overflow")
		s.overflowed = true
	}
	return s.Open()
}

// EndItem ends a group of commands that a replica must execute together.
func (s *Stream) EndItem() {
	if s.effects > 1 {
		s.pending = bigcopy.Replace(s.pending, s.itemStart, s.itemStart, []byte("*1\r\n$5\r\nMULTI\r\n"))
		s.pending = append(s.pending, "*1\r\n$4\r\nEXEC\r\n"...)
	}
	s.effects = 0
}

// EndItemWithSelect is like EndItem, but puts the SELECT that precedes the first command inside MULTI and EXEC, as in Redis 7.2 and later.
func (s *Stream) EndItemWithSelect() {
	s.itemStart = s.selectStart
	s.EndItem()
}

// Take ends an entry. It returns the entry's bytes, and the position at which they begin. The bytes are valid until the next command is
// added.
func (s *Stream) Take() (from Position, data []byte) {
	s.EndItem()
	from = s.at
	data = s.pending
	s.at.Offset += int64(len(data))
	s.pending = data[:0]
	s.overflowed = false
	if cap(data) > maxReusedBytes {
		s.pending = nil
	}
	return from, data
}

func appendHeader(dst []byte, kind byte, n int) []byte {
	return append(strconv.AppendInt(append(dst, kind), int64(n), 10), '\r', '\n')
}

func appendBulk[T string | []byte](dst []byte, b T) []byte {
	return append(bigcopy.Append(appendHeader(dst, '$', len(b)), b), '\r', '\n')
}

// Encode returns the state between two entries as text, for a snapshot. It is empty if the stream has never had a byte, and is off.
func (s *Stream) Encode() string {
	if s.at == (Position{}) {
		return ""
	}
	return fmt.Sprintf("%d %d %d %d %q", s.at.Offset, s.selected, s.PingedAt, s.NeededAt, s.at.ID)
}

// Decode returns the stream that Encode encoded as text.
func Decode(text string) (Stream, error) {
	var s Stream
	_, err := fmt.Sscanf(text, "%d %d %d %d %q", &s.at.Offset, &s.selected, &s.PingedAt, &s.NeededAt, &s.at.ID)
	badID := s.On() && len(s.at.ID) != 2*sha1.Size
	if err != nil || s.Encode() != text || s.at.Offset < 0 || s.selected < AnyDB || badID {
		return Stream{}, errors.New("it is not the state of a replication stream")
	}
	return s, nil
}
