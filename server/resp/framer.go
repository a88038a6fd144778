package resp

import (
	"bytes"
	"fmt"
	"math"
)

// Limits of the protocol itself.
const (
	maxLine         = 64 << 10 // bytes of a header or an inline command, without the line ending
	maxArgsNoAuth   = 10       // arguments of a command before the client has authenticated
	maxBulkNoAuth   = 16 << 10 // bytes of an argument before the client has authenticated
	maxMultibulk    = math.MaxInt32
	maxAddressable  = math.MaxInt / 2 // so that an offset plus a length does not overflow
	maxLengthDigits = 20              // digits of a number in a header, including its sign
)

// Redis' errors for invalid input.
const (
	errPrefix       = "Protocol error: "
	errInlineTooBig = errPrefix + "too big inline request"
	errQuotes       = errPrefix + "unbalanced quotes in request"
	errCountTooBig  = errPrefix + "too big mbulk count string"
	errCount        = errPrefix + "invalid multibulk length"
	errCountNoAuth  = errPrefix + "unauthenticated multibulk length"
	errBulkTooBig   = errPrefix + "too big bulk count string"
	errBulk         = errPrefix + "invalid bulk length"
	errBulkNoAuth   = errPrefix + "unauthenticated bulk length"
	errNoDollar     = errPrefix + "expected '$', got '"
)

// event is what a framer finds next in the input.
type event int

const (
	needMore     event = iota // an incomplete command
	foundCommand              // a complete command, in RESP
	foundInline               // a complete line that is an inline command
	foundEmpty                // a command without arguments, to be ignored
	needAuth                  // a command too large for an unauthenticated client. Retry after the earlier commands, which may include AUTH
	foundError                // invalid input; there is no way to continue
)

// framer finds the boundaries of commands in the input of one client. It is given the same buffer repeatedly, with more bytes at the end,
// and continues where it stopped: it reads each header once and skips arguments by their length. It does no I/O and stores only offsets.
// The owner of the buffer calls shift when it moves the bytes.
//
// Redis does not check the bytes that it skips: the byte after a header's CR, and the two after an argument. The framer accepts any bytes
// there, and overwrites them with the correct CR LF, because the parser that runs next is stricter.
//
// Redis stops searching for the end of a line at a NUL byte, so it keeps waiting for more input until the line is too long. The
// framer does the same.
type framer struct {
	from  int // start of the last complete command or line, which ends at start
	start int // start of the current command
	line  int // start of the current header; undefined within an argument
	pos   int // the next byte to read; undefined within an argument
	end   int // end of the current argument with its CR LF; 0 before its header is complete
	args  int // arguments still to come, including the current one; 0 between commands

	name, nameEnd int  // the first argument of the current command; valid once its header is complete
	first         bool // the next header belongs to the first argument

	hidden bool   // the current line has a NUL, which hides its end
	err    string // text of the error, after needAuth and foundError
	excess string // the size and the limit, if the error is about an exceeded limit
	failed bool   // set after foundError
}

// next returns the next event in b. After foundCommand, foundInline and foundEmpty the bytes are b[f.from:f.start].
func (f *framer) next(b []byte, limits *Limits, authenticated bool) event {
	if f.failed {
		return foundError
	}
	if f.args == 0 {
		if f.start == len(b) {
			return needMore
		}
		if b[f.start] != '*' {
			return f.findLine(b)
		}
		if f.skipShortCommand(b, limits) {
			return foundCommand
		}
		if event := f.readCount(b, limits, authenticated); event != foundCommand {
			return event
		}
	}
	for f.args > 0 {
		if f.end == 0 {
			if event := f.readBulk(b, limits, authenticated); event != foundCommand {
				return event
			}
		}
		if f.end > len(b) {
			return needMore
		}
		b[f.end-2], b[f.end-1] = '\r', '\n'
		f.pos = f.end
		f.line = f.end
		f.end = 0
		f.args--
	}
	f.from = f.start
	f.start = f.pos
	return foundCommand
}

// skipShortCommand moves past the current command if it has arrived completely, is correct in every byte, and has only a few short
// arguments. Nearly all commands are like that, and they need none of the state with which the other methods resume. Otherwise it changes
// nothing, and returns false.
func (f *framer) skipShortCommand(b []byte, limits *Limits) bool {
	count, pos := shortHeader(b, f.start, '*')
	if count < 1 || count > min(maxArgsNoAuth, limits.MaxArgs) || f.pos != f.start {
		return false
	}
	var name, nameEnd int
	for i := range count {
		n, start := shortHeader(b, pos, '$')
		pos = start + n + 2
		if n < 0 || int64(n) > limits.MaxBulk || pos > len(b) || b[pos-2] != '\r' || b[pos-1] != '\n' {
			return false
		}
		if i == 0 {
			name, nameEnd = start, start+n
		}
	}
	f.name, f.nameEnd = name, nameEnd
	f.from = f.start
	f.start, f.line, f.pos = pos, pos, pos
	return true
}

// shortHeader parses a header of the given kind at b[at], and returns its number and its end. The number is -1 unless the header is
// complete and correct, and has at most three digits.
func shortHeader(b []byte, at int, kind byte) (n, end int) {
	const window = len("$999\r\n")
	if len(b)-at < window || b[at] != kind {
		return -1, 0
	}
	h := (*[window]byte)(b[at:])
	first, second, third := int(h[1]-'0'), int(h[2]-'0'), int(h[3]-'0')
	switch {
	case first > 9:
	case h[2] == '\r' && h[3] == '\n':
		return first, at + 4
	case first == 0 || second > 9:
	case h[3] == '\r' && h[4] == '\n':
		return 10*first + second, at + 5
	case third <= 9 && h[4] == '\r' && h[5] == '\n':
		return 100*first + 10*second + third, at + 6
	}
	return -1, 0
}

