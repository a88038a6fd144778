package command

// SplitLine splits a line into words as Redis does: inline commands, configuration files and the rules of ACL
// selectors.
//
//   - White space separates words. Vertical tab and form feed do so only before a word.
//   - "…" contains the escapes \n, \r, \t, \b, \a and \xHH. A backslash before any other character is ignored.
//   - '…' is literal except for \'.
//   - A quoted part may begin inside a word but always ends it: white space or the end of the line must follow.
//
// ok is false if a quote is not closed or not followed by white space. The words share one allocation and do not
// refer to line.
func SplitLine(line []byte) (words [][]byte, ok bool) {
	text := make([]byte, 0, len(line)) // large enough for all words, because unescaping never adds bytes
	for i := 0; ; {
		for i < len(line) && IsSpace(line[i]) {
			i++
		}
		if i == len(line) {
			return words, true
		}
		from := len(text)
		text, i, ok = splitWord(text, line, i)
		if !ok {
			return nil, false
		}
		words = append(words, text[from:len(text):len(text)])
	}
}

// splitWord appends the word that begins at line[i] to dst, and returns the position after the word.
func splitWord(dst, line []byte, i int) (word []byte, end int, ok bool) {
	for i < len(line) {
		switch c := line[i]; c {
		case ' ', '\t', '\r', '\n':
			return dst, i, true
		case '"', '\'':
			dst, i, ok = splitQuoted(dst, line, i+1, c)
			if !ok || (i < len(line) && !IsSpace(line[i])) {
				return dst, i, false
			}
			return dst, i, true
		default:
			dst = append(dst, c)
			i++
		}
	}
	return dst, i, true
}

// splitQuoted appends the text between line[i] and the closing quote to dst, and returns the position after the quote.
func splitQuoted(dst, line []byte, i int, quote byte) (quoted []byte, end int, ok bool) {
	for i < len(line) {
		c := line[i]
		switch {
		case c == quote:
			return dst, i + 1, true
		case c == '\\' && quote == '"' && i+1 < len(line):
			c, i = unescape(line, i+1)
		case c == '\\' && quote == '\'' && i+1 < len(line) && line[i+1] == '\'':
			c = '\''
			i += 2
		default:
			i++
		}
		dst = append(dst, c)
	}
	return dst, i, false
}

// unescape returns the character of the escape whose backslash is before line[i], and the position after it.
func unescape(line []byte, i int) (c byte, end int) {
	c = line[i]
	switch c {
	case 'n':
		c = '\n'
	case 'r':
		c = '\r'
	case 't':
		c = '\t'
	case 'b':
		c = '\b'
	case 'a':
		c = '\a'
	case 'x':
		if i+2 < len(line) {
			high := hexDigit(line[i+1])
			low := hexDigit(line[i+2])
			if high >= 0 && low >= 0 {
				return byte(high<<4 | low), i + 3
			}
		}
	}
	return c, i + 1
}

// hexDigit returns the value of a hexadecimal digit, or -1.
func hexDigit(c byte) int {
	switch {
	case c >= '0' && c <= '9':
		return int(c - '0')
	case c >= 'a' && c <= 'f':
		return int(c-'a') + 10
	case c >= 'A' && c <= 'F':
		return int(c-'A') + 10
	}
	return -1
}

// IsSpace reports whether c is white space according to C's isspace.
func IsSpace(c byte) bool { return c == ' ' || (c >= '\t' && c <= '\r') }
