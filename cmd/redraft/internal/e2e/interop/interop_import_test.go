package interop

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
	"github.com/redraftdb/redraft/snapshot"
)

// TestInteropLargeValue moves a list that is larger than an entry from redis-server to a follower, and back.
func TestInteropLargeValue(t *testing.T) { harness.Loopback(t, testInteropLargeValue) }

func testInteropLargeValue(t *harness.T) {
	requireInterop(t)
	redis := t.StartRedis()
	nodes := startPatientCluster(t)
	elements := "180000"
	if redistest.TimeIsLimited() { // beside other tests, 200 MB do not move within the timeout
		elements = "2000000"
	}
	redis.MustAll("CONFIG SET rdbcompression no")
	redis.Must("EVAL", "for i = 1, tonumber(ARGV[1]) do redis.call('rpush', KEYS[1], string.format('x%099d', i)) end", "1", "list", elements)
	digest := redis.Must("DEBUG", "DIGEST")
	follower := nodes[(harness.Leader(t, nodes)+1)%3]
	redis.Must("MIGRATE", "127.0.0.1", follower.Port(), "list", "0", "60000")
	if got := follower.Must("DEBUG", "DIGEST"); got != digest {
		t.Errorf("the cluster has the digest %v, want %v", got, digest)
	}
	harness.Agree(t, nodes)
	follower.Must("MIGRATE", "127.0.0.1", redis.Port(), "list", "0", "60000")
	if got := redis.Must("DEBUG", "DIGEST"); got != digest {
		t.Errorf("redis-server has the digest %v, want %v", got, digest)
	}
}

// eventsSetting returns notify-keyspace-events.
func eventsSetting(p *harness.Node) any {
	return client.Field(p.Must("CONFIG", "GET", "notify-keyspace-events"), "notify-keyspace-events")
}

// countAll calls PFCOUNT for the HyperLogLogs of mixedLoad. It stores its result in the value without an event, so only then are their
// bytes the same on both sides.
func countAll(servers ...*harness.Node) {
	for _, p := range servers {
		for i := range 10 {
			p.MustAll("PFCOUNT p"+strconv.Itoa(i), "SELECT 1", "PFCOUNT p"+strconv.Itoa(i))
		}
	}
}

// TestInteropImportByEvents imports under a mixed load while the leader changes. Then come the changes that have no events.
func TestInteropImportByEvents(t *testing.T) { harness.Loopback(t, testInteropImportByEvents) }

func testInteropImportByEvents(t *harness.T) {
	requireInterop(t)
	redis := t.StartRedis("--notify-keyspace-events", "Kx")
	nodes := startPatientCluster(t)
	redis.MustAll("DEBUG POPULATE 3000", "SELECT 3", "SET flushed v", "SELECT 4", "SET swapped v",
		"XADD stream 1-1 f v", "XGROUP CREATE stream g 0", "XGROUP CREATECONSUMER stream g c")
	setting := eventsSetting(redis)
	first := harness.Leader(t, nodes)
	target := nodes[(first+1)%3]
	stop := mixedLoad(t, redis.Addr)
	importing := harness.StartImport(t, redis.URL(), target)
	nodes[first].Kill()

	redis.MustAll("MULTI", "SELECT 3", "FLUSHDB", "SWAPDB 4 5", "EXEC")
	importing.AwaitOutput("flushed or swapped", 1)
	target.AwaitInfo("db5", "keys=2,expires=0,avg_ttl=0")
	redis.MustAll("CLIENT KILL TYPE pubsub", "DEL key:1")
	importing.AwaitOutput("was lost", 1)
	for _, key := range []string{"first", "second"} { // after the second key, no comparison pass is left
		redis.MustAll("SET " + key + " v")
		redistest.Eventually(t, "a key to be copied", func() error {
			if got, err := target.Ask("GET", key); got != "v" {
				return fmt.Errorf("got %v, %v", got, err)
			}
			return nil
		})
	}
	stop()
	redis.MustAll("DEL key:2", "SET last v", "SELECT 5", "XREADGROUP GROUP g c STREAMS stream >")
	redis.Must("FUNCTION", "LOAD", strings.ReplaceAll(mixedLibrary, "mixed", "late"))
	importing.EndImport(syscall.SIGINT, 0)

	if got := eventsSetting(redis); got != setting || strings.Count(importing.LogText(), "all keys are compared") != 2 {
		t.Errorf("notify-keyspace-events is %q, want %q; or the import has not compared twice", got, setting)
	}
	t.ExpectRun(0, "compare --with "+redis.URL()+" --to "+target.URL())
	countAll(redis, target)
	sameData(t, redis.Addr, target.Addr)
}

