// Package snapshot reads and writes the RDB format: Redis' dump files. redraft's snapshots are RDB files too.
//
// A file consists of a header, entries and a trailer. The header is "REDIS" and a four-digit version, or "VALKEY" and a three-digit
// version. An entry is an opcode with its operands, or a key: a type byte, the key as a string, and the value in the form of that type. The
// trailer is an opcode and, since version 5, a CRC-64 of all bytes before it. Numbers are little-endian. Lengths are the exception: they
// are big-endian, and their first two bits give their size.
//
// # Versions
//
// Reader reads versions 1 to 17 of Redis and 80 to 82 of Valkey, and Valkey's compressed files. The two servers give different meanings to
// some types and opcodes. The file's version says which meaning applies. Content that redraft cannot store, such as time series, causes an
// [UnsupportedError], or is skipped: see [Reader.SkipUnsupported]. The caller says which values of modules it can read: see
// [Reader.AcceptModules].
//
// NewWriter writes Raft's snapshots, which have version 10. NewWriterFor writes files for other servers, in versions 9 to 13 and 80.
// Neither a Reader nor a Writer holds more than one value of a file in memory.
//
// # Forms of strings
//
// The format has several ways to write the length of a short string. This package uses them to preserve what OBJECT ENCODING
// returns:
//
//	an integer                             Writer.Int         FormInt
//	a short string (embstr)                Writer.String      FormShort, a length of 6 bits
//	a short string after an APPEND (raw)   Writer.WideString  FormWide, a length of 14 bits
//
// Every RDB reader gets the same bytes from each form. Files written by Redis do not preserve the encoding, except for integers of up to 32
// bits. All other short strings in those files are FormShort or FormLZF.
//
// # Untrusted files
//
// A Reader trusts nothing in the file. It allocates memory only as bytes arrive to fill it, checks every length inside a value against the
// end of the value, and does not panic on any input. The checksum finds accidental damage, but it is at the end of the file. The caller
// must therefore not replace existing data with what it has read until Reader.Next has returned OpEOF.
package snapshot

import (
	"errors"
	"fmt"
	"io"
)

const (
	magic       = "REDIS"
	valkeyMagic = "VALKEY"
	headerLen   = len(magic) + 4
	// checksumSince is the first version whose files end with a checksum.
	checksumSince = 5
	// chunk is the size of the buffers, and the most that is allocated before the bytes have arrived.
	chunk = 64 << 10
)

// Errors of a Reader and of Verify. They are wrapped, with the offset in the file and a description.
var (
	// ErrFormat means that the file is not valid RDB. If it is too short, the error also wraps io.ErrUnexpectedEOF.
	ErrFormat = errors.New("corrupt RDB")
	// ErrChecksum means that the file does not contain what was written, although its format is valid.
	ErrChecksum = errors.New("wrong RDB checksum")

	// ErrVersion means that the file has a version that this package does not know.
	ErrVersion = errors.New("can't handle RDB format version")
	// ErrUnsupported means that the file is valid, but contains something that redraft cannot store. See UnsupportedError.
	ErrUnsupported = errors.New("unsupported RDB content")
	// ErrLimit means that a length exceeds the Limits.
	ErrLimit = errors.New("RDB length over the limit")
)

// readError returns the error to report for an error of the underlying reader at an offset. io.EOF is an error too, because a Reader stops
// at the file's own end marker.
func readError(offset int64, err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w at byte %d: %w", ErrFormat, offset, io.ErrUnexpectedEOF)
	}
	return fmt.Errorf("reading RDB at byte %d: %w", offset, err)
}

// checksumError returns the error for a checksum mismatch. want is the checksum stored at the given offset, and got is the checksum
// calculated from the file's bytes.
func checksumError(offset int64, want, got uint64) error {
	return fmt.Errorf("%w at byte %d: the file says %016x, its bytes give %016x", ErrChecksum, offset, want, got)
}

// Op is an opcode, or OpKey, which stands for all type bytes.
type Op byte

// The opcodes, with their numbers in the file. Reader.Next does not return those that belong to the next key (deadline, idle
// time and frequency). They become fields of the key's Entry.
const (
	// OpKey is not an opcode. It means that the entry is a key and its value.
	OpKey           Op = 0
	OpCommand       Op = 242 // Valkey: a command that ran while the file was written, in RESP
	OpFunction2     Op = 245 // a library of functions: its source
	OpFunctionPreGA Op = 246 // the same, in the format of the 7.0 release candidates
	OpModuleAux     Op = 247 // a module's data outside the keyspace
	OpIdle          Op = 248 // the next key's idle time in seconds, a length
	OpFreq          Op = 249 // the next key's access frequency, one byte
	OpAux           Op = 250 // a name and a value; unknown names are skipped
	OpResizeDB      Op = 251 // the numbers of keys and of deadlines in the database
	OpExpireTimeMS  Op = 252 // the next key's deadline in ms since the epoch, 8 bytes
	OpExpireTime    Op = 253 // the next key's deadline in s since the epoch, 4 bytes
	OpSelectDB      Op = 254 // the database of the keys that follow
	OpEOF           Op = 255 // the end; the checksum follows
)

// Opcodes that Reader.Next deals with itself.
const (
	opRAMUse     Op = 107 // Redis Enterprise: when the next key was last used in memory, a length
	opSlotNumber Op = 121 // Redis Enterprise: a hash slot, a length
	opNoEvict    Op = 241 // Redis: the next key must not be evicted
	opTemplate   Op = 242 // Redis: the names of fields that several hashes share
	opKeyMeta    Op = 243 // Redis: data that modules have attached to the next key
	opSlotImport Op = 243 // Valkey: hash slots that the server is importing
	opSlotInfo   Op = 244 // a hash slot, and its numbers of keys and deadlines
)

// The encodings of a length. The first four constants are values of the two highest bits of its first byte. If those bits are lengthOwn,
// the whole byte is length32Bit or length64Bit, and a big-endian number of four or eight bytes follows.
const (
	length6Bit    = 0
	length14Bit   = 1
	lengthOwn     = 2
	lengthSpecial = 3 // not a length: the low six bits are one of the special forms of a string
	length32Bit   = 0x80
	length64Bit   = 0x81
)

// The special forms of a string.
const (
	specialInt8  = 0
	specialInt16 = 1
	specialInt32 = 2
	specialLZF   = 3
)

// Form says how a string was written in the file; see the package comment.
type Form uint8

const (
	// FormShort is a length of 6 bits and the bytes.
	FormShort Form = iota
	// FormWide is a length of 14 bits and the bytes.
	FormWide
	// FormLong is a length of 32 or 64 bits and the bytes.
	FormLong
	// FormInt is an integer. It is in binary up to 32 bits. Larger ones are decimal digits after a length of 32 bits, as
	// Writer.Int writes them. The Reader returns the digits in both cases.
	FormInt
	// FormLZF is a compressed string.
	FormLZF
)
