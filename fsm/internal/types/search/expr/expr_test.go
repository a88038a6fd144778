package expr

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// examples has an expression and its result on each line. An error is given by its beginning.
const examples = `1 + 2 * 3 - 4 / 8 => 6.5
10 - 2 - 3 => 5
2 ^ 3 ^ 2 => 512
-2 ^ 2 => 4
@n-1 => 6
@n % 4 + "1.5e1" + "" => 18
1 / 3 => 0.333333333333
2 ^ 62 => 4611686018427387904
2 ^ 63 => 9.22337203685e+18
-1 / 0 => -inf
+inf - inf => nan
@s + 1 => error: Could not convert
"10" < "9" && 9 < "10" && NULL < 0 && 1 <= 1 && 2 >= 1 && !(1 > 1) => 1
@s == 1 || @s != @s => 0
@s < 1 => error: Error converting
!@n == 8 => 1
1 || 0 && @absent => 1
@absent => error: Could not find the value
exists(@absent) + 2 * EXISTS(@a\-b) => 2
case(@n > 5, "many", @absent) => "many"
case("", @absent, NULL) => null
to_str(1.50) => "1.5"
to_number("0x10") => error: to_number: cannot convert
matched_terms(1) => ["red"]
abs(-2) + ceil(0.1) + floor(-0.1) + sqrt(9) + log2(8) + log(exp(2)) => 10
sqrt(@s) => nan
geodistance("13.361389,38.115556", 15.087269, 37.502669) => 166274.26
geodistance(1, 2, 3) => nan
upper('é\'a') => "é'A"
lower(1) => null
strlen(1) => error: Invalid type
startswith(@s, "He") + contains("aaa", "aa") + contains("ab", "") => 6
substr(@s, -4, -1) => "ell"
substr(@s, 1, inf) => "ello"
substr(@s, -9, 2) => ""
format("%s%% of %s %s", @n, @s, NULL) => "7% of Hello (null)"
format("%") => error: Bad format
format("%s") => error: Not enough
format("%d", 1) => error: Unknown format
split(" a, b ,, ") => ["a" "b"]
split("-a;b-|c", ";|", "-") => ["a" "b" "c"]
timefmt(@t) => "2024-02-29T13:05:09Z"
timefmt(@t, "%c|%r|%j %U %W %V %u %w %C %g %l %Z%%") => "Thu Feb 29 13:05:09 2024|01:05:09 PM|060 08 09 09 4 4 20 24  1 GMT%"
timefmt(inf) => null
timefmt(0, "%Q") => error: ERR %Q is not supported
parsetime("20240229130509", "%Y%m%d%H%M%S") - @t => 0
parsetime("thu, 29  February 24 1:05:09 pm GMT", "%a, %d %b %y %r %Z") - @t => 0
parsetime("2024-13-01", "%F") => null
format("%s %s %s %s", @t - minute(@t), @t - hour(@t), @t - day(@t), timefmt(month(@t))) => "9 309 47109 2024-02-01T00:00:00Z"
format("%s %s %s %s %s", dayofweek(@t), dayofmonth(@t), dayofyear(@t), monthofyear(@t), year(@t)) => "4 29 59 1 2024"
year(-0.5) => null
1 + => error: Syntax error at offset 3
(1 2 => error: Syntax error at offset 3 near '2'
"open => error: Syntax error at offset 0
name => error: Unknown symbol
nothing() => error: Unknown function
abs(1, 2) => error: Function 'abs' expects 1 arguments, but got 2`

func valuesOf(e *Expr) (values []Value) {
	row := map[string]Value{
		"n": Number(7), "s": String("Hello"), "a-b": Null(), "t": Number(1709211909), MatchedTerms: List([]Value{String("red"), String("hat")}),
	}
	for _, name := range e.Properties() {
		values = append(values, row[name])
	}
	return values
}

func show(v Value) string {
	switch v.Kind() {
	case KindNull:
		return "null"
	case KindString:
		return `"` + v.Text() + `"`
	case KindList:
		var shown []string
		for _, element := range v.Elements() {
			shown = append(shown, show(element))
		}
		return fmt.Sprint(shown)
	}
	return v.Text()
}

func result(text string) string {
	var v Value
	e, err := Parse(text, new(module.Tally))
	if err == nil {
		v, err = e.Eval(valuesOf(e), new(module.Tally))
	}
	if err != nil {
		return "error: " + err.Error()
	}
	return show(v)
}

func mustParse(t *testing.T, text string) *Expr {
	t.Helper()
	e, err := Parse(text, new(module.Tally))
	if err != nil {
		t.Fatal(err)
	}
	return e
}

func TestExamples(t *testing.T) {
	t.Parallel()
	for line := range strings.SplitSeq(examples, "\n") {
		text, want, _ := strings.Cut(line, " => ")
		got := result(text)
		if strings.HasPrefix(want, "error") {
			got = got[:min(len(got), len(want))]
		}
		if got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestMatches(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{
		"@absent == 1 || @n == 7": true, "@absent != 1": false, "!(@absent == 1)": true, "@absent || 1": true, "@s + 1 || 1": false,
	} {
		if e := mustParse(t, text); e.Matches(valuesOf(e), false, new(module.Tally)) != want {
			t.Errorf("%s: want %v", text, want)
		}
	}
}

func TestContains(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		s := fmt.Sprintf("%b", r.Uint32())
		pattern := fmt.Sprintf("%b", r.IntN(64))
		want := 0
		for i := range s {
			if strings.HasPrefix(s[i:], pattern) {
				want++
			}
		}
		if got := result(fmt.Sprintf("contains(%q, %q)", s, pattern)); got != fmt.Sprint(want) {
			t.Fatalf("%s in %s: got %s, want %d", pattern, s, got, want)
		}
	}
}

func TestLimits(t *testing.T) {
	t.Parallel()
	for _, unit := range []string{"(", "!", "1^", "1+", "abs("} {
		if _, err := Parse(strings.Repeat(unit, 100_000), new(module.Tally)); err != errTooComplex {
			t.Errorf("many of %s: got %v", unit, err)
		}
	}
	if slow, usual := String("5e-324").WorkFloat(), String("-1.2345678901234567e-12").WorkFloat(); slow < 1000 || usual > 0 {
		t.Errorf("conversions count %d units for a subnormal number, and %d for a usual one", slow, usual)
	}
	var work module.Tally
	e := mustParse(t, `format("`+strings.Repeat("%s", 1000)+`"`+strings.Repeat(", @s", 1000)+")")
	if _, err := e.Eval([]Value{String(strings.Repeat("x", 1<<20))}, &work); err != errTooManyBytes || work < maxBytes/bytesPerUnit/2 {
		t.Errorf("a string of 1 GB: got %v after %d units", err, work)
	}
}

func FuzzExpression(f *testing.F) {
	for line := range strings.SplitSeq(examples, "\n") {
		text, _, _ := strings.Cut(line, " => ")
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if result(text) == "" {
			t.Error("neither a value nor an error")
		}
	})
}
