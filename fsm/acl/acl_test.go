package acl

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
)

// testTable returns a table with a few commands of each kind.
func testTable(t testing.TB) *command.Table {
	t.Helper()
	key, two := command.OneKey(command.RO|command.Access), command.OneKey(command.OW|command.Insert)
	run := func() {}
	table, err := command.NewTable(
		&command.Spec{Name: "get", Usage: "key", Group: "string", Summary: "x", Since: "1.0.0", Flags: command.ReadOnly | command.Fast, Keys: key, Handler: run},
		&command.Spec{Name: "set", Usage: "key value", Group: "string", Summary: "x", Since: "1.0.0", Flags: command.Write, Keys: two, Handler: run},
		&command.Spec{Name: "copy", Usage: "source destination", Group: "generic", Summary: "x", Since: "1.0.0", Flags: command.Write,
			Keys: command.Keys(command.KeyAt(1, command.RO|command.Access), command.KeyAt(2, command.OW|command.Update)), Handler: run},
		&command.Spec{Name: "select", Usage: "index", Group: "connection", Summary: "x", Since: "1.0.0", Flags: command.Fast, Handler: run},
		&command.Spec{Name: "auth", Usage: "password", Group: "connection", Summary: "x", Since: "1.0.0", Flags: command.Fast | command.NoAuth, Handler: run},
		&command.Spec{Name: "secret", Group: "server", Summary: "x", Since: "1.0.0", Flags: command.Write | command.Internal, Handler: run},
		&command.Spec{Name: "publish", Usage: "channel message", Group: "pubsub", Summary: "x", Since: "1.0.0", Flags: command.PubSub | command.Fast, Handler: run,
			Channels: command.ChannelSpec{Flags: command.ChannelPublish, First: 1, Last: 1}},
		&command.Spec{Name: "subscribe", Usage: "channel [channel ...]", Group: "pubsub", Summary: "x", Since: "1.0.0", Flags: command.PubSub, Handler: run,
			Channels: command.ChannelSpec{Flags: command.ChannelSubscribe, First: 1, Last: -1}},
		&command.Spec{Name: "psubscribe", Usage: "pattern [pattern ...]", Group: "pubsub", Summary: "x", Since: "1.0.0", Flags: command.PubSub, Handler: run,
			Channels: command.ChannelSpec{Flags: command.ChannelSubscribe | command.ChannelPattern, First: 1, Last: -1}},
		&command.Spec{Name: "unsubscribe", Usage: "[channel [channel ...]]", Group: "pubsub", Summary: "x", Since: "1.0.0", Flags: command.PubSub, Handler: run,
			Channels: command.ChannelSpec{Flags: command.ChannelUnsubscribe, First: 1, Last: -1}},
		&command.Spec{Name: "config", Group: "server", Summary: "x", Since: "1.0.0", Sub: []*command.Spec{
			{Name: "get", Usage: "name", Summary: "x", Since: "1.0.0", Flags: command.Admin, Handler: run},
			{Name: "set", Usage: "name value", Summary: "x", Since: "1.0.0", Flags: command.Admin, Handler: run},
			{Name: "help", Summary: "x", Since: "1.0.0", Handler: run},
		}},
	)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// user returns a user with rules that are separated by spaces.
func user(t testing.TB, table *command.Table, rules string) *User {
	t.Helper()
	u, _, err := NewUser("u", 1, false).Set(strings.Fields(rules), table, false)
	if err != nil {
		t.Fatalf("%s: %v", rules, err)
	}
	return u
}

// TestCheck checks which commands users with different rules may run, and which argument is named if not.
func TestCheck(t *testing.T) {
	t.Parallel()
	table := testTable(t)
	for _, c := range []struct {
		rules, line string
		want        Decision
	}{
		{"", "get a", Decision{DeniedCommand, 0}},
		{"", "auth a", Decision{}},
		{"+get", "get a", Decision{DeniedKey, 1}},
		{"+get ~a", "get a", Decision{}},
		{"+get ~a", "get b", Decision{DeniedKey, 1}},
		{"+copy %R~a %W~b", "copy a b", Decision{}},
		{"+copy %R~a %W~b", "copy b a", Decision{DeniedKey, 1}},
		{"+copy %R~a %W~b", "copy a a", Decision{DeniedKey, 2}},
		{"+@all allkeys", "publish c m", Decision{DeniedChannel, 1}},
		{"+@all &c", "publish c m", Decision{}},
		{"+@all &c*", "subscribe c1 c2 d", Decision{DeniedChannel, 3}},
		{"+@all &c*", "psubscribe c* c1", Decision{DeniedChannel, 2}},
		{"+@all &c*", "psubscribe c*", Decision{}},
		{"+@all", "unsubscribe d", Decision{}},
		{"+@all", "unsubscribe", Decision{}},
		{"+@all", "subscribe", Decision{}},
		{"+select|1", "select 1", Decision{}},
		{"+select|1", "select 2", Decision{DeniedCommand, 0}},
		{"+select|1 -select", "select 1", Decision{DeniedCommand, 0}},
		{"+select|1 -@connection", "select 1", Decision{DeniedCommand, 0}},
		{"-@connection +select|1", "select 1", Decision{}},
		{"+config -config|set", "config get a", Decision{}},
		{"+config -config|set", "config set a b", Decision{DeniedCommand, 0}},
		{"-config|set +config", "config set a b", Decision{}},
		{"+@admin", "config set a b", Decision{}},
		{"+@admin", "config help", Decision{DeniedCommand, 0}},
		{"+@slow", "config help", Decision{}},
		{"+@slow -@admin", "config get a", Decision{DeniedCommand, 0}},
		{"+get (+set ~a)", "set a 1", Decision{}},
		{"+get (+set ~a)", "get a", Decision{DeniedKey, 1}},
		{"+copy ~a (+copy ~b)", "copy a b", Decision{DeniedKey, 2}},
		{"+copy ~a (+copy ~b)", "copy b b", Decision{}},
	} {
		args := [][]byte{}
		for w := range strings.FieldsSeq(c.line) {
			args = append(args, []byte(w))
		}
		spec, _ := table.Lookup(args)
		if got := user(t, table, c.rules).Check(spec, args); got != c.want {
			t.Errorf("%s, for a user of %q: %+v, want %+v", c.line, c.rules, got, c.want)
		}
	}
}

// TestCheckScript checks the errors of commands in scripts whose user lacks a permission.
func TestCheckScript(t *testing.T) {
	t.Parallel()
	table := testTable(t)
	u, _, err := NewUser("u", 1, false).Set([]string{"+get", "+publish", "~a", "&c"}, table, false)
	if err != nil {
		t.Fatal(err)
	}
	users := New().With(u)
	for _, c := range []struct{ user, line, want string }{
		{"u", "get a", ""},
		{"u", "get b", "ERR The user executing the script can't access at least one of the keys mentioned in the command arguments"},
		{"u", "set a 1", "ERR The user executing the script can't run this command or subcommand"},
		{"u", "publish d m", "ERR The user executing the script can't publish to the channel mentioned in the command"},
		{"gone", "get a", "ERR The user executing the script can't run this command or subcommand"},
		{"default", "set a 1", ""},
	} {
		var args [][]byte
		for w := range strings.FieldsSeq(c.line) {
			args = append(args, []byte(w))
		}
		spec, _ := table.Lookup(args)
		left := Unlimited
		if v, got := users.CheckScript(c.user, spec, args, &left); got != c.want || (v.Reason == Allowed) != (got == "") {
			t.Errorf("user %s, %s: got %q and %+v, want %q", c.user, c.line, got, v, c.want)
		}
	}
}

// TestInternalCommandsHaveNoRules checks that rules cannot name internal commands.
func TestInternalCommandsHaveNoRules(t *testing.T) {
	t.Parallel()
	if _, _, err := NewUser("u", 0, false).Set([]string{"+secret"}, testTable(t), false); err == nil {
		t.Error("+secret: got no error")
	}
}

// TestCaseOfFirstArguments checks that nodes agree on a rule whichever version of Go has built them.
func TestCaseOfFirstArguments(t *testing.T) {
	t.Parallel()
	table := testTable(t)
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{"abc", "ABC", true},
		{"λόγος", "ΛΌΓΟΣ", true},
		{"\u0264", "\uA7CB", false}, // a pair since Unicode 16
		{"\uFB05", "\uFB06", false}, // folded since Unicode 15.1
	} {
		s := user(t, table, "+select|"+c.a).selectors[0]
		if got := s.allows(table.Named("select"), [][]byte{[]byte("select"), []byte(c.b)}); got != c.same {
			t.Errorf("the rule for %+q allows %+q: got %t, want %t", c.a, c.b, got, c.same)
		}
		s = user(t, table, "+select|"+c.a+" +select|"+c.b).selectors[0]
		if got := s.firstArguments(table.Named("select")); (len(got) == 1) != c.same {
			t.Errorf("the rules for %+q and %+q: got %+q", c.a, c.b, got)
		}
	}
}

