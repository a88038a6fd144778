package fsm

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/reply"
)

// This file has what the tests that call all commands at random need for the types in dataTypes.

// moduleArgument returns a suitable argument for a command of such a type, or nil if any will do.
func moduleArgument(pick func(n int) int, spec *command.Spec, a *usage.Argument) []byte {
	choices := map[string][]string{
		"json path": {"$", "$", "$..*", "$..n", "$.list", ".list", "$.list[*]", "$.list[0].n", "$.list[0].on",
			"$.list[1].text", "$.list[?(@.n>1)].text"},
		"json value":       {"1", "2.5", `"text"`, "null", "[]", `{"list":[{"n":1,"on":true},{"n":2,"text":"two"}]}`},
		"json format":      {"STRING"},
		"bloom error_rate": {"0.01", "0.5"},
		"bloom error":      {"0.01", "0.5"},
		"bloom iterator":   {"0", "2"},
		"bloom data":       {"x"},
		"bloom capacity":   {"1", "1000"},
		"bloom expansion":  {"1", "2"},
	}[spec.Group+" "+strings.ReplaceAll(a.Name, "-", "_")]
	if choices == nil {
		return nil
	}
	return []byte(choices[pick(len(choices))])
}

// documentOf returns a document with n objects, in which the paths of moduleArgument find something.
func documentOf(n int) string {
	return `{"list":[` + strings.Repeat(`{"n":2,"on":true,"text":"two"},`, n) + `1]}`
}

// fillModule is fillLarge for the keys of a group of commands, if that is such a type. The values move in several pieces.
func (l partsLog) fillModule(group string) {
	for i := range 2 {
		switch key := fmt.Sprintf("{x}%s:%d", group, i); group {
		case "json":
			l.ask("JSON.SET", key, "$", documentOf(200))
		case "bloom":
			l.ask("BF.RESERVE", key, "0.01", "3000")
		}
	}
}

// indexesOnAll returns the items that create indexes on the hashes and documents of randomCommand.
func indexesOnAll() [][]byte {
	hashes := "FT.CREATE hashes SCHEMA"
	for i := range 12 {
		hashes += fmt.Sprintf(" field:%d %s", i, []string{"TEXT", "TAG", "NUMERIC"}[i%3])
	}
	return [][]byte{item(strings.Fields(hashes)...), item(strings.Fields("FT.CREATE documents ON JSON SCHEMA $..n NUMERIC $..text TEXT")...)}
}

// modules creates a large document, a filter, and an index in database 0.
func (w *workload) modules() {
	w.do(reply.Discard, "JSON.SET", "json", "$", documentOf(w.size/4))
	w.keys["json"] = []string{"json"}
	w.each("bloom", "bloom", func(i int) []string { return []string{"BF.MADD", fmt.Sprint(i)} })
	l, db := partsLog{w.testLog}, w.db
	w.db = 0
	l.says("OK", "FT.CREATE i PREFIX 1 doc: SCHEMA n NUMERIC text TEXT n AS tag TAG v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2")
	l.says("OK", "FT.ALIASADD alias i")
	l.fillHashes(w.size / 10)
	w.db = db
}

// moduleCall returns a call of a command whose arguments must fit together, or nil for another command.
func (w *workload) moduleCall(pick func(n int) int, spec *command.Spec) [][]byte {
	queries := []string{"i *", "i many SORTBY n LIMIT 0 1000", "i word1*|%wurd12%", "i -word5", "i @tag:{*12*}"}
	lines := map[string][]string{
		"ft.search": queries, "ft.explain": queries, "ft.explaincli": queries, "ft.info": {"i"}, "ft.tagvals": {"i tag"},
		"ft.aggregate": {"i * LOAD *", "i * GROUPBY 1 @text REDUCE AVG 1 @n AS a SORTBY 1 @a"},
		"ft.hybrid":    {"i SEARCH many VSIM @v $v PARAMS 2 v x"},
		"ft.create":    {"new SCHEMA text TEXT"}, "ft.alter": {"i SCHEMA ADD text AS more TEXT"}, "ft.dropindex": {"i DD"},
		"ft.aliasadd": {"other i"}, "ft.aliasupdate": {"alias i"}, "ft.aliasdel": {"alias"}, "ft.aliaslist": {"i"},
		"ft.spellcheck": {"i wurd12 DISTANCE 2"}, "ft.profile": {"i SEARCH QUERY many"}, "ft.mget": {"i doc:1 doc:2"},
		"ft.del": {"i doc:3"}, "bf.reserve": {"destination 0.01 10000000"},
	}[spec.Name]
	if lines == nil {
		return nil
	}
	_, args := partsLog{w.testLog}.parse(strings.Fields(spec.Name + " " + lines[pick(len(lines))]))
	return args
}