// TestInteropImportByComparing imports from a server that hides what managed services hide, and what old servers do not have.
func TestInteropImportByComparing(t *testing.T) { harness.Loopback(t, testInteropImportByComparing) }

func testInteropImportByComparing(t *harness.T) {
	requireInterop(t)
	redis := t.StartRedis("--rename-command", "CONFIG", "", "--rename-command", "MEMORY", "", "--rename-command", "PEXPIRETIME", "")
	node := t.NewNode("node", "--enable-debug-command", "yes").Start().Ready()
	redis.MustAll("DEBUG POPULATE 1500", "ACL SETUSER importer on >secret ~* &* +@read +@connection +info +time +psubscribe +function|list")
	from := "redis://importer:secret@" + redis.Addr
	for _, c := range []struct{ changes, says string }{{"auto", "found by comparing"}, {"events", "has sent no keyspace event"}} {
		stop := mixedLoad(t, redis.Addr)
		importing := harness.StartImport(t, from, node, "--overwrite", "--changes", c.changes)
		stop()
		redis.MustAll("DEL "+redis.Must("RANDOMKEY").(string), "SET last "+c.changes)
		importing.EndImport(syscall.SIGINT, 0)
		importing.AwaitOutput(c.says, 1)
		t.ExpectRun(0, "compare --with "+from+" --to "+node.URL())
		countAll(redis, node)
		redistest.Eventually(t, "equal digests", func() error {
			if redis.Must("DEBUG", "DIGEST") != node.Must("DEBUG", "DIGEST") {
				return errors.New("they differ")
			}
			return nil
		})
	}
}

// TestInteropImportFails: a key that redraft refuses, a signal, and a source that restarts.
func TestInteropImportFails(t *testing.T) { harness.Loopback(t, testInteropImportFails) }

func testInteropImportFails(t *harness.T) {
	requireInterop(t)
	redis := t.StartRedis("--databases", "17")
	node := t.NewNode("node").Start().Ready()
	redis.MustAll("SET good v", "HSET h first 1 other 2")
	payload := []byte(strings.Replace(redis.Must("DUMP", "h").(string), "other", "first", 1)) // redis-server tolerates a duplicate field
	payload = binary.LittleEndian.AppendUint64(payload[:len(payload)-8], snapshot.Checksum(0, payload[:len(payload)-8]))
	redis.Must("RESTORE", "h", "0", string(payload), "REPLACE")
	command := "import --overwrite --from " + redis.URL() + " --to " + node.URL()
	t.ExpectRun(1, command, `key "h", type "hash"`, "--skip-unsupported")
	t.ExpectRun(0, command+" --skip-unsupported", `skipped database 0, key "h"`, "holds 1 keys", "1 skipped")
	t.ExpectRun(1, "import --overwrite --from "+node.URL()+" --to "+redis.URL(), "not a node of redraft")
	redis.MustAll("DEL h", "SELECT 16", "SET k v")
	t.ExpectRun(1, command, "a larger value of databases")
	redis.MustAll("SELECT 16", "DEL k")

	harness.StartImport(t, redis.URL(), node, "--overwrite").EndImport(syscall.SIGTERM, 1)
	if got := eventsSetting(redis); got != "" {
		t.Errorf("notify-keyspace-events is still %q", got)
	}

	importing := harness.StartImport(t, redis.URL(), node, "--overwrite")
	redis.Kill()
	redis.Start()
	importing.AwaitOutput("import: "+redis.Addr+": the server has restarted", 1)
	if node.Must("GET", "good") != "v" {
		t.Error("the cluster has lost its key together with the source")
	}
}

// startRedisCluster starts a Redis Cluster of three masters.
func startRedisCluster(t *harness.T) (masters []*harness.Node) {
	for i, slots := range []string{"0 5000", "5001 10000", "10001 16383"} {
		bus := t.FreePort()
		m := t.StartRedis("--cluster-enabled", "yes", "--cluster-port", bus)
		m.MustAll("CLUSTER ADDSLOTSRANGE "+slots, "CLUSTER SET-CONFIG-EPOCH "+strconv.Itoa(i+1))
		for _, other := range masters {
			other.MustAll("CLUSTER MEET 127.0.0.1 " + m.Port() + " " + bus)
		}
		masters = append(masters, m)
	}
	for _, m := range masters {
		redistest.Eventually(t, "the Redis Cluster to form", func() error {
			if info := m.Must("CLUSTER", "INFO").(string); !strings.Contains(info, "cluster_state:ok") {
				return errors.New(info)
			}
			return nil
		})
	}
	return masters
}

