package document

import (
	"bytes"
	"encoding/json"
	"math"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

func mustParse(t testing.TB, text string) Node {
	t.Helper()
	n, err := Parse([]byte(text), new(module.Tally))
	if err != nil {
		t.Fatalf("%.200s: %v", text, err)
	}
	return n
}

func textOf(n Node) string { return string(n.AppendJSON(nil)) }

// parseCases are texts with their canonical form, or their error.
func parseCases() [][2]string {
	long := `"` + strings.Repeat("x", maxPacked) + `"`
	return [][2]string{
		{" {\t\"b\" :\r\n[ ] , \"\" : { } } ", `{"b":[],"":{}}`},
		{`{"b":1,"a":2,"\u0062":3}`, `{"b":3,"a":2}`},
		{`{"b":` + long + `,"a":2,"b":3}`, `{"b":3,"a":2}`},
		{`{` + long + `:1,"a":2,` + long + `:3}`, `{` + long + `:3,"a":2}`},
		{`[0,-0,1.0,1E2,1.50,1e15,1e16,1e-5,1.2e-6,1e-999]`, `[0,-0.0,1.0,100.0,1.5,1000000000000000.0,1e16,0.00001,1.2e-6,0.0]`},
		{`[-9223372036854775808,-9223372036854775809]`, `[-9223372036854775808,-9.223372036854776e18]`},
		{`[18446744073709551615,18446744073709551616]`, `[18446744073709551615,1.8446744073709552e19]`},
		{`"\/\u000A\u001F\"\\\u00e9\ud83d\ude00"`, `"/\n\u001f\"\\é😀"`},
		{``, "EOF while parsing a value at line 1 column 0"},
		{`[1`, "EOF while parsing a list at line 1 column 2"},
		{`{"a"`, "EOF while parsing an object at line 1 column 4"},
		{`"\u00`, "EOF while parsing a string at line 1 column 5"},
		{"[1,\n ]", "trailing comma at line 2 column 2"},
		{`[1 2]`, "expected `,` or `]` at line 1 column 4"},
		{`{a:1}`, "key must be a string at line 1 column 2"},
		{`true false`, "trailing characters at line 1 column 6"},
		{`01`, "invalid number at line 1 column 2"},
		{`1e999`, "number out of range at line 1 column 5"},
		{`"\x"`, "invalid escape at line 1 column 3"},
		{`"\ud83d"`, "unexpected end of hex escape at line 1 column 8"},
		{`"\ude00"`, "lone leading surrogate in hex escape at line 1 column 7"},
		{strings.Repeat("[", 200), "recursion limit exceeded at line 1 column 128"},
	}
}

func TestParse(t *testing.T) {
	for _, c := range parseCases() {
		n, err := Parse([]byte(c[0]), new(module.Tally))
		got := textOf(n)
		if err != nil {
			got = err.Error()
		}
		if got != c[1] {
			t.Errorf("%s: got %s, want %s", c[0], got, c[1])
		}
	}
}

func TestSubnormalNumbers(t *testing.T) {
	texts := []string{"2e-324", "3e-324", "-0e-310", "1e-399", "1e-300", "2.225073858507201e-308", "2.2250738585072014e-308"}
	for bits := uint64(1); bits < 1<<53; bits += 1 + bits/16 {
		texts = append(texts, textOf(NewFloat(math.Float64frombits(bits))), textOf(NewFloat(-math.Float64frombits(bits))))
	}
	for _, text := range texts {
		want, _ := strconv.ParseFloat(text, 64)
		if got := textOf(mustParse(t, text)); got != textOf(NewFloat(want)) {
			t.Errorf("%s: got %s, want %g", text, got, want)
		}
	}
}

// checkRoundTrip: the text of a value gives that value again.
func checkRoundTrip(t *testing.T, n Node) {
	checkNode(t, n)
	again := mustParse(t, textOf(n))
	if textOf(again) != textOf(n) || again.Bytes() != n.Bytes() || !Identical(n, again, new(module.Tally)) {
		t.Fatalf("%s has become %s", textOf(n), textOf(again))
	}
}

// FuzzParse compares with encoding/json, which accepts more: any depth, invalid UTF-8, and halves of surrogate pairs.
func FuzzParse(f *testing.F) {
	for _, c := range parseCases() {
		f.Add([]byte(c[0]))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		testsize.WithinSecond(t)
		n, err := Parse(text, new(module.Tally))
		var got, want any
		valid := json.Unmarshal(text, &want) == nil
		if err != nil {
			problem, _, _ := strings.Cut(err.Error(), " at line")
			if valid && problem != string(ErrNotUTF8) && problem != errNesting && problem != errSurrogate && problem != errNoSurrogate {
				t.Fatal(err)
			}
			return
		}
		if !valid || json.Unmarshal(n.AppendJSON(nil), &got) != nil || !reflect.DeepEqual(got, want) {
			t.Fatalf("got %s, want %v", textOf(n), want)
		}
		checkRoundTrip(t, n)
		p := Printer{Style: Style{[]byte("\t"), []byte("\n"), []byte(" ")}, Meter: new(module.Tally), Limit: 1 << 30}
		var indented bytes.Buffer
		p.Value(n)
		if json.Indent(&indented, n.AppendJSON(nil), "", "\t") != nil || !bytes.Equal(p.Text, indented.Bytes()) {
			t.Fatalf("got %s, want %s", p.Text, &indented)
		}
	})
}

func TestPrinterLimit(t *testing.T) {
	p := Printer{Style: Style{Indent: make([]byte, 1000)}, Meter: new(module.Tally), Limit: 10_000}
	p.Value(mustParse(t, strings.Repeat("[", 100)+strings.Repeat("]", 100)))
	if !p.Overflowed() || len(p.Text) > 2*p.Limit {
		t.Errorf("printed %d bytes", len(p.Text))
	}
}
