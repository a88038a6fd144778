package acl

import (
	"strings"
	"testing"
)

// FuzzRules applies arbitrary rules. The words of the resulting user must produce the same user, and its
// description a user with the same permissions.
func FuzzRules(f *testing.F) {
	for _, line := range []string{
		"on nopass ~* &* +@all", "off >a <a", "+get -set +config|get -config|set +select|0 +SELECT|1", "%R~a %W~a %RW~* %RW ~",
		"(+get ~a) ( +set ~b ) ()", "reset (~\"a b\")", "-@all +@read -@write -get", "#00 !00", "&a &b resetchannels &c allchannels",
		"skip-sanitize-payload sanitize-payload clearselectors", "(+@all -config) nocommands allkeys resetkeys",
	} {
		f.Add(line, false)
	}
	table := testTable(f)
	f.Fuzz(func(t *testing.T, line string, channels bool) {
		u, words, err := NewUser("u", 7, channels).Set(strings.Split(line, " "), table, channels)
		if err != nil {
			if u != nil || words != nil {
				t.Fatal("Set returns an error, but also a user or words")
			}
			return
		}
		if err := Validate(words); err != nil {
			t.Fatalf("Set returns invalid words %q: %v", words, err)
		}
		same, err := NewUser("u", 7, channels).Change(words, channels)
		if err != nil || strings.Join(same.Words(), "\x00") != strings.Join(u.Words(), "\x00") {
			t.Fatalf("%q: the words give %q, the rules %q: %v", line, same.Words(), u.Words(), err)
		}
		checkWords(t, u)
		for _, spec := range table.Public() {
			u.Check(spec, [][]byte{[]byte(spec.Name), []byte("a"), []byte("b")})
		}
		// As in Redis, a description can be misread if a selector contains quotes or
		// parentheses, or if "*" is one of several patterns.
		if text := u.Describe(table); text == strings.TrimPrefix(summarized(table).line(u), "user u ") {
			checkDescription(t, table, u)
		}
	})
}

// FuzzFile loads arbitrary ACL files. Saving and loading the users again must not change them.
func FuzzFile(f *testing.F) {
	f.Add("user a on +get ~a (+set ~b)\nuser default off\n")
	f.Add("user a on\n\nuser a off (\n# x\nuser b\t+x")
	f.Add(`user a "+select|1\x20on" +select|a` + "\tb" + ` ("+select|a\nb)")`)
	f.Add("user a (~\"a\\\"b\" ~'x' +get)")
	table := testTable(f)
	f.Fuzz(func(t *testing.T, text string) {
		users, err := Load("file", text, table, false)
		if err != nil {
			return
		}
		again, err := Load("file", users.Text(table), table, false)
		if err != nil {
			t.Fatalf("%q: saved as %q, which Load refuses: %v", text, users.Text(table), err)
		}
		if a, b := users.Text(table), again.Text(table); a != b {
			t.Fatalf("saved as %q, and after loading that as %q", a, b)
		}
	})
}

// FuzzUser decodes arbitrary bytes as a user. Encoding the user must give an equal one.
func FuzzUser(f *testing.F) {
	f.Add("u", AppendWords(nil, defaultUser().Words()))
	f.Add("u", AppendWords(nil, []string{"(", ")", "(", "+get", ")"}))
	f.Fuzz(func(t *testing.T, name string, b []byte) {
		u, err := ReadUser(name, 3, b)
		if err == nil {
			checkWords(t, u)
		}
	})
}
