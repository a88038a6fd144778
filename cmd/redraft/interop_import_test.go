package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/snapshot"
)

// TestInteropLargeValue moves a list that is larger than an entry from redis-server to a follower, and back.
func TestInteropLargeValue(t *testing.T) {
	requireInterop(t)
	redis, nodes := startRedis(t), startPatientCluster(t)
	elements := "180000"
	if nightly() {
		elements = "2000000"
	}
	redis.mustAll("CONFIG SET rdbcompression no")
	redis.must("EVAL", "for i = 1, tonumber(ARGV[1]) do redis.call('rpush', KEYS[1], string.format('x%099d', i)) end", "1", "list", elements)
	digest := redis.must("DEBUG", "DIGEST")
	follower := nodes[(leader(t, nodes)+1)%3]
	redis.must("MIGRATE", "127.0.0.1", follower.port(), "list", "0", "60000")
	if got := follower.must("DEBUG", "DIGEST"); got != digest {
		t.Errorf("the cluster has the digest %v, want %v", got, digest)
	}
	agree(t, nodes)
	follower.must("MIGRATE", "127.0.0.1", redis.port(), "list", "0", "60000")
	if got := redis.must("DEBUG", "DIGEST"); got != digest {
		t.Errorf("redis-server has the digest %v, want %v", got, digest)
	}
}

// eventsSetting returns notify-keyspace-events.
func (p *process) eventsSetting() any {
	return field(p.must("CONFIG", "GET", "notify-keyspace-events"), "notify-keyspace-events")
}

// countAll calls PFCOUNT for the HyperLogLogs of mixedLoad. It stores its result in the value without an event, so only then are their
// bytes the same on both sides.
func countAll(servers ...*process) {
	for _, p := range servers {
		for i := range 10 {
			p.mustAll("PFCOUNT p"+strconv.Itoa(i), "SELECT 1", "PFCOUNT p"+strconv.Itoa(i))
		}
	}
}

// TestInteropImportByEvents imports under a mixed load while the leader changes. Then come the changes that have no events.
func TestInteropImportByEvents(t *testing.T) {
	requireInterop(t)
	redis, nodes := startRedis(t, "--notify-keyspace-events", "Kx"), startPatientCluster(t)
	redis.mustAll("DEBUG POPULATE 3000", "SELECT 3", "SET flushed v", "SELECT 4", "SET swapped v",
		"XADD stream 1-1 f v", "XGROUP CREATE stream g 0", "XGROUP CREATECONSUMER stream g c")
	setting, first := redis.eventsSetting(), leader(t, nodes)
	target := nodes[(first+1)%3]
	stop := mixedLoad(t, redis.addr)
	importing := startImport(t, redis.url(), target)
	nodes[first].kill()

	redis.mustAll("MULTI", "SELECT 3", "FLUSHDB", "SWAPDB 4 5", "EXEC")
	importing.awaitOutput("flushed or swapped", 1)
	target.awaitInfo("db5", "keys=2,expires=0,avg_ttl=0")
	redis.mustAll("CLIENT KILL TYPE pubsub", "DEL key:1")
	importing.awaitOutput("was lost", 1)
	for _, key := range []string{"first", "second"} { // after the second one, no pass by comparing is left
		redis.mustAll("SET " + key + " v")
		eventually(t, "a key to be copied", func() error {
			if got, err := target.ask("GET", key); got != "v" {
				return fmt.Errorf("got %v, %v", got, err)
			}
			return nil
		})
	}
	stop()
	redis.mustAll("DEL key:2", "SET last v", "SELECT 5", "XREADGROUP GROUP g c STREAMS stream >")
	redis.must("FUNCTION", "LOAD", strings.ReplaceAll(mixedLibrary, "mixed", "late"))
	importing.endImport(syscall.SIGINT, 0)

	if got := redis.eventsSetting(); got != setting || strings.Count(importing.logText(), "all keys are compared") != 2 {
		t.Errorf("notify-keyspace-events is %q, want %q; or the import has not compared twice", got, setting)
	}
	expectRun(t, 0, "compare --with "+redis.url()+" --to "+target.url())
	countAll(redis, target)
	sameData(t, redis.addr, target.addr)
}

