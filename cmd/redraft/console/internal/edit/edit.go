// Package edit changes and deletes values for the console, as an ordinary client.
//
// [Read] returns a value together with its version. [Save] and [Delete] take that version, and change nothing if the value's version is
// different by then. They check the version between WATCH and EXEC, so no other write can come in between. A form that is submitted twice
// also fails this check.
package edit

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// MaxBytes is the length of the longest value that can be edited.
const MaxBytes = 256 << 10

// attempts is how many times a change is tried while other elements of its key keep changing.
const attempts = 5

// A Rejection explains to the viewer why nothing was changed.
type Rejection string

func (r Rejection) Error() string { return string(r) }

// The rejections.
const (
	ErrChanged  Rejection = "Someone else changed the value in the meantime. Your change was not made."
	ErrGone     Rejection = "The value no longer exists. Nothing was changed."
	ErrBusy     Rejection = "Other clients keep changing this key. Your change was not made; try again, or use the prompt."
	ErrTooLarge Rejection = "The console cannot edit values larger than 256 KiB. Use redis-cli."
	ErrType     Rejection = "The console cannot make this change to a key of this type."
)

// A Target is a key, or one of its elements.
type Target struct {
	Key     string
	Element *string // as in observe.Row; nil for the whole key
}

// A Value is the current state of a Target.
type Value struct {
	Type    string // the type of the key
	Text    string // the content of a string, a JSON document or an element; for a sorted set, the score
	Cut     bool   // Text is only the beginning
	Version string

	unreadable error // why Text is missing
}

// CheckEditable returns a Rejection if Save would not replace the value.
func (v Value) CheckEditable(t Target) error {
	switch {
	case !CanSave(v.Type, t.Element != nil):
		return ErrType
	case v.unreadable != nil:
		return v.unreadable
	case v.Cut:
		return ErrTooLarge
	}
	return nil
}

// CanSave reports whether Save works for a whole key of a type, or for one of its elements.
func CanSave(keyType string, element bool) bool { return accessTo(keyType, element).save != nil }

// Read returns the value of a target. The version of a whole key depends only on its type, unless the key is a string or a
// JSON document.
func Read(c *observe.Conn, t Target) (Value, error) {
	kind, err := c.Do(MaxBytes, "TYPE", t.Key)
	if err != nil {
		return Value{}, err
	}
	a := accessTo(kind.Text, t.Element != nil)
	if kind.Text == "none" {
		return Value{}, ErrGone
	} else if a.read == nil {
		return Value{}, ErrType
	}
	found, err := a.read(c, t)
	if a.readIsOptional && observe.Refused(err, "NOPERM") {
		return Value{Type: kind.Text, Version: "unreadable", unreadable: err}, nil
	}
	if err == nil && found.Kind == observe.NullReply {
		err = ErrGone
	}
	var length observe.Reply
	if err == nil && a.length != "" {
		length, err = c.Do(MaxBytes, a.length, t.Key)
	}
	version := sha256.Sum256(fmt.Appendln(nil, kind.Text, length.Text, found.Omitted, found.Text))
	return Value{Type: kind.Text, Text: found.Text, Cut: found.Omitted > 0, Version: fmt.Sprintf("%x", version)}, err
}

// Save replaces the value of a target. It preserves the TTL of the key, and of a hash field.
func Save(c *observe.Conn, t Target, version, text string) error {
	return change(c, t, version, func(old Value) ([]command, error) {
		if err := old.CheckEditable(t); err != nil || text == old.Text {
			return nil, err
		}
		return accessTo(old.Type, t.Element != nil).save(c, t, text)
	})
}

// Delete deletes a target.
func Delete(c *observe.Conn, t Target, version string) error {
	return change(c, t, version, func(old Value) ([]command, error) { return accessTo(old.Type, t.Element != nil).remove(t), nil })
}

// change runs the commands that plan returns, if the target still has the given version. After an error other than a Rejection, c may be
// inside a transaction, and must be closed.
func change(c *observe.Conn, t Target, version string, plan func(old Value) ([]command, error)) error {
	for range attempts {
		if _, err := c.Do(0, "WATCH", t.Key); err != nil {
			return err
		}
		old, err := Read(c, t)
		if err != nil {
			return err
		} else if old.Version != version {
			return ErrChanged
		}
		commands, err := plan(old)
		if err == nil {
			err = transact(c, commands)
		}
		if !errors.Is(err, ErrBusy) {
			return err
		}
	}
	return ErrBusy
}

// transact runs commands in a transaction. It sends them one by one: if MULTI were refused, a pipeline would run them outside a
// transaction.
func transact(c *observe.Conn, commands []command) (err error) {
	var reply observe.Reply
	for _, words := range slices.Concat([]command{{"MULTI"}}, commands, []command{{"EXEC"}}) {
		reply, err = c.Do(0, words...)
		if err != nil {
			return err
		}
	}
	if reply.Kind == observe.NullReply {
		return ErrBusy
	}
	for _, result := range reply.Elements {
		if result.Kind == observe.ErrorReply {
			return observe.Refusal(result.Text)
		}
	}
	return nil
}
