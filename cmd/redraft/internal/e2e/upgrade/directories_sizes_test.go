//go:build linux

package upgrade

import (
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// This file writes what feature level 8 adds to the old data directories.

// classesOfParts sends an item of each class in parts. The last one names a watched key.
func (w *directoryWriter) classesOfParts() {
	long := strings.Repeat("x", 1_200_000)
	w.do("PUBLISH", "news", long)
	w.do("SREM", "set", long)
	w.do("WATCH", "number")
	w.do("MULTI")
	w.do("SET", "in parts", long)
	w.do("EXEC")
}

// beginUpload returns when the node has applied the first parts of a long write. The caller kills the node at once.
func (w *directoryWriter) beginUpload() {
	dataset := func() int {
		text, _ := w.node.InfoField("used_memory_dataset")
		n, _ := strconv.Atoi(text)
		return n
	}
	before := dataset()
	w.connect()
	w.t.Cleanup(func() { _ = w.c.Close() })
	go func() { _, _ = w.c.Do("SET", "unfinished", strings.Repeat("x", 50<<20)) }()
	for began := time.Now(); dataset() < before+1<<19; { // without pauses, which would let the archive grow
		if time.Since(began) > redistest.Timeout {
			w.t.Fatal("the upload has not begun")
		}
	}
}

// piecesAndEffects moves a slot from another node to the first one, with each kind of record.
func (s spreadWriter) piecesAndEffects(other *harness.Node) {
	c := s.cluster
	slot := strconv.Itoa(harness.KeySlot("{pieces}"))
	c.Move(slot, other)
	for i := range 40 {
		n := strconv.Itoa(i)
		long := n + strings.Repeat("x", 8000)
		s.do("APPEND", "{pieces}string", long)
		s.do("RPUSH", "{pieces}list", long)
		s.do("SADD", "{pieces}set", long)
		s.do("ZADD", "{pieces}sorted set", n, long)
		s.do("HSET", "{pieces}hash", n, long)
		s.do("HSET", "{pieces}deadlines", n, long)
		s.do("XADD", "{pieces}stream", "1-"+n, "field", long)
	}
	s.do("HPEXPIREAT", "{pieces}deadlines", "4102444800000", "FIELDS", "1", "7")
	s.do("XGROUP", "CREATE", "{pieces}stream", "group", "0")
	s.do("XREADGROUP", "GROUP", "group", "consumer", "COUNT", "3", "STREAMS", "{pieces}stream", ">")
	if s.level >= 9 {
		s.producers("{pieces}stream")
	}
	if s.level >= 10 {
		s.largeModules()
	}
	s.do("XADD", "{pieces}effects", "*", "field", strings.Repeat("x", 8000)) // fits into the first page

	s.do("CONFIG", "SET", "cluster-move-rate", "100")
	s.do("RAFT", "MOVE", slot, "TO", s.node.Addr)
	s.awaitArrival(c.Home(s.node).Number, true)
	s.do("XADD", "{pieces}effects", "*", "field", "its ID is the clock of the source")
	s.do("CONFIG", "SET", "cluster-move-rate", "0")
	c.Settle()
}

// questionsOnPieces returns commands that show the keys of piecesAndEffects.
func questionsOnPieces() [][]string {
	return [][]string{{"GET", "{pieces}string"}, {"LRANGE", "{pieces}list", "0", "-1"}, {"SORT_RO", "{pieces}set", "ALPHA"},
		{"ZRANGE", "{pieces}sorted set", "0", "-1", "WITHSCORES"}, {"HGETALL", "{pieces}hash"},
		{"HPEXPIRETIME", "{pieces}deadlines", "FIELDS", "2", "6", "7"}, {"XINFO", "STREAM", "{pieces}stream", "FULL"},
		{"XRANGE", "{pieces}effects", "-", "+"}}
}
