//go:build linux

package upgrade

import (
	"fmt"
	"strings"
)

// This file writes the data types and the parts of search that feature level 12 adds to the old data directories.

// newerTypes stores a value of each type, and an index with the newer options.
func (w *directoryWriter) newerTypes() {
	w.doAll("CF.INSERT {12}cuckoo CAPACITY 4 ITEMS a b c d e f g", "CF.DEL {12}cuckoo b", "CMS.INITBYDIM {12}cms 20 3",
		"TOPK.RESERVE {12}topk 3 8 2 0.9", "TDIGEST.CREATE {12}tdigest COMPRESSION 5",
		"TS.CREATE {12}raw CHUNK_SIZE 48 DUPLICATE_POLICY sum LABELS room hall", "TS.CREATE {12}mean ENCODING UNCOMPRESSED LABELS room hall",
		"TS.CREATERULE {12}raw {12}mean AGGREGATION avg 70",
		"FT.CREATE places PREFIX 1 {12}p: TEMPORARY 2000000000 LANGUAGE_FIELD language SCHEMA name TEXT PHONETIC dm:en area GEOSHAPE FLAT",
		"FT.SYNUPDATE places towns town city", "FT.DICTADD spelling village")
	for i := range 60 {
		w.doAll(fmt.Sprintf("CMS.INCRBY {12}cms item%d %d", i%9, i), fmt.Sprintf("TOPK.ADD {12}topk item%d", i*i%11),
			fmt.Sprintf("TDIGEST.ADD {12}tdigest %d.5", i*37%101), fmt.Sprintf("TS.ADD {12}raw %d %d.25", 10*i+i%3, i*i%17),
			fmt.Sprintf(`VADD {12}vectors VALUES 3 %d %d 1 v%[1]d SETATTR {"n":%[1]d} M 4`, i, i*i%17),
			fmt.Sprintf("FT.SUGADD {12}suggestions word%d %d PAYLOAD p%[1]d", i, 1+i%4))
	}
	w.doAll("TS.ADD {12}raw 11 100", "TS.DEL {12}raw 200 230", "VREM {12}vectors v7", "FT.SUGDEL {12}suggestions word7")
	w.do("HSET", "{12}p:1", "name", "Smith’s\ntown", "area", "POLYGON((0 0, 0 4, 4 4, 0 0))")
	w.do("HSET", "{12}p:2", "name", "数据库支持搜索", "language", "chinese", "area", "POINT(9 9)")
	w.do("HSET", "{12}p:3", "area", "nowhere")
	w.do("FT.SEARCH", "places", "*") // waits until the index is complete
}

// questionsOnNewerTypes returns commands that show what newerTypes has stored.
func questionsOnNewerTypes() (list [][]string) {
	for _, line := range []string{"DUMP {12}cuckoo", "DUMP {12}cms", "DUMP {12}topk", "TOPK.LIST {12}topk WITHCOUNT", "DUMP {12}tdigest",
		"TDIGEST.QUANTILE {12}tdigest 0.1 0.5", "TS.MRANGE - + WITHLABELS FILTER room=hall", "TS.GET {12}mean LATEST", "DUMP {12}vectors",
		"VSIM {12}vectors ELE v9 WITHSCORES COUNT 5 FILTER .n>3", "FT.SUGGET {12}suggestions word1 WITHSCORES WITHPAYLOADS",
		"FT.SYNDUMP places", "FT.DICTDUMP spelling", "FT.SEARCH places smyth|city WITHSCORES", "FT.SEARCH places 搜索"} {
		list = append(list, strings.Fields(line))
	}
	return append(list, []string{"FT.SEARCH", "places", "@area:[CONTAINS $p]", "PARAMS", "2", "p", "POINT(1 2)", "DIALECT", "2"})
}
