//go:build linux

package upgrade

import (
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// This file writes what feature level 9 adds to the old data directories.

// redis8 stores results of both dialects, and the new state of values, users and libraries. It leaves redis-version at 8.6.
func (w *directoryWriter) redis8() {
	const storeNumber = "EVAL return(redis.call('append',KEYS[1],0.1)) 1 {9}digits"
	w.doAll(storeNumber, "CONFIG SET redis-version 8.6 set-max-listpack-value 20", storeNumber,
		"SADD {9}set z y x 3 2 1", "SPOP {9}set 2", "RPUSH {9}list a b", "ZADD {9}scores 0.1 a",
		"MSETEX 3 {9}a 1 {9}b 2 {9}c 3 EXAT 4102444800", "SET {9}a 5 IFEQ 1", "INCREX {9}a BYINT 9 UBOUND 7 SATURATE",
		"BITOP ONE {9}bits {9}a {9}b", "DELEX {9}b IFNE 1", "DELIFEQ {9}c 3",
		"CONFIG SET import-mode yes", "CLIENT IMPORT-SOURCE ON", "SET {9}imported v PXAT 5", "PERSIST {9}imported",
		"CLIENT IMPORT-SOURCE OFF", "CONFIG SET import-mode no", "ACL SETUSER dave db=1,5 +get")
	w.producers("{9}stream")
	w.producers("{9}waiting")
	w.doAll("XACKDEL {9}stream readers ACKED IDS 1 4102444800000-0")
	w.do("FUNCTION", "LOAD", "#!lua name=later\nlocal v = redis.REDIS_VERSION redis.register_function('loaded', function() return v end)")
}

// producers gives a stream an idempotent producer, and a consumer that was never active. Its IDs are in the year 2100, so no record expires.
func (w *directoryWriter) producers(key string) {
	w.doAll("XADD "+key+" 4102444800000-0 f v", "XCFGSET "+key+" IDMP-MAXSIZE 7", "XADD "+key+" IDMP producer message * f v",
		"XGROUP CREATE "+key+" readers 0", "XREADGROUP GROUP readers busy STREAMS "+key+" >", "XGROUP CREATECONSUMER "+key+" readers idle")
}

func (w *directoryWriter) doAll(lines ...string) {
	for _, line := range lines {
		w.do(strings.Fields(line)...)
	}
}

// waitToClaim blocks a client until a pending entry has been idle for a hundred years.
func (w *directoryWriter) waitToClaim() {
	c := harness.NewPipeline(w.t, w.node, "{tag}")
	c.Send("XREADGROUP GROUP readers claims BLOCK 0 CLAIM 3000000000000 STREAMS {9}waiting >")
	redistest.Eventually(w.t, "the command to be in the log", func() bool {
		return strings.Contains(harness.AsText(w.node.Must("XINFO", "CONSUMERS", "{9}waiting", "readers")), "claims")
	})
}

// questionsOnRedis8 has commands that show what redis8 has stored.
var questionsOnRedis8 = []string{"MGET {9}digits {9}a {9}b {9}c {9}bits {9}imported", "SMEMBERS {9}set", "OBJECT ENCODING {9}set",
	"OBJECT ENCODING {9}list", "ZSCAN {9}scores 0", "XINFO STREAM {9}stream FULL", "DUMP {9}stream", "FCALL loaded 0",
	"CONFIG GET redis-version set-max-listpack-*"}
