package acl

import "github.com/redraftdb/redraft/fsm/command"

// AllowsKey reports whether one of the user's selectors grants the access in flags to a key, whatever the command. It is for commands that
// find their keys in the data. It subtracts its cost from budget; if budget is negative afterwards, the result is meaningless.
func (u *User) AllowsKey(key []byte, flags command.KeyFlags, budget *Budget) bool {
	if u.unrestricted {
		return true
	}
	for i := range u.selectors {
		if u.selectors[i].allowsKey(key, flags, budget) {
			return true
		}
	}
	return false
}
