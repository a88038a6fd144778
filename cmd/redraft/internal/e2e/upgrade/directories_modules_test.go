//go:build linux

package upgrade

import (
	"fmt"
	"strings"
)

// This file writes what feature level 10 adds to the old data directories. The keys share a slot, so scores and graphs are those of one group.

// modules stores JSON documents, Bloom filters, and indexes with each kind of field.
func (w *directoryWriter) modules() {
	w.doAll(`JSON.SET {10}json $ {"z":1,"a":[1.0,-2e30,null,true,"é"],"o":{"gone":0}}`, "JSON.NUMINCRBY {10}json $.z 2",
		`JSON.ARRINSERT {10}json $.a 1 {"n":7}`, `JSON.MERGE {10}json $.o {"gone":null,"new":[]}`, "JSON.DEL {10}json $.a[?(@==true)]",
		"BF.INSERT {10}scaled CAPACITY 2 EXPANSION 3 ITEMS a b c d e", "BF.RESERVE {10}fixed 0.001 50 NONSCALING", "BF.ADD {10}fixed a",
		"ACL SETUSER erin ~{10}* +@json +@bloom +@search",
		"FT.CREATE hashes PREFIX 1 {10}h: SCHEMA text TEXT WEIGHT 2 tag TAG INDEXMISSING n NUMERIC SORTABLE "+
			"v VECTOR HNSW 10 TYPE INT8 DIM 3 DISTANCE_METRIC L2 M 4 EF_RUNTIME 5 v AS flat VECTOR FLAT 6 TYPE INT8 DIM 3 DISTANCE_METRIC IP")
	for i := range 60 {
		text := []string{"the running dogs", "a dog runs home", "cats sleep at home"}[i%3]
		w.do("HSET", fmt.Sprint("{10}h:", i), "text", text, "tag", fmt.Sprint("all,t", i%7), "n", fmt.Sprint(i),
			"place", fmt.Sprint("13,", i), "v", fmt.Sprint(100+i*137%900))
		w.do("JSON.SET", fmt.Sprint("{10}j:", i), "$", fmt.Sprintf(`{"text":%q,"tags":["t%d"],"n":%d,"v":[%d,%d.5]}`, text, i%7, i, i, i*i%17))
	}
	w.doAll("FT.CREATE documents ON JSON PREFIX 1 {10}j: FILTER @n>2 STOPWORDS 1 home SCHEMA $.text AS text TEXT $.tags[*] AS tag TAG "+
		"$.n AS n NUMERIC $.v AS v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE "+
		"$.v AS small VECTOR SVS-VAMANA 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 COMPRESSION LVQ8",
		"FT.ALTER hashes SCHEMA ADD place GEO", "FT.ALIASADD current documents", "FT.ALIASUPDATE current hashes",
		"FT.ALIASADD former hashes", "FT.ALIASDEL former", "DEL {10}h:5 {10}j:5", "HSET {10}h:6 v 555", "HDEL {10}h:7 tag",
		"HSET {10}h:8 n invalid", "RENAME {10}h:9 {10}h:renamed", "JSON.SET {10}j:6 $.v[0] 40",
		"HSET {10}dropped f v", "FT.CREATE dropped PREFIX 1 {10}dropped SCHEMA f TAG", "FT.DROPINDEX dropped DD",
		"FT.SEARCH hashes *", "FT.SEARCH documents *") // these wait until the indexes are complete
}

// largeModules stores a document and a filter that move in pieces.
func (s spreadWriter) largeModules() {
	s.doAll(`JSON.SET {pieces}json $ {"list":[],"last":1}`, "BF.INSERT {pieces}filter CAPACITY 300000 ITEMS a b c")
	for i := range 40 {
		s.do("JSON.ARRAPPEND", "{pieces}json", "$.list", fmt.Sprintf(`{"n":%d,"text":%q}`, i, strings.Repeat("x", 8000)))
	}
}

// questionsOnModules returns commands that show what modules and largeModules have stored.
func questionsOnModules() (list [][]string) {
	for _, line := range []string{"JSON.GET {10}json", "DUMP {10}json", "BF.INFO {10}scaled", "DUMP {10}scaled", "DUMP {10}fixed",
		"BF.MEXISTS {10}scaled a e z", "JSON.GET {pieces}json", "BF.MEXISTS {pieces}filter a b c z", "EXISTS {10}dropped",
		"FT._LIST", "FT.ALIASLIST hashes", "FT.TAGVALS hashes tag", "FT.SEARCH current run WITHSCORES", "FT.SEARCH documents dog|home WITHSCORES",
		"FT.AGGREGATE documents * GROUPBY 1 @text REDUCE SUM 1 @n AS sum SORTBY 1 @sum"} {
		list = append(list, strings.Fields(line))
	}
	search := func(index, vector string, queries ...string) {
		for _, query := range queries {
			list = append(list, []string{"FT.SEARCH", index, query, "SORTBY", "n", "PARAMS", "2", "v", vector, "DIALECT", "2"})
		}
	}
	search("current", "456", `"dog runs"`, "@tag:{t1} @n:[0 40]", "ismissing(@tag)", "@place:[13 20 300 km]", "*=>[KNN 5 @v $v]",
		"@tag:{t2}=>[KNN 3 @flat $v]")
	search("documents", "AAAA@@@@", "@tag:{t1}", "*=>[KNN 5 @v $v]", "*=>[KNN 5 @small $v]")
	return list
}
