package relay

// A scanner finds the ends of RESP values in bytes that arrive in pieces. It does not keep the bytes, so a value may have any size.
type scanner struct {
	open     int64 // values still missing from the current top-level value; 0 between top-level values
	skip     int64 // bytes still missing from a string, including its line ending
	kind     byte  // first byte of the current line; 0 between lines
	number   int64 // the number read so far in the current line
	negative bool
}

// maxNumber is larger than every length in a reply. Larger numbers occur, for example in integer replies, but the scanner does not need
// their values.
const maxNumber = 1 << 40

// between reports whether the next byte begins a top-level value.
func (s *scanner) between() bool { return s.open == 0 }

// scan consumes b up to the end of the current top-level value. It returns the number of bytes consumed, and whether the value has ended.
func (s *scanner) scan(b []byte) (n int, ended bool) {
	s.open = max(s.open, 1)
	for n < len(b) && s.open > 0 {
		if s.skip > 0 {
			step := min(s.skip, int64(len(b)-n))
			n += int(step)
			s.skip -= step
			if s.skip == 0 {
				s.open--
			}
			continue
		}
		c := b[n]
		switch {
		case s.kind == 0:
			s.kind = c
			s.number = 0
			s.negative = false
		case c == '\n':
			s.endLine()
		case c == '-':
			s.negative = true
		case c >= '0' && c <= '9' && s.number < maxNumber:
			s.number = s.number*10 + int64(c-'0')
		}
		n++
	}
	return n, s.open == 0
}

func (s *scanner) endLine() {
	kind := s.kind
	s.kind = 0
	switch {
	case s.negative: // a null, or a line that has no length
		s.open--
	case kind == '$' || kind == '=' || kind == '!':
		s.skip = s.number + 2
	case kind == '*' || kind == '~' || kind == '>':
		s.open += s.number - 1
	case kind == '%':
		s.open += 2*s.number - 1
	case kind == '|': // attributes are followed by the value that they describe
		s.open += 2 * s.number
	default:
		s.open--
	}
}
