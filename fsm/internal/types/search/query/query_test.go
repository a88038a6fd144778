package query

import (
	"bytes"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
)

func definition(t testing.TB) *schema.Definition {
	def, err := schema.Parse(bytes.Fields([]byte("i SCHEMA t TEXT u TEXT NOSTEM INDEXEMPTY g TAG c TAG CASESENSITIVE INDEXMISSING " +
		"n NUMERIC p GEO v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2")))
	if err != nil {
		t.Fatal(err)
	}
	return def
}

var params = map[string][]byte{"w": []byte("A-b"), "k": []byte("3"), "open": []byte("(3"), "v": {1, 2}}

// explain returns the tree of a query in one line, or its error.
func explain(def *schema.Definition, input string, o Options) string {
	o.Params = params
	q, err := Parse([]byte(input), def, o, new(module.Tally))
	if err != nil {
		return err.Error()
	}
	short := strings.NewReplacer("INTERSECT { ", "AND{", "UNION { ", "OR{", "{ ", "{", " }", "}", ".000000", "",
		" in vector index associated with field", "")
	return short.Replace(strings.Join(strings.Fields(q.Explain(new(module.Tally))), " "))
}

const same, invalid = "same", "Syntax error"

// queries has a query, and how its tree or error begins in dialect 2 and in dialect 1.
var queries = [][3]string{
	{"*", "<WILDCARD>", same},
	{"(*)", "<WILDCARD>", invalid},
	{"-the | (of)", "<empty>", same},
	{"X the y.z", "AND{x y z}", same},
	{"x y | z", "OR{AND{x y} z}", same},
	{`x y | "z" q`, "OR{AND{x y} AND{z q}}", "AND{OR{AND{x y} z} q}"},
	{"-x y", "AND{NOT{x} y}", "NOT{AND{x y}}"},
	{"-x -y ~z", "AND{NOT{x} NOT{y} OPTIONAL{z}}", same},
	{"@t:x y", "AND{@t:x y}", "AND{@t:x @t:y}"},
	{"@t:x|y", "OR{@t:x y}", "OR{@t:x @t:y}"},
	{"@t|u:x @u:-y", "AND{x NOT{@u:y}}", same},
	{"@n:(@n:[1 2])", invalid, "NUMERIC {1 <= @n <= 2}"},
	{"@t:(@n:[1 2])", invalid, "NUMERIC {1 <= @n <= 2}"},
	{`"x of y\-z"`, "EXACT {x y-z}", same},
	{"Ab* *cd *ef* %%gh%%", "AND{PREFIX{ab*} SUFFIX{*cd} INFIX{*ef*} FUZZY{gh}}", same},
	{"w'x?y'", "WILDCARD{x?y}", "AND{w x y}"},
	{"-info", "NOT{info}", same},
	{"$w $w*", "AND{a-b PREFIX{a-b*}}", invalid},
	{"(x y)=>{$weight:2;$slop:1;$inorder:true;}", "AND{x y} => {$weight: 2; $slop: 1; $inorder: true;}", same},
	{`@g:{The End | x\-y | 1.5 | Ab*}`, "TAG:@g {the end x-y 1.5 PREFIX{ab*}}", same},
	{`@c:{"It's" | $w}`, "TAG:@c {It's A-b}", invalid},
	{`@u:""`, `@u:""`, invalid},
	{"@n:[(-1e1, +inf]", "NUMERIC {-10 < @n <= inf}", same},
	{"@n:[-$k $open]", "NUMERIC {-3 <= @n < 3}", invalid},
	{"@n:[4]", "NUMERIC {4 <= @n <= 4}", invalid},
	{"@n != 4 @n<$k", "AND{NOT{NUMERIC {4 <= @n <= 4}} NUMERIC {-inf <= @n < 3}}", invalid},
	{"@p:[1 -2 3 KM]", "GEO p:{1,-2 --> 3 km}", same},
	{"ismissing(@c)", "ISMISSING{c}", invalid},
	{"*=>[KNN $k @v $v]", "VECTOR {K=3 nearest vectors to `$v` @v, yields distance as `__v_score`}", invalid},
	{"x=>[knn 1 @v $v EF_RUNTIME 5 as d]", "VECTOR {x} => {K=1 nearest vectors to `$v` @v, yields distance as `d`}", invalid},
	{"@v:[VECTOR_RANGE .5 $v]=>{$yield_distance_as:d; $epsilon:1}", "VECTOR {Vectors that are within 0.5 distance", invalid},

	{"x (y", "Syntax error at offset 4 near y", same},
	{"x *", invalid, same},
	{"@g:{x-y}", invalid, same},
	{"%%%%x%%%%", invalid, same},
	{"@z:x", "Unknown field at offset 0 near z", "@NULL:x"},
	{"x @t:{x}", "Expected a TAG field at offset 2 near t", "AND{x <empty>}"},
	{"$z", "No such parameter `z`", invalid},
	{"@n:[$w 1]", "Invalid numeric value (A-b) for parameter `w`", invalid},
	{`@g:{""}`, "Use `INDEXEMPTY`", invalid},
	{"ismissing(@g)", "'ismissing' requires", invalid},
	{"x=>{$weight:-1}", "Invalid value (-1) for `weight`", same},
	{"x=>{$z:1}", "Invalid attribute z", same},
	{"@p:[1 90 3 m]", "Invalid GeoFilter lat/lon", same},
	{"*=>[KNN 1 @v $w]", "Error parsing vector similarity query: query vector blob size (3)", invalid},
	{"*=>[KNN 1 @v $v AS n]", "Property `n` already exists in schema", invalid},
	{"*=>[KNN 1 @v $v AS d]=>{$yield_distance_as:e}", "Distance field was specified twice", invalid},
	{"*=>[KNN 1 @v $v EPSILON 1]", "Invalid option", invalid},
	{"x=>{$phonetic:true}", "field does not support phonetics", same},
	{"@p:[within $v]", "Expected a GEOSHAPE field", invalid},
}