// readCount reads the header with the number of arguments. It returns foundCommand if the arguments follow.
func (f *framer) readCount(b []byte, limits *Limits, authenticated bool) event {
	cr, event := f.findHeader(b, errCountTooBig)
	if event != foundCommand {
		return event
	}
	n, ok := parseLength(b[f.line+1 : cr])
	switch {
	case !ok || n > min(int64(limits.MaxArgs), maxMultibulk):
		return f.fail(errCount)
	case n > maxArgsNoAuth && !authenticated:
		return f.failNoAuth(errCountNoAuth)
	}
	b[cr+1] = '\n'
	f.pos, f.line = cr+2, cr+2
	if n <= 0 {
		f.from = f.start
		f.start = f.pos
		return foundEmpty
	}
	f.args = int(n)
	f.first = true
	return foundCommand
}

// readBulk reads the header with the length of the next argument. It returns foundCommand if the argument follows.
func (f *framer) readBulk(b []byte, limits *Limits, authenticated bool) event {
	cr, event := f.findHeader(b, errBulkTooBig)
	if event != foundCommand {
		return event
	}
	if c := b[f.line]; c != '$' {
		return f.fail(errNoDollar + string([]byte{c}) + "'")
	}
	n, ok := parseLength(b[f.line+1 : cr])
	switch {
	case !ok || n < 0 || n > maxAddressable:
		return f.fail(errBulk)
	case n > limits.MaxBulk:
		f.excess = fmt.Sprintf("%d bytes, and proto-max-bulk-len is %d", n, limits.MaxBulk)
		return f.fail(errBulk)
	case n > maxBulkNoAuth && !authenticated:
		return f.failNoAuth(errBulkNoAuth)
	}
	b[cr+1] = '\n'
	f.pos = cr + 2
	f.end = f.pos + int(n) + 2
	if f.first {
		f.name = f.pos
		f.nameEnd = f.pos + int(n)
		f.first = false
	}
	return foundCommand
}

// findHeader finds the end of the current header. If the header is complete, it returns the offset of the CR and foundCommand, and b also
// contains the byte after the CR. tooLongErr is the error text for a header that exceeds maxLine.
func (f *framer) findHeader(b []byte, tooLongErr string) (cr int, event event) {
	for i := f.pos; i < len(b) && !f.hidden; i++ {
		switch b[i] {
		case '\r':
			f.pos = i
			if i-f.line > maxLine {
				return 0, f.fail(tooLongErr)
			}
			if i+1 == len(b) {
				return 0, needMore
			}
			return i, foundCommand
		case 0:
			f.hidden = true
		}
	}
	f.pos = len(b)
	if len(b)-f.line > maxLine {
		return 0, f.fail(tooLongErr)
	}
	return 0, needMore
}

// findLine finds the end of an inline command.
func (f *framer) findLine(b []byte) event {
	found := -1
	if !f.hidden {
		seen := b[f.pos:]
		found = bytes.IndexByte(seen, '\n')
		if found >= 0 {
			seen = seen[:found]
		}
		if bytes.IndexByte(seen, 0) >= 0 {
			f.hidden = true
			found = -1
		}
	}
	end := len(b)
	if found >= 0 {
		end = f.pos + found
	}
	f.pos = end
	if end-f.line > maxLine {
		return f.fail(errInlineTooBig)
	}
	if found < 0 {
		return needMore
	}
	f.from = f.start
	f.start = end + 1
	f.line = end + 1
	f.pos = end + 1
	return foundInline
}

// fail makes this and all later events foundError.
func (f *framer) fail(problem string) event {
	f.err = problem
	f.failed = true
	return foundError
}

// failNoAuth returns needAuth. The framer does not advance, so the next call of next checks the same header again.
func (f *framer) failNoAuth(problem string) event {
	f.err = problem
	return needAuth
}

// unread makes the last complete command or line the current one again.
func (f *framer) unread() { f.start, f.line, f.pos = f.from, f.from, f.from }

// shift adjusts the offsets after the bytes from f.start on have moved to the start of the buffer.
func (f *framer) shift() {
	moved := f.start
	f.from, f.start = 0, 0
	f.line -= moved
	f.pos -= moved
	f.name -= moved
	f.nameEnd -= moved
	if f.end > 0 {
		f.end -= moved
	}
}

// parseLength parses a number as strictly as Redis does: decimal digits in the range of int64, without a plus sign or leading
// zeros.
func parseLength(b []byte) (n int64, ok bool) {
	if len(b) == 1 && b[0]-'0' < 10 {
		return int64(b[0] - '0'), true
	}
	negative := len(b) > 0 && b[0] == '-'
	digits := b
	if negative {
		digits = b[1:]
	}
	if len(digits) == 0 || len(b) > maxLengthDigits || digits[0] == '0' {
		return 0, false
	}
	var u uint64
	for _, c := range digits {
		c -= '0'
		if c > 9 || u > (math.MaxUint64-uint64(c))/10 {
			return 0, false
		}
		u = u*10 + uint64(c)
	}
	if negative {
		return -int64(u), u <= 1<<63
	}
	return int64(u), u <= math.MaxInt64
}
