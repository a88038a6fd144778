package edit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// This file edits JSON documents. Only white space and escapes change between the node and the text field, so numbers keep all their
// digits, and members keep their order.

// documentType is the name that TYPE returns for a JSON document.
const documentType = "ReJSON-RL"

// maxDocumentMemory is the memory usage beyond which a document is not fetched, because its text would be too long anyway.
const maxDocumentMemory = 4 * MaxBytes

// IsDocument reports whether v is a JSON document.
func (v Value) IsDocument() bool { return v.Type == documentType }

// readDocument returns the text of a document. A huge document reads as a truncated text of which nothing is known.
func readDocument(c *observe.Conn, t Target) (observe.Reply, error) {
	memory, _ := c.Do(0, "MEMORY", "USAGE", t.Key) // if this fails, a huge document is fetched and truncated
	if size, _ := strconv.ParseInt(memory.Text, 10, 64); size > maxDocumentMemory {
		return observe.Reply{Kind: observe.StringReply, Omitted: 1}, nil
	}
	return c.Do(MaxBytes, "JSON.GET", t.Key)
}

// saveDocument replaces a whole document. JSON.SET preserves the TTL.
func saveDocument(_ *observe.Conn, t Target, text string) ([]command, error) {
	return []command{{"JSON.SET", t.Key, "$", text, "XX"}}, nil
}

// documentDraft returns a Draft for compact JSON. It is indented, unless that would make it longer than MaxBytes.
func documentDraft(text string) Draft {
	if !utf8.ValidString(text) {
		return DraftOf(text)
	}
	var indented bytes.Buffer
	if indentedSize(text) <= MaxBytes && json.Indent(&indented, []byte(text), "", "  ") == nil {
		text = indented.String()
	}
	var b strings.Builder
	for _, r := range text {
		if !needsEscape(r) {
			b.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) { // compact JSON has such characters only within strings
			fmt.Fprintf(&b, `\u%04x`, unit)
		}
	}
	return Draft{Text: b.String()}
}

// indentedSize returns an upper bound for the length of compact JSON after json.Indent.
func indentedSize(text string) int {
	size, depth, inString := len(text), 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == '{' || c == '[':
			depth++
			size += 1 + 2*depth
		case c == '}' || c == ']':
			depth--
			size += 1 + 2*depth
		case c == ',':
			size += 1 + 2*depth
		case c == ':':
			size++
		}
	}
	return size
}

// compactDocument returns JSON without its white space. If the text is not valid, or the node would lose a part of it, the Rejection names
// the line of the mistake.
func compactDocument(text string) (string, error) {
	err := json.Unmarshal([]byte(text), new(json.RawMessage)) // unlike json.Compact, this reports the offset
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return "", Rejection(fmt.Sprintf("This is not valid JSON. Line %d: %v.", lineAt(text, syntax.Offset), syntax))
	}
	tokens := json.NewDecoder(strings.NewReader(text))
	tokens.UseNumber()
	if err := checkLossless(tokens); err != nil {
		return "", Rejection(fmt.Sprintf("This cannot be stored as it is. Line %d: %v.", lineAt(text, tokens.InputOffset()), err))
	}
	var compact bytes.Buffer
	err = json.Compact(&compact, []byte(text))
	return compact.String(), err
}

// lineAt returns the number of the line in which the first size bytes of text end.
func lineAt(text string, size int64) int { return 1 + strings.Count(text[:max(0, size-1)], "\n") }

// checkLossless reads one valid JSON value. It returns an error if JSON.SET would silently drop a member, or round an integer.
func checkLossless(tokens *json.Decoder) error {
	token, err := tokens.Token()
	if number, ok := token.(json.Number); ok {
		return checkInteger(number.String())
	}
	isObject := token == json.Delim('{')
	if !isObject && token != json.Delim('[') {
		return err
	}
	names := map[string]bool{}
	for tokens.More() {
		if isObject {
			token, _ := tokens.Token() // the text is valid
			name, _ := token.(string)
			if names[name] {
				return fmt.Errorf("the object already has a member named %.40q", name)
			}
			names[name] = !strings.ContainsRune(name, utf8.RuneError) // different invalid names decode to the same text
		}
		if err := checkLossless(tokens); err != nil {
			return err
		}
	}
	_, err = tokens.Token()
	return err
}

// checkInteger returns an error if a JSON number is an integer that needs more than 64 bits.
func checkInteger(number string) error {
	_, notSigned := strconv.ParseInt(number, 10, 64)
	_, notUnsigned := strconv.ParseUint(number, 10, 64)
	if notSigned == nil || notUnsigned == nil || strings.ContainsAny(number, ".eE") {
		return nil
	}
	return errors.New("the integer needs more than 64 bits, and would be rounded. Put it in quotes, or add .0 to accept that")
}