// TestRulesDoNotAccumulate checks that the number of a user's rules does not grow with each change.
func TestRulesDoNotAccumulate(t *testing.T) {
	t.Parallel()
	table := testTable(t)
	u := NewUser("u", 0, false)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	names := []string{"get", "set", "config", "config|get", "config|set", "@read", "@write", "@slow", "@fast", "@connection"}
	for range 2000 {
		rules := []string{sign(rnd.IntN(2) == 0) + names[rnd.IntN(len(names))]}
		if rnd.IntN(4) == 0 {
			rules = append(rules, fmt.Sprintf("+select|%d", rnd.IntN(3)))
		}
		var err error
		u, _, err = u.Set(rules, table, false)
		if err != nil {
			t.Fatal(err)
		}
		if n := len(u.selectors[0].commands); n > len(names)+4 {
			t.Fatalf("got %d rules, want at most %d: %v", n, len(names)+4, u.Words())
		}
	}
}

// TestRulesAgainstBits compares selectors with a model that has one bit for each command. The result must not
// depend on how rules are stored, or on which overridden rules are removed.
func TestRulesAgainstBits(t *testing.T) {
	t.Parallel()
	table := testTable(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	var specs []*command.Spec
	for _, s := range table.Public() {
		specs = append(append(specs, s), s.Sub...)
	}
	var names []string
	for _, s := range specs {
		names = append(names, s.FullName())
	}
	for _, c := range command.AnyCategory.Words() {
		names = append(names, "@"+c)
	}
	u, bits := NewUser("u", 0, false), map[*command.Spec]bool{}
	for range 5000 {
		allow, name := rnd.IntN(2) == 0, names[rnd.IntN(len(names))]
		if rnd.IntN(30) == 0 {
			name = "@all"
		}
		var err error
		u, _, err = u.Set([]string{sign(allow) + name}, table, false)
		if err != nil {
			t.Fatal(err)
		}
		category, _ := command.Category(strings.TrimPrefix(name, "@"))
		for _, s := range specs {
			if name == s.FullName() || name == "@all" || name[0] == '@' && s.AllCategories()&category != 0 {
				bits[s] = allow
				for _, sub := range s.Sub {
					bits[sub] = allow
				}
			}
		}
		for _, s := range specs {
			if got := u.selectors[0].allows(s, nil); got != bits[s] {
				t.Fatalf("%s after %s%s: %v, want %v; the rules are %v", s.FullName(), sign(allow), name, got, bits[s], u.Words())
			}
		}
		checkDescription(t, table, u)
	}
}

// checkDescription fails the test unless a user with the described rules has the same permissions.
func checkDescription(t testing.TB, table *command.Table, u *User) {
	t.Helper()
	text := u.Describe(table)
	again, _, err := NewUser("u", u.generation, false).Set(strings.Split(text, " "), table, false)
	if err != nil {
		t.Fatalf("the description %q of %v is refused: %v", text, u.Words(), err)
	}
	if text2 := again.Describe(table); text2 != text {
		t.Fatalf("%v is described as\n%s\nand that as\n%s", u.Words(), text, text2)
	}
	for i := range u.selectors {
		for _, s := range table.Public() {
			for _, s := range append([]*command.Spec{s}, s.Sub...) {
				if a, b := u.selectors[i].allows(s, nil), again.selectors[i].allows(s, nil); a != b {
					t.Fatalf("%s: allowed is %v for %v, but %v for its description %q", s.FullName(), a, u.Words(), b, text)
				}
			}
		}
	}
}

// TestPasswords checks which passwords a user accepts, and whether clients need one.
func TestPasswords(t *testing.T) {
	t.Parallel()
	u := user(t, testTable(t), "on >one >two")
	for password, want := range map[string]bool{"one": true, "two": true, "three": false, "": false} {
		if u.CheckPassword([]byte(password)) != want {
			t.Errorf("password %q: accepted is %v", password, !want)
		}
	}
	u = u.WithPassword("")
	if !u.CheckPassword([]byte("any")) || !u.NeedsNoAuth() {
		t.Error("user with nopass: a password is needed")
	}
	u = u.WithPassword("x")
	if u.CheckPassword([]byte("one")) || !u.CheckPassword([]byte("x")) || u.NeedsNoAuth() {
		t.Error("WithPassword: the new password is not accepted, or the old ones still are")
	}
	u = user(t, testTable(t), "nopass")
	if u.CheckPassword([]byte("x")) || u.NeedsNoAuth() {
		t.Error("disabled user: a password is accepted, or none is needed")
	}
}

// TestUsers adds and removes users. The sets of users before a change must remain as they are.
func TestUsers(t *testing.T) {
	t.Parallel()
	one := New()
	two := one.With(NewUser("b", 1, false)).With(NewUser("a", 2, false))
	if len(one.All()) != 1 || len(two.All()) != 3 || two.All()[0].Name() != "a" {
		t.Errorf("got %d and %d users, want 1 and 3", len(one.All()), len(two.All()))
	}
	three, n := two.Without("a", "b", "c", Default)
	if n != 2 || len(three.All()) != 1 || three.Named(Default) == nil || two.Named("a") == nil || three.Named("a") != nil {
		t.Errorf("removed %d users and kept %d, want 2 and 1; or the wrong ones", n, len(three.All()))
	}
}

// TestKeepsChannels checks whether a changed user may still use all channels that it could use before.
func TestKeepsChannels(t *testing.T) {
	t.Parallel()
	table := testTable(t)
	for _, c := range []struct {
		now, before string
		want        bool
	}{
		{"&*", "&a", true}, {"&a", "&*", false}, {"&a &b", "&a", true}, {"&a", "&a &b", false},
		{"(&a)", "&a", false}, {"", "&a", false}, {"", "", true}, {"(&*)", "&*", false}, {"&a &b", "&a (&b)", true},
	} {
		if got := user(t, table, c.now).KeepsChannels(user(t, table, c.before)); got != c.want {
			t.Errorf("KeepsChannels of %q after %q: got %v", c.now, c.before, got)
		}
	}
}

// checkWords fails the test unless ReadUser returns the same user from the words of u.
func checkWords(t testing.TB, u *User) {
	t.Helper()
	again, err := ReadUser(u.name, u.generation, AppendWords(nil, u.Words()))
	if err != nil {
		t.Fatalf("the words %q are refused: %v", u.Words(), err)
	}
	if !reflect.DeepEqual(again.Words(), u.Words()) || again.unrestricted != u.unrestricted || !slices.Equal(again.passwords, u.passwords) {
		t.Fatalf("words %q: read as %q", u.Words(), again.Words())
	}
	for i := range u.selectors {
		a, b := &u.selectors[i], &again.selectors[i]
		if !slices.Equal(a.keys, b.keys) || !slices.Equal(a.channels, b.channels) || !slices.Equal(a.commands, b.commands) ||
			a.allKeys != b.allKeys || a.allChannels != b.allChannels {
			t.Fatalf("words %q: selector %d differs after reading them as %q", u.Words(), i, again.Words())
		}
	}
}

// TestCanReadAllKeys: the same selector must allow the command, and reading all keys.
func TestCanReadAllKeys(t *testing.T) {
	t.Parallel()
	table := testTable(t)
	for rules, want := range map[string]bool{"+get ~*": true, "+get %R~*": true, "+get ~k*": false, "+get ~k %W~*": false, "~*": false} {
		if got := user(t, table, rules).CanReadAllKeys(table.Named("get"), [][]byte{[]byte("get"), []byte("k")}); got != want {
			t.Errorf("%s: got %v, want %v", rules, got, want)
		}
	}
}
