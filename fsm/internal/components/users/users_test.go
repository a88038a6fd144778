package users_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// TestUserGeneration checks that a user keeps its generation when it is changed or restored, and that a new user
// with the same name gets another one.
func TestUserGeneration(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	generation := func(name string) uint64 { return l.M.Access().Users.Named(name).Generation() }
	l.SetUser("a", "on")
	first := generation("a")
	l.SetUser("a", "nopass")
	l.SetUser("b", "on")
	l.Restart()
	if generation("a") != first || generation("b") == first || generation(acl.Default) != 0 {
		t.Errorf("got generation %d, then %d; %d for another user, %d for the default user", first, generation("a"), generation("b"), generation(acl.Default))
	}
	l.Apply(nil, fsm.DeleteUsers("a"), fsm.SetUser("a", []string{"on"}))
	second := generation("a")
	if second == first {
		t.Error("a new user has the generation of the deleted one")
	}
	l.Apply(nil, fsm.ReplaceUsers(l.M.Access().Users))
	if generation("a") == second || generation(acl.Default) != 0 {
		t.Error("a loaded user has the generation of the previous one, or the default user has a new one")
	}
}

// TestUserIsRefused checks the errors for invalid users, that these change nothing, and which items CheckItem
// refuses.
func TestUserIsRefused(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for _, c := range []struct {
		name  string
		words []string
		want  string
	}{
		{"a", []string{"on", "~a", "+get"}, "+OK"},
		{"a", []string{"!" + strings.Repeat("a", 64)}, "-ERR Error in ACL SETUSER modifier '!" + strings.Repeat("a", 64) + "': The password you are trying to remove from the user does not exist"},
		{"a", []string{"allkeys", "~b"}, "-ERR Error in ACL SETUSER modifier '~b': Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of patterns"},
		{"a", []string{"fly"}, "-ERR Syntax error"},
		{"a", []string{"(", "+get"}, "-ERR Syntax error"},
		{"a b", []string{"on"}, "-ERR Usernames can't contain spaces or null characters"},
	} {
		if got := strings.TrimSpace(l.SetUser(c.name, c.words...)); got != c.want {
			t.Errorf("%s %q: got %s, want %s", c.name, c.words, got, c.want)
		}
	}
	if got := strings.Join(l.M.Access().Users.Named("a").Words(), " "); got != "on ~a resetchannels -@all +get" {
		t.Errorf("an invalid change has changed the user to %s", got)
	}
	for _, item := range [][]byte{fsm.SetUser("a", []string{"fly"}), fsm.SetUser("a b", nil), machine.Item("redraft-user", "a", "\xff"),
		machine.Item("redraft-users", "a", "\xff")} {
		if l.M.CheckItem(item) == nil {
			t.Errorf("CheckItem accepts %q", item)
		}
	}
	for _, item := range [][]byte{fsm.SetUser("a", []string{"allkeys", "~b"}), fsm.SetUser("a", []string{"+unheard", "+@unheard"}),
		fsm.ReplaceUsers(acl.New())} {
		if err := l.M.CheckItem(item); err != nil {
			t.Errorf("CheckItem(%q): got error %v", item, err)
		}
	}
}

// TestObserveAccess checks that the function of ObserveAccess is called for each change of users, and after a
// restore.
func TestObserveAccess(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	var calls []string
	l.M.ObserveAccess(func(earlier, now *fsm.Access) {
		var names []string
		for _, u := range now.Users.All() {
			names = append(names, u.Name())
		}
		if earlier.Users == now.Users {
			t.Error("the function was called although no user has changed")
		}
		calls = append(calls, strings.Join(names, ","))
	})
	l.SetUser("a", "on")
	l.SetUser("a", "fly")
	l.Do(reply.Discard, "set", "k", "v")
	l.Apply(nil, fsm.DeleteUsers("b"), fsm.SetUser("b", nil), fsm.DeleteUsers("a"))
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamRequirePass, Value: "x"}))
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamRequirePass, Value: "x"}))
	if want := []string{"a,default", "a,b,default", "b,default", "b,default"}; !slices.Equal(calls, want) {
		t.Errorf("got %q, want %q", calls, want)
	}
	image := l.Image()
	l.Apply(nil, fsm.DeleteUsers("b"))
	if err := l.M.Restore(bytes.NewReader(image)); err != nil || calls[len(calls)-1] != "b,default" {
		t.Errorf("after a restore: got %q, error %v", calls, err)
	}
}

// TestSnapshotWithoutUsers restores a snapshot of a version without users. The password of the default user is
// then that of the parameter requirepass.
func TestSnapshotWithoutUsers(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	w := snapshot.NewWriter(&b)
	w.Header()
	w.Aux("redraft-format", []byte("1"))
	w.Aux("redraft-parameter-"+fsm.ParamRequirePass, []byte("secret"))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	m := fsm.New()
	if err := m.Restore(&b); err != nil {
		t.Fatal(err)
	}
	u := m.Access().Users.Named(acl.Default)
	if u.NeedsNoAuth() || !u.CheckPassword([]byte("secret")) || !u.Unrestricted() {
		t.Errorf("got the default user %q", u.Words())
	}
}

// TestRequirePass checks that a change of requirepass sets the password of the default user, and that ACL SETUSER
// can change it again.
func TestRequirePass(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	set := func(password string) {
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamRequirePass, Value: password}))
	}
	user := func() *acl.User { return l.M.Access().Users.Named(acl.Default) }
	if !user().NeedsNoAuth() {
		t.Error("a new cluster needs a password")
	}
	set("x")
	if user().NeedsNoAuth() || !user().CheckPassword([]byte("x")) {
		t.Error("requirepass has not set the password")
	}
	l.SetUser(acl.Default, "nopass")
	set("x")
	if !user().NeedsNoAuth() {
		t.Error("setting requirepass to the same value has changed the user")
	}
	set("y")
	if user().NeedsNoAuth() || !user().CheckPassword([]byte("y")) {
		t.Error("a new requirepass has not set the password")
	}
	set("")
	if !user().NeedsNoAuth() {
		t.Error("an empty requirepass has not removed the password")
	}
}
