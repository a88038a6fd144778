//go:build linux

package upgrade

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

var (
	writeVersion = flag.String("directories.version", "", "version whose data directories TestWriteDirectories writes; empty to skip the test")
	writeBinary  = flag.String("directories.binary", "", "binary of that version; empty for that of the working tree")
)

// TestWriteDirectories writes the data directories that TestOldDirectories reads. Run it as root, once for each version that
// changes what nodes write. Add the version to versionLevels first. It needs redis-server.
//
//	go test ./cmd/redraft/internal/e2e/upgrade -run TestWriteDirectories -directories.version NAME [-directories.binary /path/to/redraft]
func TestWriteDirectories(t *testing.T) { harness.Processes(t, testWriteDirectories) }

func testWriteDirectories(t *harness.T) {
	t.NeedsRealTime("redis-server and earlier versions")
	if *writeVersion == "" {
		t.Skip("skipped without -directories.version, because it writes to testdata")
	}
	level := versionLevels[*writeVersion]
	for _, store := range []string{"wal", "boltdb"} {
		run := func(name string, write func(*directoryWriter, string)) {
			t.Run(name, func(t *harness.T) {
				t.Parallel()
				write(&directoryWriter{t: t, name: *writeVersion + "-" + name, level: level, bin: *writeBinary}, store)
			})
		}
		run(store, (*directoryWriter).write)
		if level >= 5 {
			run(store+"-spread", (*directoryWriter).writeSpread)
		}
	}
}

// directoryWriter makes a node write every internal command to its log, and every field to its snapshots.
type directoryWriter struct {
	t     *harness.T
	name  string // the version and store in the names of the archives
	level int    // the newest feature level of the version
	bin   string // its binary
	node  *harness.Node
	c     *client.Conn

	cursor string // a cursor of the change feed
}

func (w *directoryWriter) write(store string) {
	acl := filepath.Join(w.t.TempDir(), "users.acl")
	if err := os.WriteFile(acl, []byte("user default on nopass ~* &* +@all\nuser alice on >secret ~a* +@read\n"), 0o600); err != nil {
		w.t.Fatal(err)
	}
	w.node = w.t.NewNode("node1", "--log-store", store, "--aclfile", acl, "--max-log-bytes", "0") // fillDisk needs the default reserve
	w.node.Bin = w.bin
	if w.level >= 4 {
		w.node.Args = append(w.node.Args, "--dbfilename", "", "--max-item-bytes", "1mb")
	}
	if w.level >= 9 {
		w.node.Args = append(w.node.Args, "--rename-command", "ECHO repeat")
	}
	if w.level >= 12 {
		w.node.Args = append(w.node.Args, "--availability-zone", "north", "--machine-name", "rack7", "--preferred-leaders", "north")
	}
	harness.SmallDisk(w.t, w.node, 300)
	w.node.Start().Ready()
	w.connect()
	if w.level >= 11 {
		w.switchFeedOn()
	}
	if w.level >= 4 {
		w.migration()
		w.parts()
	}
	if w.level >= 1 {
		w.fillDisk()
	}
	w.memory()
	w.data()
	w.users()
	w.scripts()
	if w.level >= 6 {
		w.safeguards()
	}
	if w.level >= 7 {
		w.pipelines()
	}
	if w.level >= 8 {
		w.classesOfParts()
	}
	if w.level >= 9 {
		w.redis8()
	}
	if w.level >= 10 {
		w.modules()
	}
	if w.level >= 12 {
		w.newerTypes()
		w.limitedOnce()
	}
	w.otherNode()
	w.c.Close()
	if w.level >= 1 {
		w.skip()
	}
	if w.level >= 11 {
		w.writeOnce("first")
	}
	questions := w.questions()
	if w.level >= 9 {
		questions = append(questions, question{[]string{"repeat", "x"}, harness.AsText("x")})
	}
	if w.level >= 8 {
		w.beginUpload()
	}
	w.node.Kill()
	w.archive("log", questions)

	w.node.Start().Ready()
	w.wait(w.node)
	if w.level >= 9 {
		w.waitToClaim()
	}
	w.node.Must("RAFT", "SNAPSHOT")
	w.node.Kill()
	w.archive("snapshot", questions)
}

func (w *directoryWriter) connect() {
	var err error
	w.c, err = w.node.Connect()
	if err != nil {
		w.t.Fatal(err)
	}
	_ = w.c.SetDeadline(time.Now().Add(5 * time.Minute))
}

// do executes a command, which must succeed.
func (w *directoryWriter) do(words ...string) any {
	w.t.Helper()
	answer, err := w.c.Do(words...)
	if err != nil {
		w.t.Fatalf("%q: %v", words, err)
	}
	return answer
}

