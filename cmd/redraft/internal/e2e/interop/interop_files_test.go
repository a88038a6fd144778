package interop

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// thresholds returns the arguments that set all limits of compact encodings to their lowest values, or so high that all values of
// fillAllTypes are compact.
func thresholds(high bool) (args []string) {
	for _, p := range [][3]string{
		{"hash-max-listpack-entries", "0", "1000000"}, {"hash-max-listpack-value", "0", "1000000"},
		{"zset-max-listpack-entries", "0", "1000000"}, {"zset-max-listpack-value", "0", "1000000"},
		{"set-max-intset-entries", "0", "1000000"}, {"list-max-listpack-size", "1", "-5"}, {"hll-sparse-max-bytes", "0", "16000"},
		{"stream-node-max-entries", "1", "0"}, {"stream-node-max-bytes", "1", "0"},
	} {
		value := p[1]
		if high {
			value = p[2]
		}
		args = append(args, "--"+p[0], value)
	}
	return append(args, "--enable-debug-command", "yes")
}

// edgeElements returns strings at the limits of the encodings of integers and lengths.
func edgeElements() (all []string) {
	for _, bits := range []int{0, 4, 7, 8, 12, 15, 23, 31, 62} {
		for _, n := range []int64{1<<bits - 1, 1 << bits, -1 << bits, -1<<bits - 1} {
			all = append(all, strconv.FormatInt(n, 10))
		}
	}
	all = append(all, "12", "13", "9223372036854775807", "-9223372036854775808", "9223372036854775808", "007", "-0", "\x00\xff\r\n")
	for _, n := range []int{0, 20, 44, 45, 63, 64, 250, 251, 254, 4095, 4096, 16383, 16384, 70000} {
		all = append(all, strings.Repeat("x", n))
	}
	return all
}

// allTypeCommands returns commands that make values of all types. What encodings they get depends on the thresholds.
func allTypeCommands() (commands [][]string) {
	list := []string{"RPUSH", "list"}
	set := []string{"SADD", "set"}
	hash := []string{"HSET", "hash"}
	zset := []string{"ZADD", "zset"}
	strs := []string{"MSET"}
	ints := []string{"SADD", "ints"}
	hll := []string{"PFADD", "hll"}
	scores := []string{"0", "-1", "0.1", "1e300", "-2.5e-300", "inf", "-inf", "9007199254740993", "17"}
	for i, e := range edgeElements() {
		list, set, hash = append(list, e), append(set, e), append(hash, e, e)
		zset, strs = append(zset, scores[i%len(scores)], e), append(strs, "string:"+e, e)
		commands = append(commands, []string{"XADD", "stream", fmt.Sprintf("%d-%d", 1+i/3, i), "f" + strconv.Itoa(i/10), e})
	}
	for i := range 600 {
		n := strconv.Itoa(i * i * i * 1000)
		list = append(list, n)
		ints = append(ints, n)
		hll = append(hll, n)
		hash = append(hash, "f"+n, n)
		zset = append(zset, n, "m"+n)
	}
	commands = append(commands, list, set, hash, zset, strs, ints, hll, []string{"FUNCTION", "LOAD", mixedLibrary})
	for line := range strings.SplitSeq(`SADD ints16 1 -2;SADD ints32 1 70000;HSET small f v;RPUSH short a;ZADD one 1 a;SETBIT bits 9000 1
GEOADD places 13.4 52.5 Berlin;PEXPIREAT hash 4102444800001;PEXPIREAT list 4102444800002;SET expiring v PXAT 4102444800003
DEBUG QUICKLIST-PACKED-THRESHOLD 10;RPUSH plain a an-element-in-a-node-of-its-own b
XGROUP CREATE stream readers 0;XGROUP CREATE stream idle $;XGROUP CREATECONSUMER stream idle nobody
XREADGROUP GROUP readers ann COUNT 7 STREAMS stream >;XREADGROUP GROUP readers bob COUNT 3 STREAMS stream >
XACK stream readers 1-1;XCLAIM stream readers bob 0 1-2 RETRYCOUNT 9;XDEL stream 2-3 5-12;XGROUP CREATE empty g $ MKSTREAM
XADD emptied 7-7 f v;XDEL emptied 7-7;PEXPIREAT stream 4102444800004;COPY zset other DB 15;COPY hash other DB 15 REPLACE`, "\n") {
		for command := range strings.SplitSeq(line, ";") {
			commands = append(commands, strings.Fields(command))
		}
	}
	return commands
}

func fillAllTypes(p *harness.Node) *harness.Node {
	p.T.Helper()
	for _, words := range allTypeCommands() {
		p.Must(words...)
	}
	return p
}

