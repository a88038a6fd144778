package resp

import "bytes"

// ReplyLen returns the length of the first reply in b, which must hold complete replies as a Writer writes them.
func ReplyLen(b []byte) int {
	at := 0
	// pending counts the values that remain to be skipped. An aggregate adds its elements.
	for pending := 1; pending > 0; pending-- {
		lineLen := bytes.IndexByte(b[at:], '\n')
		if lineLen < 0 {
			return len(b)
		}
		kind, n := b[at], headerLen(b[at+1:at+lineLen])
		at += lineLen + 1
		switch kind {
		case '$', '=', '!':
			if n >= 0 {
				at += n + 2
			}
		case '*', '~', '>':
			pending += max(n, 0)
		case '%':
			pending += 2 * max(n, 0)
		case '|': // an attribute belongs to the value that follows it
			pending += 2*max(n, 0) + 1
		}
	}
	return min(at, len(b))
}

// headerLen returns the number in a header, or -1 if it is negative or not a number.
func headerLen(header []byte) int {
	n := 0
	for _, c := range bytes.TrimSuffix(header, []byte{'\r'}) {
		if c < '0' || c > '9' {
			return -1
		}
		n = n*10 + int(c-'0')
	}
	return n
}

// CountErrors returns the number of errors among the replies in b.
func CountErrors(b []byte) int {
	n := 0
	for len(b) > 0 {
		if b[0] == '-' {
			n++
		}
		b = b[ReplyLen(b):]
	}
	return n
}
