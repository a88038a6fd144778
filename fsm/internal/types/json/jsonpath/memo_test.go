package jsonpath

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

// array returns the text of an array of n elements.
func array(n int, element func(i int) string) string {
	elements := make([]string, n)
	for i := range elements {
		elements[i] = element(i)
	}
	return "[" + strings.Join(elements, ",") + "]"
}

func mustParse(t *testing.T, path, text string) (*Path, document.Node) {
	t.Helper()
	p, err := Parse([]byte(path), new(module.Tally))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	root, err := document.Parse([]byte(text), new(module.Tally))
	if err != nil {
		t.Fatal(err)
	}
	return p, root
}

// TestFiltersScale: four times the values take about four times the work.
func TestFiltersScale(t *testing.T) {
	work := func(path string, n int) module.Tally {
		items := array(n, func(i int) string { return fmt.Sprintf(`{"id":%d}`, i) })
		ids := array(n, func(i int) string { return fmt.Sprint(-1 - i) })
		p, root := mustParse(t, path, fmt.Sprintf(`{"items":%s,"ids":%s,"last":{"limit":5}}`, items, ids))
		var m module.Tally
		p.WithShortcuts().Select(root, &m, func(document.Node) {})
		return m
	}
	for _, path := range []string{
		"$.items[?@.id==$..limit]", "$.items[?@.id==$.ids[*]]", "$.items[?$.ids[*]!=@.id]", "$.items[?@.id<$.ids[*]]",
		"$.items[?@.id==$.ids[?@==-7]]", "$.items[?$..none]", "$.items[?$.ids[*]==7]", "$.items[?$.ids==$.ids]",
		"$[?$.ids[*]==$.items[*].id]", "$[?@[*].id>@[*].none]",
	} {
		if small, large := work(path, 200), work(path, 800); large > 6*small {
			t.Errorf("%s: the work grows from %d to %d", path, small, large)
		}
	}
}

// TestShortcutsSelectTheSame also runs out of room, for some terms or for all.
func TestShortcutsSelectTheSame(t *testing.T) {
	values := strings.Fields(`null true false 0 -0.0 1 1.0 1.5 -3 7 9007199254740992 9007199254740993 9007199254740992.0
		18446744073709551615 "" "a" "ab" "^a" "(" "b" [] [1] [1.0] {} {"x":1} {"x":"a"}`)
	terms := strings.Fields(`@ @.x @[*] @..* $.a[*] $.b[*] $.b[0] $..x $.none $.b $.b[?@>0] @[?@==$[0]] @[?@<$[*]] $.b[?@==$.a[*]] 1 "a"`)
	operators := strings.Fields("== != < <= > >= =~")
	r := rand.New(rand.NewPCG(1, 1))
	pick := func(choices []string) string { return choices[r.IntN(len(choices))] }
	value := func(int) string { return pick(values) }
	child := func(i int) string {
		if r.IntN(4) == 0 {
			return array(r.IntN(14), value)
		}
		return value(i)
	}
	for range 3000 {
		path := fmt.Sprintf("$.a[?%s %s %s %s]", pick(terms), pick(operators), pick(terms), pick([]string{"", "", "&& " + pick(terms)}))
		text := fmt.Sprintf(`{"a":%s,"b":%s}`, array(24, child), array(r.IntN(10), value))
		p, root := mustParse(t, path, text)
		selected := func(w walker) (locations string) {
			w.root = root
			w.meter = new(module.Tally)
			w.visit = func(at document.Location, _ document.Node) bool {
				locations += fmt.Sprint(at[1].Index, " ")
				return true
			}
			w.walk(root, p.segments)
			return locations
		}
		want := selected(walker{})
		for _, room := range []int{maxKept, 5} {
			if got := selected(walker{shortcuts: true, room: room}); got != want {
				t.Fatalf("%s in %s, with room for %d: got %s, want %s", path, text, room, got, want)
			}
		}
	}
}
