package output

import (
	"bytes"
	"slices"
)

// scriptErrorMark replaces the leading "-" when a script's error is relayed to the client's node. This stops that node from mistaking the
// error for a cluster failure. No command can produce the mark, because errors never contain a line break.
const scriptErrorMark = "-\r="

// MarkScriptError marks the reply of a script if it is an error, and returns other replies as they are.
func MarkScriptError(reply []byte) []byte {
	if len(reply) == 0 || reply[0] != '-' {
		return reply
	}
	return slices.Concat([]byte(scriptErrorMark), reply[1:])
}

// IsMarkedScriptError reports whether a reply from another node was marked by MarkScriptError.
func IsMarkedScriptError(reply []byte) bool { return bytes.HasPrefix(reply, []byte(scriptErrorMark)) }

// UnmarkScriptError undoes MarkScriptError. reply must have the mark.
func UnmarkScriptError(reply []byte) []byte {
	return slices.Concat([]byte("-"), reply[len(scriptErrorMark):])
}
