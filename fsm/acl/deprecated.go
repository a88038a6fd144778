package acl

import "github.com/redraftdb/redraft/fsm/command"

// Verdict is the former name of a type.
//
// Deprecated: Use [Decision].
type Verdict = Decision

// Command is the former name of a constant.
//
// Deprecated: Use [DeniedCommand].
const Command = DeniedCommand

// Key is the former name of a constant.
//
// Deprecated: Use [DeniedKey].
const Key = DeniedKey

// Channel is the former name of a constant.
//
// Deprecated: Use [DeniedChannel].
const Channel = DeniedChannel

// Blank returns a user without any rules.
//
// Deprecated: Use [NewUser].
func Blank(name string, born uint64, channels bool) *User { return NewUser(name, born, channels) }

// Sound returns an error if words are not valid rules.
//
// Deprecated: Use [Validate].
func Sound(words []string) error { return Validate(words) }

// ReachError returns the error for an option of SORT that reads keys which the user may not read.
//
// Deprecated: Use [DynamicKeysError].
func ReachError(option string) string { return DynamicKeysError(option) }

// Accepts reports whether a password authenticates the user.
//
// Deprecated: Use [User.CheckPassword].
func (u *User) Accepts(password []byte) bool { return u.CheckPassword(password) }

// Born distinguishes users that had the same name at different times.
//
// Deprecated: Use [User.Generation].
func (u *User) Born() uint64 { return u.Generation() }

// Reborn returns a copy of the user with another generation.
//
// Deprecated: Use [NewUser], and give it the rules.
func (u *User) Reborn(born uint64) *User {
	next := *u
	next.generation = born
	return &next
}

// Free reports whether the user may do everything.
//
// Deprecated: Use [User.Unrestricted].
func (u *User) Free() bool { return u.Unrestricted() }

// Open reports whether connections may use this user without authenticating.
//
// Deprecated: Use [User.NeedsNoAuth].
func (u *User) Open() bool { return u.NeedsNoAuth() }

// Judge decides whether the user may run a command.
//
// Deprecated: Use [User.Check].
func (u *User) Judge(spec *command.Spec, args [][]byte) Decision { return u.Check(spec, args) }

// ReadsAll reports whether the user may run a command and read every key with it.
//
// Deprecated: Use [User.CanReadAllKeys].
func (u *User) ReadsAll(spec *command.Spec, args [][]byte) bool { return u.CanReadAllKeys(spec, args) }

// JudgeScript decides whether a script that runs as a user may run a command.
//
// Deprecated: Use [Users.CheckScript].
func (l *Users) JudgeScript(user string, spec *command.Spec, args [][]byte) (v Decision, problem string) {
	left := Unlimited
	return l.CheckScript(user, spec, args, &left)
}
