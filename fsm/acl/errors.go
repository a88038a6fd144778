package acl

import (
	"errors"
	"strings"
)

// Errors in rules, with Redis' messages.
var (
	errUnknown = errors.New("Unknown command or category name in ACL")
	errSyntax  = errors.New("Syntax error")
	errHash    = errors.New("The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters")
	errNested  = errors.New("Allowing first-arg of a subcommand is not supported")

	errDatabaseRange = errors.New("The provided database ID is out of range")

	// These errors depend on the user's current rules.
	errAfterAllKeys = errors.New("Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have " +
		"any effect. Try 'resetkeys' to start with an empty list of patterns")
	errAfterAllChannels = errors.New("Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does not have " +
		"any effect. Try 'resetchannels' to start with an empty list of channels")
	errNoPassword = errors.New("The password you are trying to remove from the user does not exist")
)

// ModifierError says which modifier of ACL SETUSER is invalid, and why.
type ModifierError struct {
	Modifier string // as it was written; the words of a selector are joined by spaces
	Err      error
}

func (e *ModifierError) Error() string {
	text, _, _ := strings.Cut(e.Modifier, "\x00") // as in C, a zero byte ends the text
	return "Error in ACL SETUSER modifier '" + text + "': " + e.Err.Error()
}

func (e *ModifierError) Unwrap() error { return e.Err }

// UnmatchedError says that the parenthesis of a selector is not closed.
type UnmatchedError struct{ Start string }

func (e *UnmatchedError) Error() string {
	return "Unmatched parenthesis in acl selector starting at '" + e.Start + "'."
}

// hasSpace reports whether text contains white space, as C defines it, or NUL. Names and patterns must not contain either.
func hasSpace(text string) bool { return strings.ContainsAny(text, " \t\n\v\f\r\x00") }

// ValidName reports whether name is a valid user name.
func ValidName(name string) bool { return !hasSpace(name) }
