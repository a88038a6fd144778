package acl

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
)

// TestSummaryOfLaterCommands: a summary must keep the rules about commands that the table lacks. It names a command of a higher level only
// if a rule does, and such a command does not change the categories.
func TestSummaryOfLaterCommands(t *testing.T) {
	t.Parallel()
	later := &command.Spec{Name: "digest", Usage: "key", Group: "string", Summary: "x", Since: "8.4.0", Level: 9,
		Flags: command.ReadOnly, Keys: command.OneKey(command.RO), Handler: func() {}}
	table, err := command.NewTable(append(slices.Clone(testTable(t).All()), later)...)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range [][3]string{ // the rules, and their summaries at levels 8 and 9
		{"+get", "-@all +@read", "-@all +@read -digest"},
		{"+@all -digest", "+@all -digest", "+@all -digest"},
		{"+ASKING +cluster|syncslots", "-@all +asking +cluster|syncslots", "-@all +asking +cluster|syncslots"},
		{"+failover -@admin +vadd|k", "-@all -failover -vadd +vadd|k", "-@all -failover -vadd +vadd|k"},
	} {
		u, err := NewUser("u", 0, false).Change(strings.Fields(strings.ToLower(c[0])), false)
		if err != nil {
			t.Fatal(err)
		}
		for i, want := range c[1:] {
			if got := (Notation{Table: table, Level: uint64(8 + i)}).Selectors(u)[0].Commands; got != want {
				t.Errorf("%s at level %d: got %s, want %s", c[0], 8+i, got, want)
			}
		}
	}
}

// TestLaterFiles reads a file with a byte order mark, CR, comments and the rules of later servers. Both notations must write it back.
func TestLaterFiles(t *testing.T) {
	t.Parallel()
	table := testTable(t)
	users, err := Load("f", "\ufeff# users\ruser a on sanitize-payload DB=3,1,3 +asking (resetdbs +failover)\r\t# end\r", table, false)
	if err != nil {
		t.Fatal(err)
	}
	const want = "user a on sanitize-payload resetchannels db=1,3 -@all +asking (resetchannels resetdbs -@all +failover)\n"
	for _, n := range []Notation{{Table: table}, {Table: table, AsGiven: true}} {
		if got := n.Text(users); !strings.HasPrefix(got, want) {
			t.Errorf("got %s", got)
		}
	}
}
