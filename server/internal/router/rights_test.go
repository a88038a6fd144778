package router

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/command"
)

// TestRenewRights: a command was authorized before ACL users changed. It may still run if the change does not concern its
// user.
func TestRenewRights(t *testing.T) {
	t.Parallel()
	table, err := command.NewTable(fsm.Commands()...)
	if err != nil {
		t.Fatal(err)
	}
	user := func(name string, generation uint64, rules string) *acl.User {
		u, _, err := acl.NewUser(name, generation, false).Set(strings.Fields(rules), table, false)
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	before := acl.New().With(user("u", 3, "on +get ~*"))
	for _, c := range []struct {
		change string
		now    *acl.Users
		same   bool
	}{
		{"another user is created", before.With(user("v", 9, "on")), true},
		{"the same rules are set", before.With(user("u", 3, "on +get ~*")), true},
		{"the rules change", before.With(user("u", 3, "on +get ~a")), false},
		{"the user is deleted", acl.New(), false},
		{"the user is deleted and created", before.With(user("u", 9, "on +get ~*")), false},
	} {
		a := Rights{User: "u", Generation: 3}
		a.Update(&fsm.Access{Users: before, Index: 5})
		if got := a.renew(&fsm.Access{Users: c.now, Index: 7}, 8); got != c.same {
			t.Errorf("%s: renew returned %v, want %v", c.change, got, c.same)
		}
		if want := map[bool]uint64{true: 8, false: 5}[c.same]; a.index() != want {
			t.Errorf("%s: index returned %d, want %d", c.change, a.index(), want)
		}
	}
	a := Rights{User: "u", Generation: 2}
	a.Update(&fsm.Access{Users: before})
	if a.Rules != nil {
		t.Error("a client of a deleted user got the rules of a new user with the same name")
	}
}
