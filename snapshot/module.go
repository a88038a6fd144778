package snapshot

import (
	"encoding/binary"
	"iter"
	"math"
	"strings"
)

// A ModuleID says which Redis module type a value has, and in which version it is encoded.
type ModuleID struct {
	Name    string // 9 letters, digits, hyphens and underscores, such as "ReJSON-RL"
	Version int    // 0 to 1023
}

// In a file, a ModuleID is one number: 6 bits for each character of the name, and then 10 for the version.
const moduleAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

func (id ModuleID) number() (n uint64) {
	for _, c := range []byte(id.Name) {
		n = n<<6 | uint64(strings.IndexByte(moduleAlphabet, c))
	}
	return n<<10 | uint64(id.Version)
}

func (r *Reader) moduleID() (ModuleID, error) {
	var n uint64
	err := r.numbers(&n)
	var name [9]byte
	for i := range name {
		name[i] = moduleAlphabet[n>>(64-6*(i+1))&63]
	}
	return ModuleID{string(name[:]), int(n & 1023)}, err
}

// A module's data is a sequence of items. Each begins with its kind.
const (
	itemEnd = iota
	itemSigned
	itemUnsigned
	itemFloat
	itemDouble
	itemString
)

// itemLayouts gives the layout of each kind of item from itemSigned to itemString, as one character in the notation of skipLayout.
const itemLayouts = "ll48s"

// moduleState is what a Reader knows about modules.
type moduleState struct {
	accepts func(ModuleID) bool // see AcceptModules
	onData  func(module string) // see SkipModuleData
	spend   func(units int64)   // see CountModuleWork
	next    ModuleID            // the ID of the accepted value to read next; zero if there is none

	acceptsData func(ModuleID) bool // see ReadModuleData
	readData    func(*ModuleReader) ([]string, error)
}

// AcceptModules makes Next and CheckType accept the values of TypeModule2 for which accepts returns true. ReadModule reads them.
func (r *Reader) AcceptModules(accepts func(ModuleID) bool) { r.modules.accepts = accepts }

// CountModuleWork sets the function that ModuleReader.Spend calls. That function may panic, like the one passed to Progress.
func (r *Reader) CountModuleWork(spend func(units int64)) { r.modules.spend = spend }

// ReadModule reads an accepted value of TypeModule2. decode must read all of the value's items. An error from decode means that the value
// is corrupt.
func (r *Reader) ReadModule(decode func(*ModuleReader) error) error {
	m := &ModuleReader{r: r, id: r.modules.next}
	r.modules.next = ModuleID{}
	if err := decode(m); err != nil && m.err == nil {
		return r.corrupt("a value of the module type %s: %v", m.id.Name, err)
	}
	return m.End()
}

// A ModuleReader reads the items of a module's value. After an error all methods return zero values, so a loop over a count from the
// file must check Err.
type ModuleReader struct {
	r   *Reader
	id  ModuleID
	err error

	ended    bool // itemEnd was read
	tolerant bool // an item of the wrong kind does not make the file corrupt
}

// ID returns the type and the version of the value.
func (m *ModuleReader) ID() ModuleID { return m.id }

// Err returns the first error.
func (m *ModuleReader) Err() error { return m.err }

// Spend reports work that the caller does beyond reading, such as parsing a string.
func (m *ModuleReader) Spend(units int64) {
	if spend := m.r.modules.spend; spend != nil {
		spend(units)
	}
}

// begin reads the kind of the next item, and reports whether it is within the given range.
func (m *ModuleReader) begin(minKind, maxKind uint64) bool {
	if m.err != nil {
		return false
	}
	m.r.countElement()
	var kind uint64
	m.err = m.r.numbers(&kind)
	if m.err != nil {
		return false
	}
	m.ended = kind == itemEnd
	if kind < minKind || kind > maxKind {
		m.err = m.unexpected(kind, maxKind)
	}
	return m.err == nil
}

// Unsigned reads an integer.
func (m *ModuleReader) Unsigned() (n uint64) {
	if m.begin(itemSigned, itemUnsigned) {
		m.err = m.r.numbers(&n)
	}
	return n
}

// Signed reads an integer that may be negative.
func (m *ModuleReader) Signed() int64 { return int64(m.Unsigned()) }

// Float reads a 32-bit floating-point number.
func (m *ModuleReader) Float() float32 { return math.Float32frombits(uint32(m.fixed(itemFloat, 4))) }

// Double reads a 64-bit floating-point number.
func (m *ModuleReader) Double() float64 { return math.Float64frombits(m.fixed(itemDouble, 8)) }

func (m *ModuleReader) fixed(kind uint64, size int) uint64 {
	if !m.begin(kind, kind) {
		return 0
	}
	var b []byte
	b, m.err = m.r.take(size)
	if m.err != nil {
		return 0
	}
	return uint64(littleInt(b))
}

// String reads a string. The bytes stay valid for as long as those returned by Reader.String.
func (m *ModuleReader) String() (b []byte) {
	if !m.begin(itemString, itemString) {
		return nil
	}
	b, _, m.err = m.r.String()
	if m.err != nil {
		return nil
	}
	return b
}

// StringPieces is like String, but needs no memory for a long string. It calls visit with the size of the string and with each of its pieces,
// which is valid only during the call. After an error, visit may not have seen all pieces.
func (m *ModuleReader) StringPieces(visit func(size uint64, piece []byte)) {
	if m.begin(itemString, itemString) {
		m.err = m.r.stringPieces(visit)
	}
}

// ModuleKey writes a key with a module's value. It calls writeItems to write the items of the value.
func (w *Writer) ModuleKey(key []byte, id ModuleID, writeItems func(*ModuleWriter)) {
	w.Key(TypeModule2, key)
	w.Length(id.number())
	writeItems(&ModuleWriter{w, &key})
	w.Length(itemEnd)
}

// A ModuleWriter writes the items of a module's value.
type ModuleWriter struct {
	w   *Writer
	key *[]byte // a pointer, so that the struct stays comparable
}

// Key returns the key whose value is being written, for the types that repeat it in the value. It is empty in a payload.
func (m *ModuleWriter) Key() []byte { return *m.key }

// Unsigned writes an integer.
func (m *ModuleWriter) Unsigned(n uint64) {
	m.w.Length(itemUnsigned)
	m.w.Length(n)
}

// Signed writes an integer that may be negative. As in Redis, it has the same kind as an unsigned one.
func (m *ModuleWriter) Signed(n int64) { m.Unsigned(uint64(n)) }

// Float writes a 32-bit floating-point number.
func (m *ModuleWriter) Float(f float32) {
	m.w.room(5)
	m.w.buf = binary.LittleEndian.AppendUint32(append(m.w.buf, itemFloat), math.Float32bits(f))
}

// Double writes a 64-bit floating-point number.
func (m *ModuleWriter) Double(f float64) {
	m.w.room(9)
	m.w.buf = binary.LittleEndian.AppendUint64(append(m.w.buf, itemDouble), math.Float64bits(f))
}

// String writes a string.
func (m *ModuleWriter) String(b []byte) {
	m.w.Length(itemString)
	m.w.String(b)
}

// StringPieces is like String, but for a string of size bytes that comes in pieces.
func (m *ModuleWriter) StringPieces(size int, pieces iter.Seq[[]byte]) {
	m.w.Length(itemString)
	m.w.StringPieces(size, pieces)
}
