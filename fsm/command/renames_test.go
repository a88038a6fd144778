package command

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestRenames(t *testing.T) {
	t.Parallel()
	spec := func(name string) *Spec {
		return &Spec{Name: name, Group: "server", Summary: "x", Since: "1.0.0", Handler: func() {}}
	}
	table, err := NewTable(spec("get"), spec("set"))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{ // what get, set, x and the empty name become, or the error
		``:                    "[get][set][x][]",
		`GET ""`:              "[][set][x][]",
		`get X`:               "[][set][GET][]",
		`get x x get`:         "[get][set][x][]",
		`get x set get x set`: "[SET][GET][x][]",
		`get "" set get`:      "[SET][][x][]",
		`failover ""`:         "[get][set][x][]",
		`get`:                 "argument must be",
		`get "x`:              "argument must be",
		`got x`:               "No such command",
		`"" x`:                "No such command",
		`get "" get x`:        "No such command",
		`cluster|syncslots x`: "No such command",
		`get set set x`:       "Target command name already exists",
		`get x set X`:         "Target command name already exists",

		strings.Repeat("get get ", maxRenames+1): "at most",
	} {
		r, err := ParseRenames(text, table)
		got := ""
		for name := range bytes.SplitSeq([]byte("get,set,x,"), []byte(",")) {
			got += fmt.Sprintf("%s", r.Translate([][]byte{name}))
		}
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) {
			t.Errorf("%.40s: got %s, want %s", text, got, want)
		}
	}
}

func TestRenamesBeyond(t *testing.T) {
	t.Parallel()
	for _, c := range [][3]string{
		{`a "" b x`, `B X A ""`, ""}, {`a "" b x`, ``, "A B"}, {``, `a ""`, ""}, {`a x`, `a y`, "A"}, {`a x`, `a ""`, ""}, {`a ""`, `a x`, "A"},
	} {
		r, err1 := ParseRenames(c[0], nil)
		other, err2 := ParseRenames(c[1], nil)
		if got := strings.Join(r.Beyond(other), " "); got != c[2] || err1 != nil || err2 != nil {
			t.Errorf("%q: got %q, %v, %v", c, got, err1, err2)
		}
	}
}
