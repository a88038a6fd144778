package fsm

import (
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/internal/components/users"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// Access contains the users at an index of the log.
type Access = machine.Access

// Access returns the users after the last entry.
func (m *Machine) Access() *Access { return m.core().Access() }

// ObserveAccess sets the function that is called, under the machine's lock, when users have changed; nil for none.
func (m *Machine) ObserveAccess(notify func(earlier, current *Access)) {
	m.core().ObserveAccess(notify)
}

// AllChannels reports whether new users may use all channels.
func (m *Machine) AllChannels() bool { return users.AllChannels(m.core().Settings()) }

// SetUser returns the item of an ACL SETUSER.
func SetUser(name string, words []string) []byte { return users.SetUser(name, words) }

// DeleteUsers returns the item of an ACL DELUSER.
func DeleteUsers(names ...string) []byte { return users.DeleteUsers(names...) }

// ReplaceUsers returns the item of an ACL LOAD, which replaces all users.
func ReplaceUsers(all *acl.Users) []byte { return users.ReplaceUsers(all) }
