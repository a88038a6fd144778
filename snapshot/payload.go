package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// payloadTail is the number of bytes after the value in a DUMP payload: 2 for the version, and 8 for the checksum of everything before it.
const payloadTail = 2 + 8

// AppendPayload appends a DUMP payload: the type byte and the body of a value, the version of the format, and a checksum. writeKey must
// write a key and its value as it would for a file. The key's name is left out of the payload. The version must be one that NewWriterFor
// accepts.
func AppendPayload(dst []byte, version int, writeKey func(*Writer)) []byte {
	w := Writer{buf: dst, version: version, payload: true}
	writeKey(&w)
	w.room(payloadTail)
	b := binary.LittleEndian.AppendUint16(w.buf, uint16(version))
	return binary.LittleEndian.AppendUint64(b, Checksum(0, b[len(dst):]))
}

// StreamPayload is like AppendPayload, but passes the payload to emit in pieces. Each piece is valid only until emit returns.
func StreamPayload(emit func([]byte), version int, writeKey func(*Writer)) {
	w := Writer{w: emitter(emit), buf: make([]byte, 0, 512), version: version, payload: true}
	writeKey(&w)
	w.buf = binary.LittleEndian.AppendUint16(w.buf, uint16(version))
	emit(binary.LittleEndian.AppendUint64(w.buf, Checksum(w.crc, w.buf)))
}

// An emitter is an io.Writer that cannot fail.
type emitter func([]byte)

func (emit emitter) Write(b []byte) (int, error) {
	emit(b)
	return len(b), nil
}

// PayloadVersion returns the version that a DUMP payload claims to have, or 0 if it is too short to have one.
func PayloadVersion(b []byte) int {
	if len(b) < payloadTail {
		return 0
	}
	return int(binary.LittleEndian.Uint16(b[len(b)-payloadTail:]))
}

// OpenPayload opens a DUMP payload, from this server or from another. It returns the type of the value and a Reader that is positioned at
// the value's body. ok is false if the payload has an unknown version or was damaged. It does not check the type or the body:
// Reader.CheckType checks the type, and reading checks the body.
func OpenPayload(b []byte) (r *Reader, t Type, ok bool) { return openValue(b, false) }

// OpenPayloadOptionalSum is like OpenPayload, but takes a checksum of 0 to mean that there is none, as Redis 8.6 does.
func OpenPayloadOptionalSum(b []byte) (r *Reader, t Type, ok bool) { return openValue(b, true) }

func openValue(b []byte, optionalSum bool) (r *Reader, t Type, ok bool) {
	r, ok = openPayload(b, optionalSum)
	if !ok {
		return nil, 0, false
	}
	first, err := r.byte()
	for err == nil && r.isAttribute(Op(first)) {
		err = r.skipAttribute(Op(first))
		if err == nil {
			first, err = r.byte()
		}
	}
	t, ok = typeIn(r.version, first)
	if !ok || err != nil {
		_ = r.corrupt("no type has the number %d in version %d", first, r.version) // CheckType returns the error
		t = noType
	}
	return r, t, true
}

// openPayload checks the version and the checksum at the end of a payload, and returns a Reader for the bytes before them.
func openPayload(b []byte, optionalSum bool) (r *Reader, ok bool) {
	version := PayloadVersion(b)
	if len(b) < payloadTail || (version != 0 && !readable(version)) {
		return nil, false
	}
	// Versions of Redis that have templates send payloads without a checksum to their replicas.
	sum := binary.LittleEndian.Uint64(b[len(b)-8:])
	hasTemplates := version >= versionTemplates && version < VersionValkey
	omitted := sum == 0 && (optionalSum || hasTemplates)
	if !omitted && sum != Checksum(0, b[:len(b)-8]) {
		return nil, false
	}
	// The buffer of the input is the value, and nothing follows.
	value := b[:len(b)-payloadTail]
	r = newReader(input{r: bytes.NewReader(nil), buf: value, end: len(value)}, Limits{})
	r.version = version
	return r, true
}

// AppendFunctions appends the payload of FUNCTION DUMP: the source code of each library, the version of the format and a checksum. The
// version is 10, which every server with functions accepts.
func AppendFunctions(dst []byte, sources []string) []byte {
	return AppendPayload(dst, Version, func(w *Writer) {
		for _, source := range sources {
			w.op(OpFunction2)
			w.Text(source)
		}
	})
}

// Errors of EachFunction.
var (
	// ErrPayload means that a payload has an unknown version or was damaged.
	ErrPayload = errors.New("payload of another version, or with a wrong checksum")
	// ErrNoFunction means that a payload contains something other than libraries.
	ErrNoFunction = errors.New("payload holds no function")
)

// EachFunction calls visit for the source of each library in a FUNCTION DUMP payload, from this server or from Redis. The source is valid
// during the call. An error from visit stops EachFunction and is returned. Other errors are ErrPayload, ErrNoFunction and those of a
// Reader.
func EachFunction(b []byte, visit func(source []byte) error) error {
	r, ok := openPayload(b, false)
	if !ok {
		return ErrPayload
	}
	for r.pos < r.input.end {
		op, _ := r.byte()
		if Op(op) != OpFunction2 {
			return ErrNoFunction
		}
		source, _, err := r.scratch(&r.value)
		if err == nil {
			err = visit(source)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