// sameCopy is like sameData, for a copy by a file or by payloads, which also keeps the times of consumers and the bytes of FUNCTION DUMP.
func sameCopy(t *harness.T, node, redis *harness.Node) {
	t.Helper()
	sameData(t, node.Addr, redis.Addr)
	redis.Must("CONFIG", "SET", "rdbcompression", "no")
	defer redis.Must("CONFIG", "SET", "rdbcompression", "yes")
	for _, words := range [][]string{{"XINFO", "STREAM", "stream", "FULL", "COUNT", "0"}, {"FUNCTION", "DUMP"}} {
		ours := fmt.Sprint(withoutFields(node.Must(words...), "radix-tree-nodes"))
		if theirs := fmt.Sprint(withoutFields(redis.Must(words...), "radix-tree-nodes")); ours != theirs {
			t.Errorf("%s: redraft has\n%.2000q\nredis-server has\n%.2000q", words, ours, theirs)
		}
	}
}

// copyByPayloads replaces the data of one server with the data of another, with DUMP and RESTORE.
func copyByPayloads(t *harness.T, from, to *harness.Node) {
	t.Helper()
	to.Must("FLUSHALL")
	to.Must("FUNCTION", "RESTORE", from.Must("FUNCTION", "DUMP").(string), "FLUSH")
	for _, k := range from.Must("KEYS", "*").([]any) {
		key := k.(string)
		deadline := max(0, from.Must("PEXPIRETIME", key).(int64))
		to.Must("RESTORE", key, strconv.FormatInt(deadline, 10), from.Must("DUMP", key).(string), "ABSTTL")
	}
	to.Must("COPY", "hash", "other", "DB", "15")
}

// exportToRedis starts a redis-server with a file that redis-cli fetched from a node. The server checks all values as it loads them.
func exportToRedis(t *harness.T, node *harness.Node, args []string) *harness.Node {
	t.Helper()
	redis := t.NewRedis(append(slices.Clone(args), "--sanitize-dump-payload", "yes")...)
	if _, stderr, status := t.Execute(nil, "redis-cli", "-p", node.Port(), "--rdb", filepath.Join(redis.Dir(), "dump.rdb")); status != 0 {
		t.Fatalf("redis-cli --rdb: %s", stderr)
	}
	return redis.Start().Loaded()
}

// TestInteropFiles moves all types in all encodings between redraft and redis-server, in both directions, as files and as payloads.
// Each side has its thresholds at the low end and at the high end.
func TestInteropFiles(t *testing.T) { harness.Loopback(t, testInteropFiles) }

func testInteropFiles(t *harness.T) {
	requireInterop(t)
	for _, high := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
		ours, theirs := thresholds(high[0]), thresholds(high[1])
		t.Run(fmt.Sprintf("redraft high %v, redis high %v", high[0], high[1]), func(t *harness.T) {
			node := fillAllTypes(t.NewNode("node", ours...).Start().Ready())
			redis := exportToRedis(t, node, theirs)
			sameCopy(t, node, redis)
			copyByPayloads(t, node, redis)
			sameCopy(t, node, redis)

			redis.Must("FLUSHALL")
			redis.Must("FUNCTION", "FLUSH")
			fillAllTypes(redis).Must("SAVE")
			restored := t.NewNode("restored", append(ours, "--restore", filepath.Join(redis.Dir(), "dump.rdb"))...).Start().Ready()
			sameCopy(t, restored, redis)
			copyByPayloads(t, redis, node)
			sameCopy(t, node, redis)
		})
	}
}

// TestInteropVersion9 lets redis-server check the ziplists of version 9. The node warns of what this version cannot represent.
func TestInteropVersion9(t *testing.T) { harness.Loopback(t, testInteropVersion9) }

func testInteropVersion9(t *harness.T) {
	requireInterop(t)
	node := fillAllTypes(t.NewNode("node", append(thresholds(true), "--rdb-version", "9")...).Start().Ready())
	node.Must("HPEXPIREAT", "small", "4102444800000", "FIELDS", "1", "f")
	redis := exportToRedis(t, node, thresholds(true))
	node.Must("HPERSIST", "small", "FIELDS", "1", "f")
	if ours, theirs := node.Must("DEBUG", "DIGEST"), redis.Must("DEBUG", "DIGEST"); ours != theirs {
		t.Errorf("redraft has the digest %v, redis-server %v", ours, theirs)
	}
	ours := node.Must("XPENDING", "stream", "readers")
	theirs := redis.Must("XPENDING", "stream", "readers")
	if fmt.Sprint(ours) != fmt.Sprint(theirs) {
		t.Errorf("redraft has the pending entries %v, redis-server %v", ours, theirs)
	}
	for _, want := range []string{"deadlines of hash fields were left out", "functions were left out"} {
		if !strings.Contains(node.LogText(), want) {
			t.Errorf("the log does not say %q", want)
		}
	}
}
