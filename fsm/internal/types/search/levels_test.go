package search_test

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
)

// TestIndexKeepsItsRules: an index from an earlier level finds what it found before, also after a restart.
func TestIndexKeepsItsRules(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, call.LevelProduction-1)
	for line, want := range map[string]string{
		"FT.CREATE i TEMPORARY 5 SCHEMA a TAG":         "ERR TEMPORARY is not supported",
		"FT.CREATE i LANGUAGE chinese SCHEMA a TAG":    "ERR LANGUAGE chinese is not supported",
		"FT.CREATE i TOKENIZER UNICODE SCHEMA a TAG":   "Unknown argument `TOKENIZER`",
		"FT.CREATE i SCHEMA a GEOSHAPE":                "ERR GEOSHAPE is not supported",
		"FT.CREATE i SCHEMA a TEXT PHONETIC dm:en":     "ERR PHONETIC is not supported",
		"FT.CREATE i SCHEMA a TEXT WEIGHT GEOSHAPE":    "Bad arguments for weight",
		"FT.CREATE json ON JSON SCHEMA $a AS a TAG":    "OK",
		"FT.CREATE old LANGUAGE_FIELD l SCHEMA t TEXT": "OK",
	} {
		l.Says(want, line)
	}
	l.Ask("HSET", "h", "t", "one\ntwo a\\.b")
	l.Says(":2", "HSET chinese t three l chinese")
	l.Says("OK", `JSON.SET j $ {"$a":"x","a":"y"}`)
	l.Says("LANGUAGE chinese is not supported", "FT.INFO old")
	l.Says(":0", `FT.SEARCH old $p PARAMS 2 p a\.b DIALECT 2`)
	l.Says("ERR PHONETIC is not supported", "FT.SEARCH old x=>{$phonetic:true}")
	l.Says("ERR GEOSHAPE is not supported", "FT.SEARCH old @t:[within,$w]")
	l.Says("ERR TERMS is not supported", "FT.SPELLCHECK old x TERMS INCLUDE d")
	if info := l.Ask("FT.INFO", "old"); strings.Contains(info, "field statistics") {
		t.Errorf("FT.INFO has changed below its level: %s", info)
	}

	l.Apply(nil, fsm.SetLevel(call.LevelProduction))
	l.Says("OK", "FT.CREATE new SCHEMA t TEXT")
	l.Says(":1", "HSET chinese more x")
	for range 2 {
		l.Says(":0", "FT.SEARCH old two")
		l.Says(":1", "FT.SEARCH old onetwo")
		l.Says(":1", "FT.SEARCH old three")
		l.Says(":1", `FT.SEARCH old $p PARAMS 2 p a\.b DIALECT 2`)
		l.Says(":1", "FT.SEARCH json @a:{x}")
		l.Says(":1", "FT.SEARCH new two")
		l.Restart()
	}
}

func TestWordLimits(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.Says("OK", "FT.CREATE i SCHEMA t TEXT")
	long := strings.Repeat("x", 4096)
	l.Says("at most 4096 bytes", "FT.DICTADD d short x"+long)
	l.Says("at most 4096 bytes", "FT.SYNUPDATE i x"+long+" short")
	answer := ":"
	for i := 0; strings.HasPrefix(answer, ":") && i < 100; i++ {
		answer = l.Ask(strings.Fields("FT.DICTADD " + long[i:] + machinetest.Repeated("#", 100))...)
	}
	if !strings.Contains(answer, "together may take at most") {
		t.Errorf("got %s", answer)
	}
	l.Says("together may take at most", "FT.SYNUPDATE i "+long+machinetest.Repeated("#", 100))
	l.Says("OK", "FLUSHALL")
	l.Says(":1", "FT.DICTADD d short")
}
