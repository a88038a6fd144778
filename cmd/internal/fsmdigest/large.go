package main

import (
	"fmt"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/watch"
)

// This file has the rare activities with many keys or large values, for which the machine has separate code paths.

// writeManyKeys adds so many hashes that indexing, expiring or dropping them takes several entries. They all expire at the same time.
func (n *node) writeManyKeys() {
	expiry := n.now + 1000 + n.Int64N(3000)
	var items [][]byte
	for i := range 150 << n.IntN(4) {
		key := fmt.Sprintf("{%s}many:%d", n.tag, i)
		items = append(items, n.expand("HSET "+key+" field:0 <text> field:2 <n> v <vector>").item())
		items = append(items, n.expand(fmt.Sprint("PEXPIREAT ", key, " ", expiry)).item())
	}
	n.proposeAll(items...)
	if n.group == 0 {
		n.propose(n.expand("FT.DROPINDEX hashes").item())
		n.propose(n.expand(hashIndex).item())
		buildIndexes(n)
	}
}

// largeScenarios returns sequences of templates that make a large value and use it. KEY and OTHER stand for two keys.
func largeScenarios() [][]string {
	return [][]string{
		{"SETRANGE KEY 40000|1200000 x", "COPY KEY OTHER", "GETEX KEY PX 5000", "APPEND KEY <long>"},
		{"SADD KEY <elements>", "SUNIONSTORE OTHER KEY", "SPOP KEY 70", "SMOVE OTHER KEY <n>"},
		{"RPUSH KEY <huge> <huge> <huge>", "LMOVE KEY OTHER LEFT LEFT", "LMPOP 2 KEY OTHER LEFT COUNT 2"},
		{"RPUSH KEY <elements>", "SORT KEY ALPHA STORE OTHER", "LMPOP 2 KEY OTHER LEFT COUNT 70", "LMOVE OTHER KEY LEFT LEFT"},
		{"HSET KEY <elements> field:0 <huge>", "HPEXPIRE KEY <ms> FIELDS 1 field:0", "COPY KEY OTHER", "HSET KEY field:0 <huge>"},
		{"SADD KEY <elements>", "ZUNIONSTORE OTHER 1 KEY", "ZPOPMIN OTHER 70", "ZREMRANGEBYRANK OTHER 0 5"},
		{"XADD KEY * <elements>", "XADD KEY * field <huge>", "XGROUP CREATE KEY g0 0", "XREADGROUP GROUP g0 c0 STREAMS KEY >", "COPY KEY OTHER"},
		{"JSON.SET KEY $ <huge-document>", "JSON.GET KEY INDENT <text> $..*", "JSON.GET KEY $ $.list", "COPY KEY OTHER"},
		{"BF.RESERVE KEY 0.01 50000", "BF.MADD KEY <elements>", "COPY KEY OTHER"},
		{"CF.RESERVE KEY 100000", "CF.INSERT KEY ITEMS <elements>", "COPY KEY OTHER"},
		{"CMS.INITBYDIM KEY 10000 3", "CMS.INITBYDIM OTHER 10000 3", "CMS.INCRBY KEY <long> <n>", "CMS.MERGE OTHER 1 KEY"},
		{"TOPK.RESERVE KEY 50 5000 3 0.9", "TOPK.ADD KEY <elements>", "COPY KEY OTHER", "TOPK.LIST KEY"},
		{"TDIGEST.CREATE KEY COMPRESSION 2000", "TDIGEST.ADD KEY <n> <n>", "TDIGEST.MERGE OTHER 1 KEY"},
		{"TS.CREATE KEY LABELS kind <huge>", "TS.CREATE OTHER", "TS.CREATERULE KEY OTHER AGGREGATION sum 1", "TS.MADD KEY 1 <n> KEY 2 <n>"},
		{"VADD KEY VALUES 2 1 <n> <huge>", "VADD KEY VALUES 2 2 <n> <long>", "COPY KEY OTHER", "VREM KEY <huge>"},
		{"FT.SUGADD KEY word 1 PAYLOAD <huge>", "FT.SUGADD KEY work 2 PAYLOAD <huge>", "COPY KEY OTHER"},
	}
}

// useLargeValue runs one of the largeScenarios. It gives the keys a short TTL, because they would otherwise slow down snapshots.
func (n *node) useLargeValue() {
	keys := strings.NewReplacer("KEY", "{"+n.tag+"}large:0", "OTHER", "{"+n.tag+"}large:1")
	n.propose(n.expand(keys.Replace("DEL KEY OTHER")).item())
	for _, template := range pick(n.dice, largeScenarios()) {
		c := n.expand(keys.Replace(template))
		switch {
		case !n.commands.allows(c):
		case c.spec.IsRead():
			n.readString(fsm.Call{Spec: c.spec, Args: c.args})
		case n.machine.HasLevel(fsm.LevelOnce) && n.oneIn(2):
			token := n.newToken(c)
			item := token.AppendItem(nil, 0, n.oneIn(2), c.item())
			n.proposeAll(item, item)
		default:
			n.propose(c.item())
		}
	}

	// A transaction that copies a large value several times makes the change feed postpone some of the copies.
	duplicate := n.expand(keys.Replace("COPY KEY OTHER REPLACE")).item()
	last := n.expand(keys.Replace(n.oneOf("DEL OTHER", "UNLINK KEY", "SWAPDB 1 2"))).item()
	n.propose(fsm.Transaction(nil, nil, [][]byte{duplicate, duplicate, duplicate, last}))

	n.propose(n.expand(keys.Replace("PEXPIRE KEY 500")).item())
	n.propose(n.expand(keys.Replace("PEXPIRE OTHER 500")).item())
}

// readMuch runs a read that takes so much work that the machine continues it on a view of the data, outside the lock. The read runs alone,
// in a script, or in a transaction.
func (n *node) readMuch() {
	key := fmt.Sprintf("{%s}large", n.tag)
	n.propose(n.expand("SETRANGE " + key + " 2300 x").item())
	large := n.expand("LCS " + key + " " + key + " LEN")
	if n.oneIn(3) {
		large = n.script(large, true)
	}
	call := n.newCall(large)
	call.DB = 0
	if !n.oneIn(3) {
		gone := n.oneIn(2)
		call.Gone = func(overdue bool) bool {
			n.record(topicCalls, "gone", overdue)
			return gone
		}
	}
	calls := append([]fsm.Call{call}, n.randomCalls()...)
	if n.oneIn(2) {
		answered := n.machine.Read(0, n.Uint64(), calls)
		n.recordCalls(answered, calls)
	} else {
		unchanged := n.machine.Consistent(new(watch.Watcher), 0, n.Uint64(), calls)
		n.recordCalls(unchanged, calls)
	}
	n.propose(n.expand("DEL " + key).item())
}
