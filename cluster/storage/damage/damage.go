// Package damage distinguishes damaged files from other failures.
//
// A file is damaged if its bytes cannot be the ones that were written, or if the disk can no longer read them. A missing permission, for
// example, says nothing about the content, and is not damage. The difference matters when a node starts: with a damaged file it fetches its
// data from the other nodes, and with any other error it does not start.
package damage

import (
	"errors"
	"fmt"
	"io"
	"syscall"
)

// Error says that a file is damaged, or missing.
type Error struct {
	File string // its path; empty until [In] sets it
	Why  string
}

// Error returns the file and what is wrong with it.
func (e *Error) Error() string {
	if e.File == "" {
		return e.Why
	}
	return e.File + ": " + e.Why
}

// New returns an error that says what is wrong with a file.
func New(file, format string, args ...any) *Error {
	return &Error{File: file, Why: fmt.Sprintf(format, args...)}
}

// Errorf returns an *Error without a file, for code that reads bytes and does not know which file they are from.
func Errorf(format string, args ...any) error { return &Error{Why: fmt.Sprintf(format, args...)} }

// FromRead converts a read error to an *Error if it indicates damage: an unreadable sector, or an early end of file. It returns other
// errors unchanged.
func FromRead(err error) error {
	if errors.Is(err, syscall.EIO) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return Errorf("%v", err)
	}
	return err
}

// In adds the file's path to a read error that indicates damage; see [FromRead]. It returns other errors unchanged.
func In(file string, err error) error {
	var bad *Error
	if errors.As(FromRead(err), &bad) && bad.File == "" {
		return &Error{File: file, Why: bad.Why}
	}
	return err
}