// TestInteropImportByComparing imports from a server that hides what managed services hide, and what old ones do not have.
func TestInteropImportByComparing(t *testing.T) {
	requireInterop(t)
	redis := startRedis(t, "--rename-command", "CONFIG", "", "--rename-command", "MEMORY", "", "--rename-command", "PEXPIRETIME", "")
	node := newNode(t, "node", "--enable-debug-command", "yes").start().ready()
	redis.mustAll("DEBUG POPULATE 1500", "ACL SETUSER importer on >secret ~* &* +@read +@connection +info +time +psubscribe +function|list")
	from := "redis://importer:secret@" + redis.addr
	for _, c := range []struct{ changes, says string }{{"auto", "found by comparing"}, {"events", "has sent no keyspace event"}} {
		stop := mixedLoad(t, redis.addr)
		importing := startImport(t, from, node, "--overwrite", "--changes", c.changes)
		stop()
		redis.mustAll("DEL "+redis.must("RANDOMKEY").(string), "SET last "+c.changes)
		importing.endImport(syscall.SIGINT, 0)
		importing.awaitOutput(c.says, 1)
		expectRun(t, 0, "compare --with "+from+" --to "+node.url())
		countAll(redis, node)
		eventually(t, "equal digests", func() error {
			if redis.must("DEBUG", "DIGEST") != node.must("DEBUG", "DIGEST") {
				return errors.New("they differ")
			}
			return nil
		})
	}
}

// TestInteropImportFails: a key that redraft refuses, a signal, and a source that restarts.
func TestInteropImportFails(t *testing.T) {
	requireInterop(t)
	redis, node := startRedis(t, "--databases", "17"), newNode(t, "node").start().ready()
	redis.mustAll("SET good v", "HSET h first 1 other 2")
	payload := []byte(strings.Replace(redis.must("DUMP", "h").(string), "other", "first", 1)) // redis-server does not mind a field twice
	payload = binary.LittleEndian.AppendUint64(payload[:len(payload)-8], snapshot.Checksum(0, payload[:len(payload)-8]))
	redis.must("RESTORE", "h", "0", string(payload), "REPLACE")
	command := "import --overwrite --from " + redis.url() + " --to " + node.url()
	expectRun(t, 1, command, `key "h", type "hash"`, "--skip-unsupported")
	expectRun(t, 0, command+" --skip-unsupported", `skipped database 0, key "h"`, "holds 1 keys", "1 skipped")
	expectRun(t, 1, "import --overwrite --from "+node.url()+" --to "+redis.url(), "not a node of redraft")
	redis.mustAll("DEL h", "SELECT 16", "SET k v")
	expectRun(t, 1, command, "a larger value of databases")
	redis.mustAll("SELECT 16", "DEL k")

	startImport(t, redis.url(), node, "--overwrite").endImport(syscall.SIGTERM, 1)
	if got := redis.eventsSetting(); got != "" {
		t.Errorf("notify-keyspace-events is still %q", got)
	}

	importing := startImport(t, redis.url(), node, "--overwrite")
	redis.kill()
	redis.start()
	importing.awaitOutput("import: "+redis.addr+": the server has restarted", 1)
	if node.must("GET", "good") != "v" {
		t.Error("the cluster has lost its key together with the source")
	}
}

// startRedisCluster starts a Redis Cluster of three masters.
func startRedisCluster(t *testing.T) (masters []*process) {
	for i, slots := range []string{"0 5000", "5001 10000", "10001 16383"} {
		bus := strconv.Itoa(freePorts(t, 1)[0])
		m := startRedis(t, "--cluster-enabled", "yes", "--cluster-port", bus)
		m.mustAll("CLUSTER ADDSLOTSRANGE "+slots, "CLUSTER SET-CONFIG-EPOCH "+strconv.Itoa(i+1))
		for _, other := range masters {
			other.mustAll("CLUSTER MEET 127.0.0.1 " + m.port() + " " + bus)
		}
		masters = append(masters, m)
	}
	for _, m := range masters {
		eventually(t, "the Redis Cluster to form", func() error {
			if info := m.must("CLUSTER", "INFO").(string); !strings.Contains(info, "cluster_state:ok") {
				return errors.New(info)
			}
			return nil
		})
	}
	return masters
}

