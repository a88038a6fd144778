package machinetest

import (
	"regexp"
	"strconv"
	"strings"
)

var workFigures = regexp.MustCompile(`: at least \d+ units, and the limit is \d+`)

// WithoutFigures removes the figures that follow ErrTooMuchWork.
func WithoutFigures(text string) string { return workFigures.ReplaceAllString(text, "") }

// IsTooMuchWork reports whether an error, or a recorded reply, is ErrTooMuchWork.
func IsTooMuchWork(text string) bool {
	text = WithoutFigures(text)
	return text == ErrTooMuchWork || text == "-"+ErrTooMuchWork+"\n"
}

// Bulk returns the string in a recorded reply. ok is false if the reply is not a string.
func Bulk(answer string) (s string, ok bool) {
	if !strings.HasPrefix(answer, `"`) {
		return "", false
	}
	s, err := strconv.Unquote(strings.TrimSpace(answer))
	return s, err == nil
}

// Unquote returns the string in a line of a recorded reply.
func Unquote(line string) (string, bool) {
	s, err := strconv.Unquote(strings.TrimSpace(line))
	return s, err == nil
}
