package fsm

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

// randomUserItem returns an item that changes users or parameters of users. Some contain errors.
func randomUserItem(rnd *rand.Rand) []byte {
	words := []string{"on", "off", "nopass", "resetpass", "#" + strings.Repeat("a", 64), "!" + strings.Repeat("a", 64), "~k*", "%R~*",
		"%RW~*", "allkeys", "resetkeys", "&c", "allchannels", "resetchannels", "+@all", "-@all", "+get", "-get", "+config|get", "+select|0",
		"-@read", "+@unheard", "clearselectors", "reset", "sanitize-payload", "skip-sanitize-payload"}
	names := []string{acl.Default, "a", "b", "c"}
	name := names[rnd.IntN(len(names))]
	var rules []string
	for range rnd.IntN(5) {
		if w := words[rnd.IntN(len(words))]; rnd.IntN(6) == 0 && strings.ContainsAny(w[:1], "~%&+-") {
			rules = append(rules, "(", w, ")")
		} else {
			rules = append(rules, w)
		}
	}
	switch rnd.IntN(8) {
	case 0:
		return DeleteUsers(names[1+rnd.IntN(3)], "a")
	case 1:
		return SetParameters(Setting{ParamRequirePass, []string{"", "secret"}[rnd.IntN(2)]},
			Setting{ParamChannels, []string{"allchannels", "resetchannels"}[rnd.IntN(2)]})
	case 2:
		users := acl.New()
		if u, err := acl.NewUser(name, 0, false).Change(rules, false); err == nil {
			users = users.With(u)
		}
		return ReplaceUsers(users)
	}
	return SetUser(name, rules)
}

// setUser applies an item of ACL SETUSER and returns the reply.
func (l *testLog) setUser(name string, words ...string) string {
	var out reply.Recorder
	l.apply([]reply.Sink{&out}, SetUser(name, words))
	return out.String()
}

// TestUserGeneration checks that a user keeps its generation when it is changed or restored, and that a new user
// with the same name gets another one.
func TestUserGeneration(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	generation := func(name string) uint64 { return l.m.Access().Users.Named(name).Generation() }
	l.setUser("a", "on")
	first := generation("a")
	l.setUser("a", "nopass")
	l.setUser("b", "on")
	l.restart()
	if generation("a") != first || generation("b") == first || generation(acl.Default) != 0 {
		t.Errorf("got generation %d, then %d; %d for another user, %d for the default user", first, generation("a"), generation("b"), generation(acl.Default))
	}
	l.apply(nil, DeleteUsers("a"), SetUser("a", []string{"on"}))
	if second := generation("a"); second == first {
		t.Error("a new user has the generation of the deleted one")
	} else if l.apply(nil, ReplaceUsers(l.m.Access().Users)); generation("a") == second || generation(acl.Default) != 0 {
		t.Error("a loaded user has the generation of the previous one, or the default user has a new one")
	}
}

// TestUserIsRefused checks the errors for invalid users, that these change nothing, and which items CheckItem
// refuses.
func TestUserIsRefused(t *testing.T) {
	t.Parallel()
	l := newLog(t)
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
		if got := strings.TrimSpace(l.setUser(c.name, c.words...)); got != c.want {
			t.Errorf("%s %q: got %s, want %s", c.name, c.words, got, c.want)
		}
	}
	if got := strings.Join(l.m.Access().Users.Named("a").Words(), " "); got != "on ~a resetchannels -@all +get" {
		t.Errorf("an invalid change has changed the user to %s", got)
	}
	for _, item := range [][]byte{SetUser("a", []string{"fly"}), SetUser("a b", nil), item(nameSetUser, "a", "\xff"), item(nameUsers, "a", "\xff")} {
		if l.m.CheckItem(item) == nil {
			t.Errorf("CheckItem accepts %q", item)
		}
	}
	for _, item := range [][]byte{SetUser("a", []string{"allkeys", "~b"}), SetUser("a", []string{"+unheard", "+@unheard"}), ReplaceUsers(acl.New())} {
		if err := l.m.CheckItem(item); err != nil {
			t.Errorf("CheckItem(%q): got error %v", item, err)
		}
	}
}

// TestObserveAccess checks that the function of ObserveAccess is called for each change of users, and after a
// restore.
func TestObserveAccess(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	var calls []string
	l.m.ObserveAccess(func(earlier, now *Access) {
		var names []string
		for _, u := range now.Users.All() {
			names = append(names, u.Name())
		}
		if earlier.Users == now.Users {
			t.Error("the function was called although no user has changed")
		}
		calls = append(calls, strings.Join(names, ","))
	})
	l.setUser("a", "on")
	l.setUser("a", "fly")
	l.do(reply.Discard, "set", "k", "v")
	l.apply(nil, DeleteUsers("b"), SetUser("b", nil), DeleteUsers("a"))
	l.apply(nil, SetParameters(Setting{ParamRequirePass, "x"}))
	l.apply(nil, SetParameters(Setting{ParamRequirePass, "x"}))
	if want := []string{"a,default", "a,b,default", "b,default", "b,default"}; !slices.Equal(calls, want) {
		t.Errorf("got %q, want %q", calls, want)
	}
	image := l.image()
	l.apply(nil, DeleteUsers("b"))
	if err := l.m.Restore(bytes.NewReader(image)); err != nil || calls[len(calls)-1] != "b,default" {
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
	w.Aux(auxFormat, []byte("1"))
	w.Aux(auxParameter+ParamRequirePass, []byte("secret"))
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	m := New()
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
	l := newLog(t)
	set := func(password string) { l.apply(nil, SetParameters(Setting{ParamRequirePass, password})) }
	user := func() *acl.User { return l.m.Access().Users.Named(acl.Default) }
	if !user().NeedsNoAuth() {
		t.Error("a new cluster needs a password")
	}
	set("x")
	if user().NeedsNoAuth() || !user().CheckPassword([]byte("x")) {
		t.Error("requirepass has not set the password")
	}
	l.setUser(acl.Default, "nopass")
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
