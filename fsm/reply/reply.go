// Package reply defines how command handlers write their replies.
//
// A handler does not build its reply as a value, and it does not know the connection. It writes the reply to a Sink,
// element by element. An aggregate is announced with its length and followed by that many elements, as in the protocol
// itself:
//
//	out.Array(2)
//	out.Bulk(name)
//	out.Int(length)
//
// So nothing has to be closed or buffered. Implementations of Sink write RESP2 or RESP3 to a connection, build Lua values for a script,
// record text for a test (Recorder), or do nothing on a node that no client is waiting for (Discard).
package reply

// Sink receives one reply, element by element. Methods copy the bytes before they return, so a handler may pass slices
// that are valid only while it holds the machine's lock. A Sink is used by one goroutine at a time.
//
// The element types are those of RESP3. For RESP2 a Sink converts them as Redis does: a map becomes an array of twice
// the length, a double or a verbatim string becomes a bulk string, and a boolean becomes the integer 1 or 0.
type Sink interface {
	// Status writes a simple string such as OK. It must not contain CR or LF.
	Status(s string)
	// Error writes an error. text begins with the code ("ERR", "WRONGTYPE", …). CR and LF are replaced by spaces.
	Error(text string)
	// Int writes an integer.
	Int(n int64)
	// Bulk writes a string of any bytes.
	Bulk(b []byte)
	// Text writes a string as Bulk does.
	Text(s string)
	// Double writes a floating-point number with up to 17 digits, like "%.17g" in C.
	Double(f float64)
	// Decimal writes a floating-point number that is given as decimal digits, possibly with a point.
	Decimal(digits []byte)
	// BigNumber writes an integer of any size, given as decimal digits.
	BigNumber(digits string)
	// Bool writes a boolean.
	Bool(b bool)
	// Verbatim writes text with its three-letter format, "txt" or "mkd".
	Verbatim(format, text string)
	// Null writes a null.
	Null()
	// NullArray writes a null array. In RESP3 it is the same as Null.
	NullArray()
	// Array announces n elements.
	Array(n int)
	// Map announces n pairs, so 2n elements.
	Map(n int)
	// Set announces n elements of a set.
	Set(n int)
	// Push announces n elements of a message that is not a reply.
	Push(n int)
	// RESP3 reports whether the client uses RESP3. Some replies differ by more than the conversions above.
	RESP3() bool

	// BeginTentative says that the next reply may be retracted. It must be called between two replies.
	BeginTentative()

	// Retract discards everything since BeginTentative, so that another reply can be written instead.
	Retract()
}

// Discard is a Sink that ignores everything, for replies that nobody waits for.
var Discard Sink = discard{}

type discard struct{}

func (discard) Status(string)           {}
func (discard) Error(string)            {}
func (discard) Int(int64)               {}
func (discard) Bulk([]byte)             {}
func (discard) Text(string)             {}
func (discard) Double(float64)          {}
func (discard) Decimal([]byte)          {}
func (discard) BigNumber(string)        {}
func (discard) Bool(bool)               {}
func (discard) Verbatim(string, string) {}
func (discard) Null()                   {}
func (discard) NullArray()              {}
func (discard) Array(int)               {}
func (discard) Map(int)                 {}
func (discard) Set(int)                 {}
func (discard) Push(int)                {}
func (discard) BeginTentative()         {}
func (discard) Retract()                {}
func (discard) RESP3() bool             { return false }
