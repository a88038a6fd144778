package observe

import (
	"bytes"
	"encoding/json"
	"strings"
)

// Limits on the JSON that gets formatted. Indentation multiplies the size by the depth.
const (
	jsonBytes = 256 << 10
	jsonDepth = 24
)

// beginsAsJSON reports whether a text could be the beginning of an object or an array.
func beginsAsJSON(text string) bool {
	text = strings.TrimSpace(text)
	return strings.HasPrefix(text, "{") || strings.HasPrefix(text, "[")
}

// formatJSON returns an object or an array as indented, printable lines. It returns nil for any other value, and for a truncated value.
// Numbers, escapes and the order of fields stay as they are.
func formatJSON(v value) (lines []string) {
	var indented bytes.Buffer
	if v.isCut() || !beginsAsJSON(v.text) || isTooDeep(v.text) || json.Indent(&indented, []byte(v.text), "", "  ") != nil {
		return nil
	}
	for line := range strings.SplitSeq(strings.TrimSpace(indented.String()), "\n") {
		// Printable doubles backslashes, which would distort JSON's own escapes.
		lines = append(lines, strings.ReplaceAll(Printable(line), `\\`, `\`))
	}
	return lines
}

func isTooDeep(text string) bool {
	tokens := json.NewDecoder(strings.NewReader(text))
	tokens.UseNumber()
	for depth := 0; depth <= jsonDepth; {
		token, err := tokens.Token()
		switch {
		case err != nil:
			return false
		case token == json.Delim('{') || token == json.Delim('['):
			depth++
		case token == json.Delim('}') || token == json.Delim(']'):
			depth--
		}
	}
	return true
}

// HighlightJSON splits a line of Row.JSON into cells, whose tones tell apart names, strings, other values and punctuation. Joined, their
// texts are the line.
func HighlightJSON(line string) (cells []Cell) {
	const punctuation = " {}[],:"
	for line != "" {
		end, tone := len(line)-len(strings.TrimLeft(line, punctuation)), Tone("")
		switch {
		case end > 0:
		case line[0] == '"':
			end, tone = quotedLength(line), Good
			if strings.HasPrefix(line[end:], ":") {
				tone = Accent
			}
		default:
			end, tone = strings.IndexAny(line+" ", punctuation), Warning
		}
		cells = append(cells, Cell{line[:end], tone})
		line = line[end:]
	}
	return cells
}

// quotedLength returns the length of the JSON string with which text begins, including its quotes.
func quotedLength(text string) int {
	for i := 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(text)
}
