package lua

import "github.com/redraftdb/redraft/fsm/lua/clib"

// splitWords splits a line into words as command.SplitLine does, with one difference: here a vertical tab or a form feed ends
// a word. The difference must stay: splitWords parses the first line of a function library, and libraries that a cluster has already loaded
// must keep their meaning.
func splitWords(line string) (words []string, ok bool) {
	for {
		line = line[clib.SkipSpace(line):]
		if line == "" {
			return words, true
		}
		var word []byte
		for line != "" && clib.SkipSpace(line) == 0 {
			if c := line[0]; c != '"' && c != '\'' {
				word = append(word, c)
				line = line[1:]
				continue
			}
			unquoted, rest, closed := unquoteWord(line)
			if !closed || (rest != "" && clib.SkipSpace(rest) == 0) {
				return nil, false
			}
			word = append(word, unquoted...)
			line = rest
		}
		words = append(words, string(word))
	}
}

// unquoteWord reads a quoted section at the beginning of a line.
func unquoteWord(line string) (unquoted []byte, rest string, closed bool) {
	quote := line[0]
	for i := 1; i < len(line); i++ {
		c := line[i]
		switch {
		case c == quote:
			return unquoted, line[i+1:], true
		case c != '\\' || i+1 == len(line):
		case quote == '\'':
			if line[i+1] == '\'' {
				i++
				c = '\''
			}
		case line[i+1] == 'x' && i+3 < len(line) && clib.IsHexDigit(line[i+2]) && clib.IsHexDigit(line[i+3]):
			c = hexValue(line[i+2])<<4 | hexValue(line[i+3])
			i += 3
		default:
			i++
			c = escapedByte(line[i])
		}
		unquoted = append(unquoted, c)
	}
	return nil, "", false
}

// escapedByte returns the byte that a backslash followed by c stands for.
func escapedByte(c byte) byte {
	switch c {
	case 'n':
		return '\n'
	case 'r':
		return '\r'
	case 't':
		return '\t'
	case 'b':
		return '\b'
	case 'a':
		return '\a'
	}
	return c
}

// hexValue returns the value of a hexadecimal digit.
func hexValue(c byte) byte {
	if clib.IsDigit(c) {
		return c - '0'
	}
	return c | 0x20 - 'a' + 10
}
