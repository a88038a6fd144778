package jsonpath

import (
	"reflect"
	"regexp/syntax"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
)

func sample(t testing.TB) document.Node {
	root, err := document.Parse([]byte(`{"n":[0,1,2,3,4],"":5,"it's":6,"$a-b":7,"limit":2,"re":"^b","o":{"y":1.0,"x":[2]},"items":[
		{"id":1,"s":"Ann","v":1.5,"tags":["a","b"]},{"id":2,"s":"bob","v":2.0,"ok":false},{"id":3,"v":null,"o":{"x":[2],"y":1}}]}`),
		new(module.Tally))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// selections are paths with what they select in sample.
func selections() [][2]string {
	ids := func(filter, want string) [2]string { return [2]string{"$.items[?" + filter + "].id", want} }
	return [][2]string{
		{"$.n[1]", "1"}, {".n[-1]", "4"}, {"n.[ 2 ]", "2"}, {`["n"][-9]`, "0"}, {"$.n[99999999999999999999]", ""},
		{`$['']`, "5"}, {`$['it\'s',"it's"]`, "6 6"}, {"$a-b", "7"}, {"$.n.0", ""}, {"$[0]", ""},
		{"$.n[3,0]", "3 0"}, {"$.n[1:3]", "1 2"}, {"$.n[-2:]", "3 4"}, {"$.n[::2]", "0 2 4"}, {"$.n[3:1]", ""}, {"$.o[:]", ""},
		{"$.o.*", "1.0 [2]"}, {"$..y", "1.0 1"}, {"$.o..*", "1.0 [2] 2"}, {"$..x..[0]", "2 2"}, {"$.o[?@>0]", "1.0"},
		ids("(@.ok)", "2"), ids("@.v==null", "3"), ids("@.v == 2", "2"), ids("@.s != 'bob'", "1 3"), ids("@.ok < true", "2"),
		ids("@.v < $.limit", "1"), ids("1.5 <= @.v", "1 2"), ids(`@.s >= "B"`, "2"), ids("@.s > 1", ""), ids("@.o == $.o", "3"),
		ids("@.id==1 || @.id==2 && @.ok", "1 2"), ids("(@.id==1 || @.id==2) && @.ok", "2"),
		ids("@.tags[*] == 'b'", "1"), ids("@.tags[?@ == 'a']", "1"),
		ids("@.s =~ '(?i)^an{2}'", "1"), ids(`@.s =~ '\\w'`, "1 2"), ids("@.s =~ $.re", "2"), ids("@.s =~ '('", ""), ids("@.id =~ '1'", ""),
	}
}

func TestSelect(t *testing.T) {
	for _, c := range selections() {
		p, err := Parse([]byte(c[0]), new(module.Tally))
		if err != nil {
			t.Fatalf("%s: %v", c[0], err)
		}
		var got []string
		p.Select(sample(t), new(module.Tally), func(n document.Node) { got = append(got, string(n.AppendJSON(nil))) })
		if strings.Join(got, " ") != c[1] {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
}

func TestInvalid(t *testing.T) {
	for path, want := range map[string]string{
		"": wantName, "$..": wantName, "$.a b": wantSegment, "$.a.length()": wantSegment, "$[01]": "']'", "$[1,'a']": wantBracket,
		`$['\n']`: wantBracket, "$[::-1]": wantStride, "$[?(@ == )]": wantTerm, "$[?(@]": "')'", "$['\xff']": string(document.ErrNotUTF8),
		"$[?" + strings.Repeat("(", 1000): errNesting, "$" + strings.Repeat("[?@", 1000): errNesting,
		`$[?@=~'\\pL']`: errPatternEscape, `$[?@=~'(?si)ɤ']`: errPatternFolding,
		"$[?@=~'" + strings.Repeat("a{999}", 200) + "']": errPatternSize,
	} {
		if _, err := Parse([]byte(path), new(module.Tally)); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%.40s: got %v, want %s", path, err, want)
		}
	}
}

// A budget skips the test when it is used up.
type budget struct {
	t    *testing.T
	left int64
}

func (b *budget) Spend(units int64) {
	b.left -= units
	if b.left < 0 {
		b.t.Skip("too much work")
	}
}

// FuzzPath: Simple agrees with Parse, and each match is at its location.
func FuzzPath(f *testing.F) {
	for _, c := range selections() {
		f.Add([]byte(c[0]))
	}
	root := sample(f)
	f.Fuzz(func(t *testing.T, text []byte) {
		testsize.WithinSecond(t)
		m := &budget{t, 1 << 20}
		p, err := Parse(text, m)
		steps, simple := Simple(make(document.Location, 0, 8), text)
		if err != nil {
			if simple {
				t.Fatalf("only Parse fails: %v", err)
			}
			return
		}
		if at, ok := p.Location(); simple && (!ok || len(at)+len(steps) > 0 && !reflect.DeepEqual(at, steps)) {
			t.Fatalf("Simple reads %v, and Parse %v", steps, at)
		}
		p.Locate(root, m, func(at document.Location, n document.Node) bool {
			if there, found := root.At(at, m); !found || !document.Identical(there, n, m) {
				t.Fatalf("%s is not at %v", n.AppendJSON(nil), at)
			}
			return true
		})
	})
}

// FuzzPatternSize: no expression is much larger than its estimate.
func FuzzPatternSize(f *testing.F) {
	for _, text := range []string{`\d{4}-\d{2}`, `(abc[(]|d){100}`, `((ab){0,30}c){30,}`, `(abcdefgh)(?i){500}`, `a{30}(?s){30}`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		parsed, err := syntax.Parse(string(text), syntax.Perl)
		if err != nil || unsupportedIn(text) != "" || patternSize(text) > maxPatternSize {
			return
		}
		if program, err := syntax.Compile(parsed.Simplify()); err == nil && int64(len(program.Inst)) > 3*patternSize(text) {
			t.Fatalf("%d instructions, estimated %d", len(program.Inst), patternSize(text))
		}
	})
}