// migration makes the node follow a redis-server twice. The first migration stops, because the server has too many databases. The second
// one ends with a cut-over, after which the server is a replica for a while.
func (w *directoryWriter) migration() {
	old := w.t.StartRedis("--databases", "17")
	w.do("REPLICAOF", "127.0.0.1", old.Port())
	w.node.AwaitInfo("migration_stage", "streaming")
	old.Must("EVAL", "redis.call('select', 16) redis.call('set', 'k', 'v') redis.call('del', 'k')", "0")
	w.node.AwaitInfo("migration_stage", "stopped")
	w.do("REPLICAOF", "NO", "ONE")

	old.Must("SET", "migrated", "a")
	w.do("REPLICAOF", "127.0.0.1", old.Port())
	w.node.AwaitInfo("migration_stage", "streaming")
	old.Must("APPEND", "migrated", "b")
	w.do("CONFIG", "SET", "repl-ping-replica-period", "1", "repl-backlog-ttl", "0")
	redistest.Eventually(w.t, "the cut-over to begin", func() error {
		_, err := old.Ask("FAILOVER", "TO", "127.0.0.1", w.node.Port())
		return err
	})
	old.AwaitInfo("master_link_status", "up")
	time.Sleep(3 * time.Second) // by then, the node has sent PING
	old.Kill()
}

// parts restores a value that is larger than an entry.
func (w *directoryWriter) parts() {
	old := w.t.StartRedis("--rdbcompression", "no")
	old.Must("SETRANGE", "large", "1100000", "x")
	old.Must("MIGRATE", "127.0.0.1", w.node.Port(), "large", "0", "60000")
}

// fillDisk fills the disk until the node refuses writes. Then it runs a script, whose item in the log records that space is
// short.
func (w *directoryWriter) fillDisk() {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(w.node.Dir(), &fs); err != nil {
		w.t.Fatal(err)
	}
	filler := filepath.Join(w.node.Dir(), "filler")
	f, err := os.Create(filler)
	if err != nil {
		w.t.Fatal(err)
	}
	err = syscall.Fallocate(int(f.Fd()), 0, 0, int64(fs.Bavail)*fs.Bsize-16<<20)
	_ = f.Close()
	if err != nil {
		w.t.Fatal(err)
	}
	redistest.Eventually(w.t, "writes to be refused", func() error {
		if _, err := w.c.Do("SET", "filler", "x"); err != nil && strings.HasPrefix(err.Error(), "MISCONF") {
			return nil
		}
		return fmt.Errorf("writes are still accepted")
	})
	w.do("EVAL", "return redis.call('del', KEYS[1])", "1", "filler")
	if err := os.Remove(filler); err != nil {
		w.t.Fatal(err)
	}
	redistest.Eventually(w.t, "writes to be accepted again", func() error {
		_, err := w.c.Do("SET", "filler", "x")
		return err
	})
}

// memory makes the node evict a key, and run a script while its memory is full.
func (w *directoryWriter) memory() {
	w.do("SET", "victim", "x", "EX", "100000")
	w.do("CONFIG", "SET", "maxmemory-policy", "volatile-ttl", "maxmemory", "1")
	_, _ = w.c.Do("SET", "refused", "x")
	redistest.Eventually(w.t, "a key to be evicted", func() error {
		if n := w.do("EXISTS", "victim"); n != int64(0) {
			return fmt.Errorf("the key still exists")
		}
		return nil
	})
	w.do("CONFIG", "SET", "maxmemory-policy", "noeviction")
	w.do("EVAL", "return redis.call('del', KEYS[1])", "1", "nothing")
	w.do("CONFIG", "SET", "maxmemory", "0", "hash-max-listpack-entries", "8")
}

// data writes a small and a large value of each type.
func (w *directoryWriter) data() {
	const later = "4102444800000" // in the year 2100
	w.do("SET", "expired", "x", "PX", "1")
	w.do("SET", "string", strings.Repeat("long ", 100), "PXAT", later)
	w.do("SET", "number", "42")
	w.do("SETBIT", "bits", "1000", "1")
	w.do("PFADD", "hyperloglog", "a", "b", "c")
	w.do("GEOADD", "places", "13.361389", "38.115556", "Palermo")
	for i := range 200 {
		n := fmt.Sprint(i)
		w.do("RPUSH", "list", strings.Repeat(n, 30))
		w.do("SADD", "set", "member "+n)
		w.do("HSET", "hash", "field "+n, n)
		w.do("ZADD", "sorted set", n, "member "+n)
		w.do("XADD", "stream", "1-"+fmt.Sprint(i+1), "field", n)
	}
	w.do("RPUSH", "small list", "a", "1")
	w.do("SADD", "small set", "1", "2", "3")
	w.do("HSET", "small hash", "a", "1", "b", "2")
	w.do("HPEXPIREAT", "small hash", later, "FIELDS", "1", "a")
	w.do("HPEXPIREAT", "hash", later, "FIELDS", "1", "field 1")
	w.do("ZADD", "small sorted set", "1.5", "a", "-inf", "b")
	w.do("XGROUP", "CREATE", "stream", "group", "0")
	w.do("XREADGROUP", "GROUP", "group", "consumer", "COUNT", "3", "STREAMS", "stream", ">")
	w.do("MULTI")
	w.do("SELECT", "5")
	w.do("INCR", "counter")
	w.do("EXEC")
	w.do("SELECT", "0")
}

