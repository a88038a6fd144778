// Package acl implements access control lists: users, their rules, and the check that a user may run a command on its keys and
// channels. Messages, formats and decisions match Redis 7.0; a [Notation] and a [Wording] can select the Redis 8.6 variants. The
// database rules match Valkey 9.1.
//
//	alice, words, err := acl.NewUser("alice", id, false).Set([]string{"on", ">secret", "~cached:*", "+@read"}, table, false)
//	alice.Check(spec, args).Reason // acl.Allowed for GET cached:1
//
// A user has passwords, flags and selectors. A selector is a set of permissions that belong together: commands, keys, channels
// and databases. A command may run if at least one selector allows all of it. The first selector, the root, is written without
// parentheses.
//
// # Rules about commands
//
// A selector keeps its rules about commands in the order in which they were given, omitting rules that a later rule overrides: "-@all",
// "+@read", "-get", "+config|get". The last rule that covers a command decides. So the stored rules do not depend on the commands that this
// version has, and a node of an older version keeps rules about commands that it does not know. The list of all commands (command.Table) is
// needed for only two things: to reject unknown names in the rules that clients send, and to describe a user, because Redis 7.0 shows a
// summary of the allowed commands instead of the rules.
//
// # Formats
//
// Rules have two formats. ACL SETUSER and files contain modifiers as people write them, with plain passwords and in upper or lower
// case. User.Set and Load convert them to words: the same rules in lower case, with hashes instead of passwords, and with each
// parenthesis as a separate word. The log and snapshots contain words, which User.Change applies and User.Words returns.
//
// The types User and Users are immutable. Their methods return changed copies, so goroutines read them without a lock.
package acl

import (
	"slices"
	"strings"
)

// Default is the name of the user that a connection has until it authenticates. This user always exists.
const Default = "default"

// Users is an immutable list of all users.
type Users struct{ list []*User } // sorted by name

// New returns a list with the default user, who may do everything without a password.
func New() *Users { return &Users{[]*User{defaultUser()}} }

// All returns the users sorted by name. Callers must not change the slice.
func (l *Users) All() []*User { return l.list }

// Named returns the user with the given name, or nil.
func (l *Users) Named(name string) *User {
	if i, ok := l.find(name); ok {
		return l.list[i]
	}
	return nil
}

func (l *Users) find(name string) (int, bool) {
	return slices.BinarySearchFunc(l.list, name, func(u *User, name string) int { return strings.Compare(u.name, name) })
}

// With returns a list in which u is added or replaces the user of the same name.
func (l *Users) With(u *User) *Users {
	next := &Users{slices.Clone(l.list)}
	next.Add(u)
	return next
}

// Add does what With does, but changes l itself. It is only for a list that is not shared yet.
func (l *Users) Add(u *User) {
	if n := len(l.list); n == 0 || l.list[n-1].name < u.name {
		l.list = append(l.list, u) // the usual case: users are added in order
		return
	}
	if i, found := l.find(u.name); found {
		l.list[i] = u
	} else {
		l.list = slices.Insert(l.list, i, u)
	}
}

// Without returns a list without the named users, and how many of them existed. It never removes the default
// user.
func (l *Users) Without(names ...string) (*Users, int) {
	gone := setOf(names)
	list := slices.DeleteFunc(slices.Clone(l.list), func(u *User) bool { return u.name != Default && gone[u.name] })
	return &Users{list}, len(l.list) - len(list)
}
