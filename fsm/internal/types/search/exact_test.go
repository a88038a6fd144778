package search_test

import (
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// A correction is a query on the index i, with the keys that it finds below level 13 and from that level on.
type correction struct {
	query, before, after string
	options              []string
}

func checkCorrections(t *testing.T, l *machinetest.Log, cases []correction) {
	t.Helper()
	for _, c := range cases {
		if got := keysFound(l, "i", c.query, c.options...); got != c.before {
			t.Errorf("at level 12, %q %q finds %q, want %q", c.query, c.options, got, c.before)
		}
	}
	l.Restart()
	l.Apply(nil, fsm.SetLevel(call.LevelDefaults))
	for _, c := range cases {
		if got := keysFound(l, "i", c.query, c.options...); got != c.after {
			t.Errorf("%q %q finds %q, want %q", c.query, c.options, got, c.after)
		}
	}
}

// TestPhraseStaysInField: the last word of a field is not next to the first word of another.
func TestPhraseStaysInField(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, call.LevelDefaults-1)
	l.Says("OK", "FT.CREATE i SCHEMA title TEXT note TEXT body TEXT")
	l.Ask("HSET", "kapart", "title", "brand new", "body", "york minster")
	l.Ask("HSET", "kcity", "title", "old", "body", "new york")
	l.Ask("FT.SYNUPDATE", "i", "city", "nyc", "new york")
	scored := []string{"FT.SEARCH", "i", "new york", "NOCONTENT", "SCORER", "TFIDF", "WITHSCORES"}
	scores := l.Ask(scored...)
	checkCorrections(t, l, []correction{
		{`"new york"`, "apart city", "city", nil},
		{`"new york"`, "apart city", "city", []string{"DIALECT", "2"}},
		{`-"new york"`, "", "apart", nil},
		{`@title|body:"new york"`, "apart city", "city", nil},
		{`nyc`, "", "city", nil},
		{`new york`, "apart city", "city", []string{"SLOP", "0", "INORDER"}},
		{`(york new)=>{$slop:99}`, "apart city", "city", nil},
		{`(york new)=>{$slop:100}`, "apart city", "apart city", nil},
		{`new york`, "apart city", "apart city", []string{"INORDER"}},
		{`@title:new @body:york`, "apart", "apart", []string{"SLOP", "0"}},
	})
	if got := l.Ask(scored...); got != scores {
		t.Errorf("the scores have changed from %s to %s", scores, got)
	}
}

// TestTagAsWritten: a tag finds its own document, whether or not the client has escaped it.
func TestTagAsWritten(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, call.LevelDefaults-1)
	l.Says("OK", "FT.CREATE i SCHEMA g TAG")
	for _, pair := range [][2]string{{"break", "one\ntwo"}, {"space", "one two"}, {"spaces", "one  two"}, {"dot", "one.two"},
		{"mixed", "one \r\ntwo"}, {"c", "c"}, {"cpp", "c++"}, {"net", "net"}, {"dotnet", ".net"}, {"quotes", "it's bob's"},
		{"plain", "dir.git"}, {"backslash", `dir\.git`}, {"path", `c:\dir\.git`}, {"share", `\\host\share`}} {
		l.Ask("HSET", "k"+pair[0], "g", pair[1])
	}
	with := func(value string) []string { return []string{"PARAMS", "2", "p", value, "DIALECT", "2"} }
	cases := []correction{
		{`@g:{it's bob's}`, "", "quotes", with("")},
		{`@g:{one $p}`, "space", "space", with("two")},
		{`@g:{$p}`, "break", "break", with("one\ntwo")},
		{`@g:{$p}`, "plain", "plain", with(`dir\.git`)},
		{`@g:{$p}`, "backslash", "backslash", with(`dir\\.git`)},
		{`@g:{$p}`, "backslash", "backslash", with(`dir\\\.git`)},
		{`@g:{$p}`, "", "path", with(`c:\dir\.git`)},
		{`@g:{$p}`, "path", "path", with(`c\:\\dir\\\.git`)},
		{`@g:{$p}`, "path", "path", with(`c\:\dir\\.git`)},
		{`@g:{$p}`, "", "share", with(`\\host\share`)},
		{`@g:{$p*}`, "", "share", with(`\\host\s`)},
		{`@g:{"c:\dir\.git"}`, "", "path", with("")},
	}
	for _, dialect := range []string{"1", "2"} {
		options := []string{"DIALECT", dialect}
		cases = append(cases, []correction{
			{"@g:{one\ntwo}", "space", "break", options},
			{"@g:{one\\\ntwo}", "break", "break", options},
			{"@g:{one\\ \r\ntwo}", "spaces", "mixed", options},
			{"@g:{\n\tone two |\n\tc\n}", "c space", "c space", options},
			{`@g:{one  two}`, "space", "spaces", options},
			{`@g:{one.two}`, "space", "dot", options},
			{`@g:{c++ | .net}`, "c net", "cpp dotnet", options},
			{`@g:{c\+\+}`, "cpp", "cpp", options},
			{`@g:{c\  }`, "", "", options},
			{`@g:{'net'}`, "net", "net", options},
			{`@g:{.ne*}`, "net", "dotnet", options},
			{`@g:{*c++}`, "c", "cpp", options},
		}...)
	}
	checkCorrections(t, l, cases)
}