func TestInteropImportFromRedisCluster(t *testing.T) {
	harness.Loopback(t, testInteropImportFromRedisCluster)
}

func testInteropImportFromRedisCluster(t *harness.T) {
	requireInterop(t)
	node := t.NewNode("node").Start().Ready()
	masters := startRedisCluster(t)
	tags := []string{"{b}", "{c}", "{a}"} // their slots are 3300, 7365 and 15495
	for i, m := range masters {
		m.MustAll("DEBUG POPULATE 1500 " + tags[i])
		m.Must("FUNCTION", "LOAD", mixedLibrary)
	}
	node.MustAll("SET {a}own v", "SELECT 1", "SET own v")
	importing := harness.StartImport(t, masters[1].URL(), node, "--overwrite")
	for i, m := range masters {
		m.MustAll("DEL "+tags[i]+":0 "+tags[i]+":1", "RPUSH "+tags[i]+"new a b")
	}
	importing.EndImport(syscall.SIGINT, 0)
	importing.AwaitOutput("holds 4497 keys and 1 function libraries", 1)
	compare := "compare --with " + masters[0].URL() + " --to " + node.URL()
	t.ExpectRun(0, compare, "equal: 4497 keys")
	node.MustAll("DEL {c}:7", "SET {a}own v")
	t.ExpectRun(1, compare, `"{c}:7": missing in redraft`, `"{a}own": only in redraft`, "2 difference")

	importing = harness.StartImport(t, masters[0].URL(), node, "--overwrite")
	masters[0].MustAll("CLUSTER SETSLOT 0 NODE " + masters[1].Must("CLUSTER", "MYID").(string))
	masters[1].MustAll("CLUSTER SETSLOT 0 NODE " + masters[1].Must("CLUSTER", "MYID").(string))
	importing.AwaitOutput("have got another master", 1)
}

// TestInteropCompare: different encodings do not count as a difference, and each kind of difference is found, even after the first page of
// a value.
func TestInteropCompare(t *testing.T) { harness.Loopback(t, testInteropCompare) }

func testInteropCompare(t *harness.T) {
	requireInterop(t)
	redis := t.StartRedis()
	node := t.NewNode("node", "--hash-max-listpack-entries", "0", "--zset-max-listpack-entries", "0", "--set-max-intset-entries", "0")
	node.Start().Ready()
	const fill = `for i = 1, 600 do
		redis.call('rpush', 'list', i) redis.call('sadd', 'set', i) redis.call('hset', 'hash', i, i) redis.call('zadd', 'zset', i / 7, i)
		for _, s in ipairs{'entries', 'id', 'groups', 'consumers', 'pending', 'owner', 'position'} do redis.call('xadd', s, i, 'f', i) end
	end
	for _, s in ipairs{'consumers', 'pending', 'owner', 'position'} do
		redis.call('xgroup', 'create', s, 'g', 0) redis.call('xreadgroup', 'group', 'g', 'c', 'streams', s, '>')
		redis.call('xgroup', 'createconsumer', s, 'g', 'd')
	end`
	redis.Must("EVAL", fill, "0")
	redis.Must("FUNCTION", "LOAD", mixedLibrary)
	redis.MustAll("MSET string v missing v type v deadline v persistent v", "PEXPIREAT deadline 4000000000000", "EXPIRE persistent 100000",
		"HSET smallhash a 1 b 2", "ZADD smallzset 0.1 a -0 b inf c", "SADD smallset 1 2", "PFADD hll a b", "RPUSH order a b")
	t.ExpectRun(0, "import --from "+redis.URL()+" --to "+node.URL())
	compare := "compare --with " + redis.URL() + " --to " + node.URL()
	// A replica learns nothing of such reads, and its answers may have other digits and fields.
	redis.MustAll("PFCOUNT hll", "XREADGROUP GROUP g c STREAMS owner 0", "XREADGROUP GROUP g idle STREAMS owner 0")
	node.MustAll("CONFIG SET redis-version 8.6")
	t.ExpectRun(0, compare, "equal: 21 keys and 1 function libraries")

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
		node.MustAll(c[1])
		want = append(want, fmt.Sprintf("database 0, key %q: %s", c[0], c[2]))
	}
	node.MustAll("SELECT 9", "SET extra v")
	node.Must("FUNCTION", "LOAD", "REPLACE", mixedLibrary+" ")
	want = append(want, `database 9, key "extra": only in redraft`, `function library "mixed": the code differs`)
	t.ExpectRun(1, compare, append(want, fmt.Sprint(len(want), " difference"))...)

	t.ExpectRun(0, "import --overwrite --from "+redis.URL()+" --to "+node.URL(), "2 deleted")
	t.ExpectRun(0, compare)
}
