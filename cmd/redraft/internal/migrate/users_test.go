package migrate

import (
	"strings"
	"testing"
)

func TestChangeFor(t *testing.T) {
	const all = " ~* &* +@all"
	for _, c := range []struct{ old, current, label, rules string }{
		{"user shop on #a ~k +get", "", "add", "reset resetchannels #a on ~k +get"},
		{"user shop on #a ~k +get", "user shop on #b ~k +get", "replace", "reset resetchannels #a on ~k +get"},
		{"user shop on #a ~k +get", "user shop on #a #b ~k +get", "replace", "reset resetchannels #a on ~k +get"},
		{"user shop on nopass +get", "user shop on +get", "replace", "reset resetchannels on nopass +get"},
		{"user shop on #a #b resetchannels alldbs +get", "user shop on sanitize-payload #b #a +get", "", ""},

		// The default user and the operator's user must keep working, and nobody may gain permissions.
		{"user default on #a" + all, "user default on #b" + all, "extend", "#a"},
		{"user default on #a" + all, "user default on #b #a" + all, "", ""},
		{"user default on nopass" + all, "user default on nopass" + all, "", ""},
		{"user default on #a" + all, "user default on nopass" + all, "keep", ""},
		{"user default on nopass" + all, "user default on #b" + all, "keep", ""},
		{"user default off #a" + all, "user default on #b" + all, "keep", ""},
		{"user default on #a ~* +get", "user default on #b" + all, "keep", ""},
		{"user operator on #a ~* +get", "user operator on #b" + all, "keep", ""},
		{"user operator on #a" + all, "user operator on #b" + all, "extend", "#a"},
	} {
		got, differs := changeFor(parseUser(c.old), []user{parseUser(c.current)}, "operator")
		if !differs {
			got = userChange{}
		}
		if got.label != c.label || strings.Join(got.rules, " ") != c.rules || strings.Contains(got.text, "#") {
			t.Errorf("%q and %q: got %+v, want %q with the rules %q and no hash in the text", c.old, c.current, got, c.label, c.rules)
		}
	}
}
