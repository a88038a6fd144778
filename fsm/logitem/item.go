// Package logitem encodes commands as the log carries them. A log entry consists of items, one for each command:
//
//	number        the database number, plus flags:
//	              1<<32: the author follows
//	              1<<33: the author's client-side cache keeps what the command reads
//	              1<<34: the command may cover only the keys of this group (feature level 5)
//	              1<<35: a read that is proposed together with writes (feature level 7)
//	              1<<36: further items of the same pipeline follow (feature level 7)
//	              1<<37: the client imports data from another server (feature level 9)
//	              1<<38: the user follows (feature level 10)
//	              1<<39: the ticket follows (feature level 12)
//	              1<<40: the arrival follows (feature level 13)
//	arrival       only with 1<<40
//	origin        the author, only with 1<<32
//	number        how many items follow, only with 1<<36
//	byte string   the name of the user, only with 1<<38
//	ticket        only with 1<<39
//	number        how many arguments follow, including the command's name: at least 1
//	byte strings  the arguments
//
// Numbers and byte strings are encoded by package wire. Nothing follows the last argument. An item has no checksum of its own, because
// the entry that contains it has one.
package logitem

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/redraftdb/redraft/fsm/wire"
)

const (
	flagAuthor    = 1 << 32
	flagTracked   = 1 << 33
	flagPartial   = 1 << 34
	flagTravels   = 1 << 35
	flagFollowing = 1 << 36
	flagImports   = 1 << 37
	flagUser      = 1 << 38
	flagTicket    = 1 << 39
	flagArrival   = 1 << 40
	flags         = flagAuthor | flagTracked | flagPartial | flagTravels | flagFollowing | flagImports | flagUser | flagTicket | flagArrival

	maxDatabase  = 1 << 31
	maxFollowing = 1 << 30
)

// ErrFormat is returned for bytes that are not in the format that this version writes.
var ErrFormat = errors.New("an item is not in the form that this version writes")

// A Header holds everything that an item says about its command, other than the arguments.
type Header struct {
	DB int // the number of the database
	// Author is the client that sent the command, or nil if nobody needs to know. Clients that cache keys are notified of
	// other clients' changes, and some opt out of notifications for their own.
	Author *Origin
	// Tracked is set if the author caches the keys that the command reads, and has to be told when they change.
	Tracked bool
	// Partial is set if the client knows that the cluster is sharded, so that a command on all keys covers only the keys of this group.
	// It applies to the commands of a script too. FLUSHDB and FLUSHALL outside a script then have one more argument: the slots to flush.
	// They reply with the slots that they flushed.
	Partial bool
	// Travels is set for a read that is proposed together with the writes around it.
	Travels bool
	// Following, if not 0, is the number of items after this one that belong to the same pipeline. They may be rejected if
	// the pipeline is expensive. It must be set if Travels is set.
	Following int
	// Imports is set if the client has sent CLIENT IMPORT-SOURCE ON. With import-mode, the command then finds expired keys.
	Imports bool
	// User is the client's ACL user, for a search or a list of keys. It is in the item because only the state machine knows which keys
	// the index covers.
	User string
	// Ticket is set for a command that another node has relayed, from feature level 12 on.
	Ticket Ticket
	// Arrival says when the client's node received the command. Its times count only in an item that is not nested. It needs
	// feature level 13.
	Arrival Arrival
}

// Append appends the item of a command to dst.
func Append(dst []byte, db int, args [][]byte) []byte { return Header{DB: db}.Append(dst, args) }

// Append appends the item of a command with this header to dst.
func (h Header) Append(dst []byte, args [][]byte) []byte {
	dst = h.appendHeader(dst, uint64(len(args)))
	for _, a := range args {
		dst = wire.AppendBytes(dst, a)
	}
	return dst
}

// AppendFollowed appends a copy of item to dst, with Header.Following set to following. item must be valid.
func AppendFollowed(dst, item []byte, following int) []byte {
	r := wire.NewReader(item)
	var h Header
	numArgs := h.read(&r)
	h.Following = following
	return append(h.appendHeader(dst, numArgs), item[len(item)-r.Len():]...)
}

