package main

//lint:file-ignore SA1019 this file tests the deprecated names

import (
	"errors"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/server"
)

// TestDeprecated uses the deprecated names that do more than pass their arguments on.
func TestDeprecated(t *testing.T) {
	args := [][]byte{[]byte("a"), []byte("7"), []byte("a")}
	head, _, err := logitem.Read(fsm.AppendItemOf(nil, &fsm.Origin{Node: "n", Session: 2}, true, 3, args), nil)
	if err != nil || head.DB != 3 || !head.Tracked || head.Author == nil || head.Author.Session != 2 {
		t.Errorf("the item of AppendItemOf has the header %+v, %v", head, err)
	}

	pack := value.New(nil).Append(nil, args...)
	if b := pack.Bytes(); !value.Valid(b) || value.Valid(b[:len(b)-1]) {
		t.Error("Valid does not tell a whole listpack from a part of one")
	}
	list := value.SmallList(new(value.Memory), pack, value.ListLimits{})
	for element, want := range map[string]int{"a": 0, "7": 1, "b": -1} {
		if got := list.Find([]byte(element)); got != want {
			t.Errorf("Find(%q) = %d, want %d", element, got, want)
		}
	}

	user := acl.Blank("u", 1, false)
	if next := user.Reborn(2); user.Born() != 1 || next.Born() != 2 || next.Name() != "u" {
		t.Errorf("Reborn has made generation %d of %q from generation %d", next.Born(), next.Name(), user.Born())
	}

	c := server.NewConfig()
	if err := c.Set("no-such-name", "1"); !errors.Is(err, server.ErrUnknownParameter) {
		t.Errorf("setting an unknown parameter: %v", err)
	}
	if seeds := c.Seeds(); seeds[slices.Index(seeds, "databases")+1] != "16" || server.CheckTLS(c) != nil {
		t.Errorf("the default configuration has the seeds %q, and CheckTLS returns %v", seeds, server.CheckTLS(c))
	}
}