func (w *directoryWriter) users() {
	w.do("ACL", "LOAD")
	w.do("ACL", "SETUSER", "bob", "on", "nopass", "%R~b*", "&news", "+get", "(~c* +set)")
	w.do("ACL", "SETUSER", "carol")
	w.do("ACL", "DELUSER", "carol")
}

func (w *directoryWriter) scripts() {
	w.do("SCRIPT", "LOAD", "return 'loaded'")
	w.do("EVAL", "return 'read'", "0")
	w.do("EVAL", "return redis.call('set', KEYS[1], ARGV[1])", "1", "by script", "x")
	w.do("FUNCTION", "LOAD", "#!lua name=library\nredis.register_function('answer', function() return 42 end)")
}

// safeguards stores results that depend on level 6: the payload of a hash with deadlines, and a parameter. It leaves rdb-version unset.
func (w *directoryWriter) safeguards() {
	w.do("EVAL", "return redis.call('set', KEYS[2], redis.call('dump', KEYS[1]))", "2", "small hash", "{small hash} payload")
	w.do("CONFIG", "SET", "migration-one-shard", "yes")
}

// pipelines exceeds both budgets of a pipeline. The log then has increments that were refused and proposed again, so the counter is
// right only if a version refuses the same items.
func (w *directoryWriter) pipelines() {
	c := harness.NewPipeline(w.t, w.node, "{tag}")
	defer c.Close()
	w.do("SETRANGE", "page", "1000000", "x")
	for _, expensive := range []string{"GET page", "GETEX page"} {
		lines := slices.Repeat([]string{"INCR pipelined", "GET number", expensive}, 20)
		c.Send(lines...)
		for _, line := range lines {
			if _, err := c.Receive(); err != nil {
				w.t.Fatalf("%s: %v", line, err)
			}
		}
	}
	c.Run("GET pipelined", "40")
}

// otherNode blocks clients at a second node, which is restarted, stopped, and removed.
func (w *directoryWriter) otherNode() {
	other := w.t.NewNode("node2", "--join", w.node.Addr, "--replica", "yes")
	other.Bin = w.bin
	other.Start().Ready()
	id, err := other.Status("node_id")
	if err != nil {
		w.t.Fatal(err)
	}
	w.wait(other)
	other.Kill()
	if w.level >= 3 {
		time.Sleep(2 * time.Second) // by then, the leader has marked the node as away
	}
	other.Start().Ready()
	time.Sleep(10 * time.Second) // by then, the leader has removed the blocked commands of the node's first run
	w.wait(other)
	other.Stop()
	w.do("RAFT", "REMOVE", id)

	waiting, err := w.node.Connect()
	if err != nil {
		w.t.Fatal(err)
	}
	defer waiting.Close()
	client, err := waiting.Do("CLIENT", "ID")
	if err != nil {
		w.t.Fatal(err)
	}
	go func() { _, _ = waiting.Do("BLPOP", "nothing", "0") }()
	redistest.Eventually(w.t, "a blocked client", func() error {
		if n := w.do("CLIENT", "UNBLOCK", fmt.Sprint(client)); n != int64(1) {
			return fmt.Errorf("there is no client to unblock")
		}
		return nil
	})
	w.do("RAFT", "DIGEST")
}

// wait blocks a client at a node. The connection is closed when the node stops.
func (w *directoryWriter) wait(p *harness.Node) {
	c, err := p.Connect()
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = c.Close() })
	go func() { _, _ = c.Do("BLPOP", "nothing", "0") }()
	redistest.Eventually(w.t, "a blocked client", func() error {
		if info := fmt.Sprint(p.Must("INFO", "clients")); !strings.Contains(info, "blocked_clients:1") {
			return fmt.Errorf("%s", info)
		}
		return nil
	})
	time.Sleep(time.Second) // by then, the command is in the log
}

