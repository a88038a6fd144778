package usage

import (
	"strings"
	"testing"
)

// TestParse checks the syntax and the arguments of usage lines. The arguments are compared as text, written by
// Format.
func TestParse(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ line, syntax, tree string }{
		{"", "", ""},
		{"key", "key", "key:key"},
		{"  key   value  ", "key value", "key:key, value:string"},
		{"key [key ...]", "key [key ...]", "key:key multiple"},
		{"[key [key ...]]", "[key [key ...]]", "key:key optional multiple"},
		{"field value [field value ...]", "field value [field value ...]",
			"field_value:block multiple (field:string, value:string)"},
		{"a b [b ...]", "a b [b ...]", "a:string, b:string multiple"},
		{"[A x|B]", "[A x | B]", `x_b:oneof optional (x:string token="A", b:pure-token token="B")`},
		{"COUNT count", "COUNT count", `count:integer token="COUNT"`},
		{"LIMIT offset count", "LIMIT offset count",
			`offset_count:block token="LIMIT" (offset:integer, count:integer)`},
		{"TYPE <A | B>", "TYPE <A | B>",
			`a_b:oneof token="TYPE" (a:pure-token token="A", b:pure-token token="B")`},
		{"TYPE <X y>", "TYPE <X y>", `y:block token="TYPE" (y:string token="X")`},
		{"GET p [GET p ...]", "GET p [GET p ...]", `p:string token="GET" multiple multiple_token`},
		{"ID id [id ...]", "ID id [id ...]", `id:string token="ID" multiple`},
		{"FIELDS n field value [field value ...]", "FIELDS n field value [field value ...]",
			`fields:block token="FIELDS" (n:string, field_value:block multiple (field:string, value:string))`},
		{"[A x | B y [A x | B y ...]]", "[A x | B y [A x | B y ...]]",
			`x_y:oneof optional multiple (x:string token="A", y:string token="B")`},
		{"<A | B> [A | B ...]", "<A | B> [A | B ...]",
			`a_b:oneof multiple (a:pure-token token="A", b:pure-token token="B")`},
		{"<A | B> [<A | B> ...]", "<A | B> [<A | B> ...]",
			`a_b:oneof multiple (a:pure-token token="A", b:pure-token token="B")`},
		{"[start end [BYTE | BIT]]", "[start end [BYTE | BIT]]",
			`start:block optional (start:integer, end:integer, ` +
				`index_unit:oneof optional (byte:pure-token token="BYTE", bit:pure-token token="BIT"))`},
		{"[[a] b]", "[[a] b]", "b:block optional (a:string optional, b:string)"},
		{"start:string ip:port x:y:double", "start ip:port x:y", "start:string, ip:port:string, x:y:double"},
		{"whereto=<LEFT | RIGHT>", "<LEFT | RIGHT>",
			`whereto:oneof (left:pure-token token="LEFT", right:pure-token token="RIGHT")`},
		{"old=key new=CH where=MINLEN len", "key CH MINLEN len",
			`old:key, new:pure-token token="CH", where:integer token="MINLEN"`},
		{"[= | ~]", "[= | ~]",
			`operator:oneof optional (equal:pure-token token="=", approximately:pure-token token="~")`},
		{`<key | "">`, `<key | "">`, `key_empty_string:oneof (key:key, empty_string:pure-token token="")`},
	} {
		u, err := Parse(c.line)
		if err != nil {
			t.Errorf("%q: %v", c.line, err)
			continue
		}
		if u.Syntax != c.syntax {
			t.Errorf("%q: syntax %q, want %q", c.line, u.Syntax, c.syntax)
		}
		if tree := Format(u.Args); tree != c.tree {
			t.Errorf("%q: got\n  %s\nwant\n  %s", c.line, tree, c.tree)
		}
	}
}

// TestParseRefuses checks the errors for invalid usage lines.
func TestParseRefuses(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"[key":                         "column 5: a group is not closed",
		"key]":                         "column 4: there is no matching opening bracket",
		"[key>":                        "column 5: there is no matching opening bracket",
		"a | b":                        "alternatives need < >",
		"[]":                           "column 2: something is missing here",
		"[a | ]":                       "something is missing here",
		"[ | a]":                       "something is missing here",
		"key ...":                      "... belongs at the end of [ ]",
		"<key ...>":                    "... belongs at the end of [ ]",
		"[...]":                        "something is missing here",
		"key [key ... key]":            "... does not end its group",
		"key [kye ...]":                "column 5: [kye ...] does not repeat what is before it",
		"[key ...]":                    "does not repeat",
		"key [key ...] [key ...]":      "does not repeat",
		"key name=":                    "there is nothing after a name",
		"NAME=X":                       "a name must be one lower-case word",
		"a=b=c":                        "a name must be one lower-case word",
		"key \x00":                     "plain ASCII",
		"k\xc3\xa9":                    "plain ASCII",
		strings.Repeat("[", 100) + "a": "nested too deeply",
	} {
		_, err := Parse(line)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: got error %v, want %q", line, err, want)
		}
	}
}