func TestInteropImportFromRedisCluster(t *testing.T) {
	requireInterop(t)
	node, masters := newNode(t, "node").start().ready(), startRedisCluster(t)
	tags := []string{"{b}", "{c}", "{a}"} // their slots are 3300, 7365 and 15495
	for i, m := range masters {
		m.mustAll("DEBUG POPULATE 1500 " + tags[i])
		m.must("FUNCTION", "LOAD", mixedLibrary)
	}
	node.mustAll("SET {a}own v", "SELECT 1", "SET own v")
	importing := startImport(t, masters[1].url(), node, "--overwrite")
	for i, m := range masters {
		m.mustAll("DEL "+tags[i]+":0 "+tags[i]+":1", "RPUSH "+tags[i]+"new a b")
	}
	importing.endImport(syscall.SIGINT, 0)
	importing.awaitOutput("holds 4497 keys and 1 function libraries", 1)
	compare := "compare --with " + masters[0].url() + " --to " + node.url()
	expectRun(t, 0, compare, "equal: 4497 keys")
	node.mustAll("DEL {c}:7", "SET {a}own v")
	expectRun(t, 1, compare, `"{c}:7": missing in redraft`, `"{a}own": only in redraft`, "2 difference")

	importing = startImport(t, masters[0].url(), node, "--overwrite")
	masters[0].mustAll("CLUSTER SETSLOT 0 NODE " + masters[1].must("CLUSTER", "MYID").(string))
	masters[1].mustAll("CLUSTER SETSLOT 0 NODE " + masters[1].must("CLUSTER", "MYID").(string))
	importing.awaitOutput("have got another master", 1)
}

// TestInteropCompare: other encodings are no difference, and each kind of difference is found, also behind the first page of a value.
func TestInteropCompare(t *testing.T) {
	requireInterop(t)
	redis := startRedis(t)
	node := newNode(t, "node", "--hash-max-listpack-entries", "0", "--zset-max-listpack-entries", "0", "--set-max-intset-entries", "0")
	node.start().ready()
	const fill = `for i = 1, 600 do
		redis.call('rpush', 'list', i) redis.call('sadd', 'set', i) redis.call('hset', 'hash', i, i) redis.call('zadd', 'zset', i / 7, i)
		for _, s in ipairs{'entries', 'id', 'groups', 'consumers', 'pending', 'owner', 'position'} do redis.call('xadd', s, i, 'f', i) end
	end
	for _, s in ipairs{'consumers', 'pending', 'owner', 'position'} do
		redis.call('xgroup', 'create', s, 'g', 0) redis.call('xreadgroup', 'group', 'g', 'c', 'streams', s, '>')
		redis.call('xgroup', 'createconsumer', s, 'g', 'd')
	end`
	redis.must("EVAL", fill, "0")
	redis.must("FUNCTION", "LOAD", mixedLibrary)
	redis.mustAll("MSET string v missing v type v deadline v persistent v", "PEXPIREAT deadline 4000000000000", "EXPIRE persistent 100000",
		"HSET smallhash a 1 b 2", "ZADD smallzset 0.1 a -0 b inf c", "SADD smallset 1 2", "PFADD hll a b", "RPUSH order a b")
	expectRun(t, 0, "import --from "+redis.url()+" --to "+node.url())
	compare := "compare --with " + redis.url() + " --to " + node.url()
	redis.mustAll("PFCOUNT hll")
	expectRun(t, 0, compare, "equal: 21 keys and 1 function libraries")

	const value, groups = "the value differs", "the consumer groups differ"
	var want []string
	for _, c := range [][3]string{
		{"string", "SET string w", value}, {"list", "LSET list -1 x", value}, {"order", "LMOVE order order LEFT RIGHT", value},
		{"set", "SREM set 600", value}, {"hash", "HSET hash 600 x", value}, {"zset", "ZINCRBY zset 1e-12 600", value},
		{"hll", "PFADD hll c", value}, {"entries", "XDEL entries 599-0", value}, {"id", "XSETID id 700-0", value},
		{"groups", "XGROUP CREATE groups g 0", groups}, {"consumers", "XGROUP CREATECONSUMER consumers g e", groups},
		{"pending", "XACK pending g 600-0", groups}, {"owner", "XCLAIM owner g d 0 600-0 JUSTID", groups},
		{"position", "XGROUP SETID position g 5", groups}, {"missing", "DEL missing", "missing in redraft"},
		{"extra", "SET extra v", "only in redraft"}, {"type", "SUNIONSTORE type set", "the type is set in redraft, and string"},
		{"deadline", "PEXPIREAT deadline 4000000000001", "the deadline is 2096-10-02T07:06:40.001Z in redraft"},
		{"persistent", "PERSIST persistent", "the deadline is none in redraft"},
	} {
		node.mustAll(c[1])
		want = append(want, fmt.Sprintf("database 0, key %q: %s", c[0], c[2]))
	}
	node.mustAll("SELECT 9", "SET extra v")
	node.must("FUNCTION", "LOAD", "REPLACE", mixedLibrary+" ")
	want = append(want, `database 9, key "extra": only in redraft`, `function library "mixed": the code differs`)
	expectRun(t, 1, compare, append(want, fmt.Sprint(len(want), " difference"))...)

	expectRun(t, 0, "import --overwrite --from "+redis.url()+" --to "+node.url(), "2 deleted")
	expectRun(t, 0, compare)
}