// skip makes the node skip an entry. The entry contains a script that runs for too long.
func (w *directoryWriter) skip() {
	w.node.Must("CONFIG", "SET", "lua-max-steps", "1000000000000")
	c, err := w.node.Connect()
	if err != nil {
		w.t.Fatal(err)
	}
	defer c.Close()
	go func() { _, _ = c.Do("EVAL", "redis.call('set', KEYS[1], 'x') while true do end", "1", "skipped") }()
	var entry string
	redistest.Eventually(w.t, "the message that names the entry", func() error {
		m := regexp.MustCompile(`entry=(\d+:[0-9a-f]{8})`).FindStringSubmatch(w.node.LogText())
		if m == nil {
			return fmt.Errorf("there is no such message yet")
		}
		entry = m[1]
		return nil
	})
	w.node.Kill()
	w.node.Args = append(w.node.Args, "--skip-entry", entry)
	w.node.Start().Ready()
	w.node.Must("CONFIG", "SET", "lua-max-steps", "100000000")
}

// questions queries everything that the node's directory contains. It returns the commands and their replies.
func (w *directoryWriter) questions() (list []question) {
	ask := func(words ...string) {
		answer, err := answerTo(w.node, words)
		if err != nil {
			w.t.Fatalf("%q: %v", words, err)
		}
		list = append(list, question{words, answer})
	}
	for _, key := range []string{"string", "number", "bits", "by script"} {
		ask("GET", key)
		ask("PEXPIRETIME", key)
		ask("OBJECT", "ENCODING", key)
	}
	if w.level >= 4 {
		ask("GET", "migrated")
		ask("STRLEN", "large")
	}
	if w.level >= 6 {
		ask("GET", "{small hash} payload")
		ask("DUMP", "small hash")
		ask("CONFIG", "GET", "migration-one-shard")
	}
	if w.level >= 7 {
		ask("GET", "pipelined")
	}
	if w.level >= 8 {
		ask("STRLEN", "in parts")
		ask("EXISTS", "unfinished")
	}
	if w.level >= 9 {
		for _, line := range questionsOnRedis8 {
			ask(strings.Fields(line)...)
		}
	}
	if w.level >= 10 {
		for _, words := range questionsOnModules() {
			ask(words...)
		}
	}
	if w.level >= 12 {
		for _, words := range questionsOnNewerTypes() {
			ask(words...)
		}
	}
	if w.level >= 11 {
		for _, words := range w.questionsOnOnce() {
			ask(words...)
		}
	}
	ask("PFCOUNT", "hyperloglog")
	ask("GEOPOS", "places", "Palermo")
	for _, size := range []string{"", "small "} {
		ask("LRANGE", size+"list", "0", "-1")
		ask("SORT", size+"set", "ALPHA")
		ask("HGETALL", size+"hash")
		ask("HPEXPIRETIME", size+"hash", "FIELDS", "3", "a", "b", "field 1")
		ask("ZRANGE", size+"sorted set", "0", "-1", "WITHSCORES")
		for _, kind := range []string{"list", "set", "hash", "sorted set"} {
			ask("OBJECT", "ENCODING", size+kind)
		}
	}
	ask("XINFO", "STREAM", "stream", "FULL", "COUNT", "0")
	ask("SCAN", "0", "COUNT", "1000")
	ask("EXISTS", "victim", "refused", "expired", "skipped", "nothing", "filler")
	ask("ACL", "LIST")
	ask("SCRIPT", "EXISTS", "b534286061d4b9e4026607613b95c06c06015ae8")
	ask("FUNCTION", "LIST", "WITHCODE")
	ask("FCALL", "answer", "0")
	for _, name := range []string{"maxmemory", "maxmemory-policy", "hash-max-listpack-entries", "lua-max-steps", "databases"} {
		ask("CONFIG", "GET", name)
	}
	return list
}

// archive packs the node's directory and the commands with their replies. The node must not be running.
func (w *directoryWriter) archive(content string, questions []question) {
	w.t.Helper()
	w.pack(w.node.Dir(), filepath.Join(directories, w.name+"-"+content+".tar.bz2"), questions)
}

// pack writes a file for [unpack].
func (w *directoryWriter) pack(data, to string, questions []question) {
	w.t.Helper()
	dir := w.t.TempDir()
	answers, err := json.MarshalIndent(questions, "", " ")
	if err != nil {
		w.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "answers.json"), answers, 0o600); err != nil {
		w.t.Fatal(err)
	}
	to, err = filepath.Abs(to)
	if err != nil {
		w.t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		w.t.Fatal(err)
	}
	_, said, status := w.t.Execute(nil, "tar", "-cjf", to, "--owner=0", "--group=0", "--transform=s,^"+filepath.Base(data)+",data,",
		"-C", dir, "answers.json", "-C", filepath.Dir(data), filepath.Base(data))
	if status != 0 {
		w.t.Fatal(said)
	}
}
