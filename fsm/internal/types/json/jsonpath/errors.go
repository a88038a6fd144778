package jsonpath

import "strings"

// The errors for invalid paths. errAtPosition gives the position twice because Redis' message does.
const (
	errAtPosition = "Error occurred at position %[1]d, Error at position %[1]d: %[2]s"
	errExpected   = "expected one of the following: "
	errNesting    = "recursion limit exceeded"

	errPatternSize    = "the regular expression is too large"
	errPatternEscape  = `\p, \P and \Q are not supported in regular expressions`
	errPatternFolding = `(?i) is not supported together with \x{...}, octal escapes, or characters beyond U+017F`
)

// IsUnsupported reports whether an error text is about a regular expression that is valid in Redis.
func IsUnsupported(text string) bool {
	return strings.HasSuffix(text, errPatternSize) || strings.HasSuffix(text, errPatternEscape) || strings.HasSuffix(text, errPatternFolding)
}

// The lists of expected tokens that are appended to errExpected.
const (
	wantSegment = "EOI, '..'"
	wantName    = "<string>, '*'"
	wantBracket = "'<string>[,<string>,...]', '<number>', ['start:end:steps'], '*'"
	wantStride  = "pos_number"
	wantTerm    = "decimal, from_current, from_root, boolean_true, boolean_false, null"
)