func TestParse(t *testing.T) {
	def := definition(t)
	for _, c := range queries {
		for i, want := range c[1:] {
			if want == same {
				want = c[1]
			}
			if got := explain(def, c[0], Options{Dialect: 2 - i, Verbatim: true}); !strings.HasPrefix(got, want) {
				t.Errorf("%s in dialect %d:\n got %s\nwant %s", c[0], 2-i, got, want)
			}
		}
	}
}

func TestOptions(t *testing.T) {
	args := func(s string) [][][]byte { return [][][]byte{bytes.Fields([]byte(s))} }
	for _, c := range []struct {
		options Options
		want    string
	}{
		{Options{}, "OR{kindern +kindern(expanded)}"},
		{Options{Language: "german"}, "OR{kindern +kind(expanded) kind(expanded)}"},
		{Options{Language: "x"}, "No such language"},
		{Options{InFields: []string{"u"}}, "@u:kindern"},
		{Options{Verbatim: true, NoStopWords: true, Slop: new(0)}, "AND{the kindern} => {$slop: 0; $inorder: false;}"},
		{Options{Verbatim: true, Filters: args("n (1 2"), GeoFilters: args("p 1 2 3 m")},
			"AND{kindern NUMERIC {1 < @n <= 2} GEO p:{1,2 --> 3 m}}"},
		{Options{Filters: args("n 1 x")}, "Bad upper range: x"},
	} {
		if got := explain(definition(t), "the Kindern", c.options); got != c.want {
			t.Errorf("%+v: got %s, want %s", c.options, got, c.want)
		}
	}
}

func TestLimits(t *testing.T) {
	for _, part := range []string{"(", "-", "~(x|", "x ", strings.Repeat("x", MaxBytes/MaxTokens)} {
		for dialect := 1; dialect <= 2; dialect++ {
			got := explain(definition(t), strings.Repeat(part, MaxTokens+1), Options{Dialect: dialect, Verbatim: true})
			if !strings.HasPrefix(got, "ERR a query is limited") {
				t.Errorf("%q in dialect %d: got %.100s", part, dialect, got)
			}
		}
	}
}

func TestSlowNumbersCount(t *testing.T) {
	for _, input := range []string{"@n:[5e-324 1]", "x=>{$weight: 5e-324}"} {
		var work module.Tally
		if _, err := Parse([]byte(input), definition(t), Options{Dialect: 2}, &work); err != nil || work < 1000 {
			t.Errorf("%s: the work is %d, and the error %v", input, work, err)
		}
	}
}

func TestMatchingWords(t *testing.T) {
	const content = "The thin King runs, not the queen or the dog."
	def, m := definition(t), new(module.Tally)
	q, err := Parse([]byte("th* kings running -queen @u:dog"), def, Options{Dialect: 2}, m)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, w := range q.MatchingWords(&def.Fields[0], content, m) {
		got = append(got, content[w.Start:w.End])
	}
	if strings.Join(got, " ") != "thin King runs" {
		t.Errorf("got %q", got)
	}
}

func FuzzParse(f *testing.F) {
	for _, c := range queries {
		f.Add(c[0])
	}
	def := definition(f)
	f.Fuzz(func(t *testing.T, input string) {
		testsize.WithinSecond(t)
		explain(def, input, Options{Dialect: 1})
		explain(def, input, Options{Dialect: 2})
		explain(def, input, Options{Dialect: 1, Variants: true})
		explain(def, input, Options{Dialect: 2, Variants: true})
	})
}
