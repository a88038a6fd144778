package session

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/tracking"
)

// TestRemembered checks which commands of a transaction are remembered for client-side caching. In want, R means that the keys of
// the command are remembered.
func TestRemembered(t *testing.T) {
	t.Parallel()
	table, rules, err := NewTable(ClientCommands(), nil)
	if err != nil {
		t.Fatal(err)
	}
	var f finder
	for _, c := range []struct {
		client *tracking.Client
		queue  string
		want   string
	}{
		{nil, "get a; get b", ""},
		{&tracking.Client{}, "get a; set a 1; get b", "R-R"},
		{&tracking.Client{OptIn: true}, "get a; client caching yes; get b; get c", "--RR"},
		{&tracking.Client{OptOut: true}, "get a; client caching no; get b; get c", "R---"},
		{&tracking.Client{}, "get a; client tracking off; get b", "R--"},
		{&tracking.Client{Bcast: true}, "get a", "-"},
	} {
		var multi transaction
		for line := range strings.SplitSeq(c.queue, ";") {
			args, _ := command.SplitLine([]byte(line))
			e, text := f.lookup(table, args)
			if text != "" {
				t.Fatal(text)
			}
			multi.queue = append(multi.queue, queued{Info: e, args: args})
		}
		got, s := "", &caching{rules: rules, client: &router.Client{Tracks: c.client}}
		for _, marked := range s.remembered(&multi) {
			got += map[bool]string{true: "R", false: "-"}[marked]
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.queue, got, c.want)
		}
	}
}
