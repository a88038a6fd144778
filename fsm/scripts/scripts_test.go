package scripts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/lua"
)

func compile(t *testing.T, source string) *lua.Script {
	t.Helper()
	s, err := lua.Compile([]byte(source), false)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// TestCache adds more evaluated scripts than there is room for. The oldest must be removed, but no loaded script.
func TestCache(t *testing.T) {
	t.Parallel()
	var c Cache
	scripts := make([]*lua.Script, maxEvaluated+10)
	for i := range scripts {
		scripts[i] = compile(t, fmt.Sprint("return ", i))
		c.AddEvaluated(scripts[i], true)
		if i == 3 && !c.AddLoaded(scripts[i], true) {
			t.Fatal("a script could not be loaded")
		}
	}
	if loaded, evaluated := c.Counts(); loaded != 1 || evaluated != maxEvaluated {
		t.Errorf("%d loaded scripts, %d evaluated ones", loaded, evaluated)
	}
	for i, s := range scripts {
		if found := c.Find([]byte(strings.ToUpper(s.SHA))) == s; found != (i == 3 || i >= 10) {
			t.Errorf("script %d is in the cache: %v", i, found)
		}
	}
	var copied Cache
	for _, field := range c.Encode() {
		if err := copied.Decode(field); err != nil {
			t.Fatal(err)
		}
	}
	if !slices.Equal(copied.Encode(), c.Encode()) || copied.Bytes() != c.Bytes() {
		t.Error("a snapshot contains another cache")
	}
	if copied.Decode(c.Encode()[0]) == nil || copied.Decode("") == nil || copied.Decode("xreturn 1") == nil {
		t.Error("an invalid field was accepted")
	}
}

// TestLibraries changes a set of libraries. Earlier sets must stay as they were.
func TestLibraries(t *testing.T) {
	t.Parallel()
	e := lua.NewEngine()
	source := func(library, function string) []byte {
		return fmt.Appendf(nil, "#!lua name=%s\nredis.register_function('%s', function() end)", library, function)
	}
	empty := new(Libraries)
	one, _, err := empty.Load(e, source("b", "F"), false, false, nil)
	if err != nil {
		t.Fatal(err)
	}
	two, _, err := one.Load(e, source("a", "g"), false, true, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		libraries *Libraries
		names     string
	}{{empty, ""}, {one, "b"}, {two, "ab"}, {two.Without("b"), "a"}, {two.Without("c"), "ab"}} {
		names := ""
		for _, l := range c.libraries.All() {
			names += l.Name
		}
		if _, found := c.libraries.Find([]byte("f")); names != c.names || found != strings.Contains(names, "b") {
			t.Errorf("got the libraries %q, want %q; found the function f: %v", names, c.names, found)
		}
	}
	for _, c := range []struct {
		library, function string
		replace           bool
	}{{"b", "h", false}, {"c", "f", false}, {"a", "f", true}} {
		if _, _, err := two.Load(e, source(c.library, c.function), c.replace, false, nil); err == nil {
			t.Errorf("loaded %+v", c)
		}
	}
}
