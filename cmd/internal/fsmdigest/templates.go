package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// writeTemplates returns writes that random arguments would rarely produce. Most of them create data for other commands to find.
func writeTemplates() []string {
	return []string{
		"SET <string> <text>",
		"SET <string> <n> PX <ms>",
		"SET <expiring> <n> PX <ms>",
		"HSET <hash> <pairs>",
		"HSET <hash> field:0 two field:1 red field:2 <n> v <vector>",
		"HSET <hash> field:0 <text> field:2 <n>",
		"HPEXPIRE <hash> <ms> FIELDS 2 field:0 field:2",
		"RPUSH <list> <pairs>",
		"RPUSH <queue> <n>",
		"SADD <set> <pairs>",
		"ZADD <sorted-set> <pairs>",
		"ZADD <ranking> <n> <n>",
		"GEOADD <geo> 13.36 38.11 member:1 15.08 37.5 member:2",
		"XADD <stream> 1-* field <text>",
		"XADD <stream> MAXLEN 40 1-*|* field <n>",
		"XGROUP CREATE <stream> g0 0 MKSTREAM",
		"XREADGROUP GROUP g0 c0 COUNT 2 STREAMS <stream> >",
		"JSON.SET <json> $ <document>",
		"BF.MADD <bloom> <n> <n>",
		"CF.INSERT <cuckoo> CAPACITY 16 ITEMS <n> <n>",
		"CMS.INITBYDIM <cms> 8 2",
		"TOPK.RESERVE <topk> 3 4 2 0.9",
		"TDIGEST.CREATE <tdigest> COMPRESSION 5",
		"TDIGEST.ADD <tdigest> <n> <n> 0.1",
		"TS.ADD <timeseries> *|<n>|<ms> <n> CHUNK_SIZE 48 DUPLICATE_POLICY SUM|LAST LABELS kind red|blue",
		"TS.CREATERULE <timeseries> <timeseries> AGGREGATION avg|twa|std.s|max 10|1000",
		"VADD <vectorset> VALUES 2 <n> 1.5 <n>",
		"FT.SUGADD <suggestions> <text> 1.5 INCR",
		"SORT <list> ALPHA LIMIT 0 20 BY nosort|{a}string:* GET #|{b}hash:*->field:0 STORE <list>",
		"MOVE <generic> 0|1|2",
		"COPY <generic> <generic> DB 0|1|2 REPLACE",
		"RESTORE <generic> 0|5000 <payload> REPLACE",
		"PUBLISH|SPUBLISH news|{a}news <text>",
	}
}

// readTemplates returns reads that random arguments would rarely produce.
func readTemplates() []string {
	return []string{
		"FT.SEARCH <index> *|two|tw* WITHSCORES|NOCONTENT",
		"FT.SEARCH vectors *=>[KNN~3~@v~$v] DIALECT 2 PARAMS 2 v <vector>",
		"FT.AGGREGATE <index> * LOAD *",
		"FT.INFO <index>",
		"TS.RANGE <timeseries> - + LATEST AGGREGATION avg|twa|var.p 100",
		"TS.MRANGE - + FILTER kind=(red,blue) GROUPBY kind REDUCE sum|std.p",
		"VSIM <vectorset> VALUES 2 <n> 1 WITHSCORES",
		"FT.SUGGET <suggestions> tw|tvo FUZZY WITHSCORES",
		"SORT_RO <list> ALPHA BY {a}string:* GET {b}hash:*->field:0",
		"SCAN 0 COUNT 20",
		"DUMP <generic>",
		"GET <expiring>",
		"PFCOUNT <hyperloglog>",
	}
}

// expand returns the command that a template describes. Its spec is nil if the program was built against a version of fsm that lacks the
// command.
func (w *world) expand(template string) invocation {
	args := w.words(template)
	spec, found := w.table.Lookup(args)
	if found != command.Found {
		spec = nil
	}
	return invocation{spec, args}
}

// words returns the arguments that a template describes. In a word of a template, | separates alternatives, and ~ stands for a space.
// A word in angle brackets is a placeholder.
func (w *world) words(template string) (args [][]byte) {
	for word := range strings.FieldsSeq(template) {
		if strings.Contains(word, "|") {
			word = pick(w.dice, strings.Split(word, "|"))
		}
		switch {
		case word == "<pairs>":
			args = w.appendPairs(args)
		case word == "<elements>":
			args = w.appendLongElements(args)
		case word[0] == '<':
			args = append(args, []byte(w.placeholder(strings.Trim(word, "<>"))))
		default:
			args = append(args, []byte(strings.ReplaceAll(word, "~", " ")))
		}
	}
	return args
}

// placeholder returns a random value for a placeholder. Any name that is not listed here stands for a key of that type.
func (w *world) placeholder(name string) string {
	switch name {
	case "empty":
		return ""
	case "n":
		return strconv.Itoa(w.IntN(100))
	case "ms":
		return strconv.Itoa(1 + w.IntN(3000))
	case "text":
		return strings.Repeat("two words ", 1+w.IntN(8))
	case "long":
		return strings.Repeat("long text ", 110<<w.IntN(4))
	case "huge":
		return strings.Repeat("huge text ", 4000)
	case "huge-document":
		return document(4000)
	case "vector":
		return strconv.Itoa(10 + w.IntN(90)) // two bytes
	case "document":
		return document(w.IntN(1 << w.IntN(6)))
	case "index":
		return w.indexName()
	case "payload":
		return string(pick(w.dice, w.payloads))
	}
	return w.key(name)
}

// appendLongElements appends enough long elements for the change feed to divide a command into several changes.
func (w *world) appendLongElements(args [][]byte) [][]byte {
	padding := strings.Repeat("e", 1000<<w.IntN(3))
	for i := range 80 {
		args = append(args, fmt.Append(nil, i, padding))
	}
	return args
}

// appendPairs appends pairs of a number and a member. It usually appends a few pairs, and sometimes more than a compact encoding can hold.
func (w *world) appendPairs(args [][]byte) [][]byte {
	pairs := 1 + w.IntN(4)
	if w.oneIn(30) {
		pairs = 150
	}
	for range pairs {
		member := w.IntN(12 + 2*pairs)
		args = append(args, fmt.Append(nil, w.IntN(12+2*pairs)), fmt.Append(nil, "member:", member))
	}
	return args
}
