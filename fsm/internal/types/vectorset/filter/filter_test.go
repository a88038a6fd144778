package filter

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

const movie = ` { "skipped": {"year": 1, "list": ["]", {"}": "\""}]}, "year" : 1984, "rating": -7.5e-1, "title": "Caf\u00e9 \ud83d\ude00\n",
	"seen": true, "lost": false, "sequel": null, "tags": [ "noir", 3, [4], null ], "none": [], "code": "42", "empty": "", "the-end_2": 1,
	"objects": [{}], "year": 0, "broken": 1x, "late": 1`

func TestMatches(t *testing.T) {
	for want, expressions := range map[bool][]string{
		true: {
			`.year == 1984`, `.year>=1984&&.year<=1984`, `.year != 1 and .year > 1 and .year < 2e3`, `.rating == -0.75`, `.year -4 == 1980`,
			`1 + 2 * 3 == 7`, `(1 + 2) * 3 == 9`, `8 - 4 - 2 == 2`, `8 / 4 / 2 == 1`, `2 ** 3 ** 2 == 512`, `-7 % 4 == -3`, `1e-2 == 0.01`,
			`1 or 0 and 0`, `0 || 1`, `!0 == 1`, `not not 5`, `1 / 0 > 1e308`, `.seen`, `.seen == 1`, `!.lost`, `(.sequel == null)`,
			`.title == "Café 😀` + "\n" + `"`, `'af' in .title`, `"noir" in .tags`, `"3" in .tags`, `null in .tags`, `.year in [1, 'a', 1984,]`,
			`.code == 42`, `.code + 1 == 43`, `.title == 0`, `.none`, `.the-end_2`, `.late`, `'a"b' != "a\"b"`,
		},
		false: {
			`.missing`, `1 or .missing`, `not .missing`, `.skipped`, `.objects`, `.broken`, `.list`, `.empty`, `.sequel`, `.sequel == 0`,
			`not 2 == 1`, `4 in .tags`, `1 in .none`, `1 in []`, `19 in .year`, `4 in .code`, `.code == "42.0"`, `0 / 0 == 0 / 0`, `"b" > "a"`,
		},
	} {
		for _, expression := range expressions {
			f, err := Compile(expression, new(module.Tally))
			if err != nil {
				t.Errorf("%s: %v", expression, err)
			} else if f.Matches(movie) != want || f.Matches("") {
				t.Errorf("%s: want %t with the attributes, and false without", expression, want)
			}
		}
	}
}

func TestMalformedAttributes(t *testing.T) {
	f, _ := Compile(`.a or 1`, new(module.Tally))
	for _, attributes := range []string{`[1]`, `{`, `{"a`, `{"a"`, `{"a":`, `{a:1}`, `{"a":"x\`, `{"a":[1,`, `{"a":[1,]}`, `{"a":inf}`,
		`{"b":[,"a":1}`, `{"b":1 "a":1}`, `{"a":truth}`, `{"a":0x10}`} {
		if f.Matches(attributes) {
			t.Errorf("%s matches", attributes)
		}
	}
}

func TestErrors(t *testing.T) {
	for expression, want := range map[string]string{
		``: "near: ", `1 +`: "near: 1 +", `(1`: "near: (1", `1)`: "near: 1)", `1 2`: "near: 1 2", `"a`: `near: "a`, `1 = 2`: "near: = 2",
		`.a == true`: "near: true", `[1 2]`: "near: 2]", `[.a]`: "near: .a]", `1.2.3 + 4`: "near:  + 4", `. a`: "near: . a", `-.a`: "near: -.a",
		strings.Repeat("(", MaxDepth+1) + "1":   "256 levels of nesting",
		strings.Repeat("2**", MaxDepth+1) + "1": "256 levels of nesting",
		strings.Repeat("1", MaxBytes+1):         "1048576 bytes",
	} {
		if _, err := Compile(expression, new(module.Tally)); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%.20s: got %v, want an error that ends in %q", expression, err, want)
		}
	}
}

func TestWorkGrowsWithAttributes(t *testing.T) {
	var work module.Tally
	f, _ := Compile(`2 in .a`, &work)
	f.Matches(`{"a":[` + strings.Repeat("1,", 1000) + `1]}`)
	if work < 1000*workStep {
		t.Errorf("a list of 1,000 items takes %d units", work)
	}
}

func TestSlowNumbersCount(t *testing.T) {
	const slow = "2.4703282292062327208e-324"
	for expression, attributes := range map[string]string{".a": `{"a":[` + slow + `]}`, ".a > 0": `{"a":"` + slow + `"}`, slow: "{}"} {
		var work module.Tally
		f, _ := Compile(expression, &work)
		f.Matches(attributes)
		if work < 2000 {
			t.Errorf("%s on %s takes %d units", expression, attributes, work)
		}
	}
}

// FuzzFilter: nothing panics, and strings are decoded as package json decodes them.
func FuzzFilter(f *testing.F) {
	f.Add(`.year % 7 in [1, "2"] or !('x' in .tags) and .title`, movie)
	f.Fuzz(func(t *testing.T, expression, attributes string) {
		if compiled, err := Compile(expression, new(module.Tally)); err == nil {
			compiled.Matches(attributes)
		}
		want := strings.ToValidUTF8(attributes, "")
		encoded, _ := json.Marshal(map[string]string{"a": want})
		if got, ok := findField(string(encoded), "a", new(module.Tally)); !ok || got.text != want {
			t.Errorf("%s is decoded as %q", encoded, got.text)
		}
	})
}