// appendHeader appends the header and the number of arguments. It is the inverse of read.
func (h *Header) appendHeader(dst []byte, numArgs uint64) []byte {
	dbAndFlags := uint64(h.DB)
	if h.Tracked {
		dbAndFlags |= flagTracked
	}
	if h.Partial {
		dbAndFlags |= flagPartial
	}
	if h.Imports {
		dbAndFlags |= flagImports
	}
	if h.Travels {
		dbAndFlags |= flagTravels
	}
	if h.Following > 0 {
		dbAndFlags |= flagFollowing
	}
	if h.User != "" {
		dbAndFlags |= flagUser
	}
	if h.Ticket.IsSet() {
		dbAndFlags |= flagTicket
	}
	if h.Arrival.IsSet() {
		dbAndFlags |= flagArrival
	}
	if h.Author != nil {
		dbAndFlags |= flagAuthor
	}
	dst = binary.AppendUvarint(dst, dbAndFlags)
	if h.Arrival.IsSet() {
		dst = h.Arrival.Append(dst)
	}
	if h.Author != nil {
		dst = h.Author.Append(dst)
	}
	if h.Following > 0 {
		dst = binary.AppendUvarint(dst, uint64(h.Following))
	}
	if h.User != "" {
		dst = wire.AppendBytes(dst, h.User)
	}
	if h.Ticket.IsSet() {
		dst = h.Ticket.Append(dst)
	}
	return binary.AppendUvarint(dst, numArgs)
}

// Size returns the size of the item that Append would append, or a little more.
func Size(args [][]byte) int {
	n := 2 * binary.MaxVarintLen32
	for _, a := range args {
		n += len(a) + binary.MaxVarintLen32
	}
	return n
}

// Read reads an item. It appends the arguments, which are slices of the item, to args.
func Read(item []byte, args [][]byte) (h Header, _ [][]byte, err error) {
	args, err = h.Read(item, args)
	return h, args, err
}

// Read is like the function Read, but fills in h, which must be zero. That saves copying the header for every item of the log.
func (h *Header) Read(item []byte, args [][]byte) ([][]byte, error) {
	r := wire.NewReader(item)
	n := h.read(&r)
	if n == 0 || n > uint64(r.Len()) {
		return nil, ErrFormat
	}
	args = slices.Grow(args, int(n))
	for range n {
		args = append(args, r.Bytes())
	}
	if !r.Done() {
		return nil, ErrFormat
	}
	return args, nil
}

// read reads the header into h, which must be zero, and returns the number of arguments. That is 0 if the header is invalid.
func (h *Header) read(r *wire.Reader) (numArgs uint64) {
	dbAndFlags := r.Uvarint()
	if dbAndFlags&flagArrival != 0 {
		h.Arrival = ReadArrival(r)
		if !h.Arrival.IsSet() {
			return 0
		}
	}
	if dbAndFlags&flagAuthor != 0 {
		o := ReadOrigin(r)
		h.Author = &o
	}
	h.Tracked = dbAndFlags&flagTracked != 0
	h.Partial = dbAndFlags&flagPartial != 0
	h.Imports = dbAndFlags&flagImports != 0
	h.Travels = dbAndFlags&flagTravels != 0
	if dbAndFlags&flagFollowing != 0 {
		following := r.Uvarint()
		if following == 0 || following > maxFollowing {
			return 0
		}
		h.Following = int(following)
	}
	if dbAndFlags&flagUser != 0 {
		h.User = string(r.Bytes())
	}
	if dbAndFlags&flagTicket != 0 {
		h.Ticket = ReadTicket(r)
		if !h.Ticket.IsSet() {
			return 0
		}
	}
	dbAndFlags &^= flags
	if dbAndFlags > maxDatabase {
		return 0
	}
	h.DB = int(dbAndFlags)
	return r.Uvarint()
}

// skipHeader is like Header.read, but discards the header.
func skipHeader(r *wire.Reader) (numArgs uint64) {
	var h Header
	return h.read(r)
}

// Name returns the name of an item's command.
func Name(item []byte) []byte {
	r := wire.NewReader(item)
	skipHeader(&r)
	return r.Bytes()
}

// FirstKey returns the argument after the command's name, which is usually a key, or nil if there is none.
func FirstKey(item []byte) []byte {
	r := wire.NewReader(item)
	if skipHeader(&r) < 2 {
		return nil
	}
	r.Bytes() // skip the name
	return r.Bytes()
}

// Travels reports whether Header.Travels is set in an item.
func Travels(item []byte) bool {
	dbAndFlags, _ := binary.Uvarint(item)
	return dbAndFlags&flagTravels != 0
}

// CutArgument returns the full length of the argument that is cut off at the end of prefix, which holds the first bytes of an item. It
// returns 0 if no argument is cut off.
func CutArgument(prefix []byte) uint64 {
	r := wire.NewReader(prefix)
	for n := skipHeader(&r); n > 0 && r.Len() > 0; n-- {
		ahead := r
		if size := ahead.Uvarint(); size > uint64(ahead.Len()) {
			return size
		}
		r.Bytes()
	}
	return 0
}
