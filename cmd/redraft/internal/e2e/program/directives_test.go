package program

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// debianFile returns the text of the redis.conf of Debian's redis-server. Only root and the user redis may read it.
func debianFile(t *harness.T) string {
	t.Helper()
	harness.RequirePrograms(t, "redis-server")
	text, err := os.ReadFile("/etc/redis/redis.conf")
	if err != nil && os.Getenv("REDRAFT_CI") == "1" {
		t.Fatal(err)
	} else if err != nil {
		t.Skipf("skipped without Debian's redis.conf: %v", err)
	}
	return string(text)
}

// withLine replaces the line of a directive in the text of a file.
func withLine(t *harness.T, text, name, value string) string {
	t.Helper()
	line := regexp.MustCompile(`(?m)^` + name + ` .*$`)
	if !line.MatchString(text) {
		t.Fatalf("the file has no line for %s", name)
	}
	return line.ReplaceAllLiteralString(text, name+" "+value)
}

// TestStockFile: Debian's redis.conf must start a node with one warning. Only its paths are changed, and the node stays in the
// foreground. After CONFIG REWRITE the file must start the node again.
func TestStockFile(t *testing.T) { harness.Simulated(t, testStockFile) }

func testStockFile(t *harness.T) {
	text := withLine(t, withLine(t, debianFile(t), "daemonize", "no"), "logfile", `""`)
	text = withLine(t, text, "pidfile", filepath.Join(t.TempDir(), "pid")) + "cluster-secret-file " + t.WriteFile("secret", "hush\n") + "\n"
	p := t.NewNode("stock")
	p.Args = append([]string{t.WriteFile("redis.conf", text)}, p.Args...)

	out, _, status := t.Redraft(append(p.Args, "--check-config")...)
	for _, want := range []string{`(?m)^In force \(\d+\):$`, `(?m)^Accepted without effect \(\d+\):$`,
		`redis.conf:\d+ +appendfsync everysec +# `} {
		if status != 0 || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("--check-config: status %d, want 0 and a match of %s:\n%s", status, want, out)
		}
	}

	p.Start().Ready().Must("SET", "k", "v")
	if log := p.LogText(); strings.Count(log, "have no effect") != 1 || !strings.Contains(log, "appendonly appendfsync") {
		t.Errorf("want one warning that names the directives without effect:\n%s", log)
	}
	if got := fmt.Sprint(p.Must("CONFIG", "GET", "replica-read-only", "appendfsync")); got != "[replica-read-only no appendfsync always]" {
		t.Errorf("CONFIG GET: %s", got)
	}
	p.Must("CONFIG", "SET", "timeout", "77", "save", "")
	p.Must("CONFIG", "REWRITE")
	p.Stop()
	p.WantStart("v", "have no effect")
	if got := client.Field(p.Must("CONFIG", "GET", "timeout"), "timeout"); got != "77" {
		t.Errorf("timeout is %v after CONFIG REWRITE and a restart", got)
	}
}

// TestAllProblemsAtOnce: a node that refuses its configuration must name every problem, each on a line.
func TestAllProblemsAtOnce(t *testing.T) { harness.Simulated(t, testAllProblemsAtOnce) }

func testAllProblemsAtOnce(t *harness.T) {
	file := t.WriteFile("cache.conf", "save \"\"\nhz 50\nappendonly no\nloadmodule a.so\nnosuch 1\n")
	_, said, status := t.Redraft(file, "--what", "ever", "--port", "many")
	lines := strings.Split(strings.TrimSpace(said), "\n")
	want := []string{"cache.conf:1: save", "cache.conf:3: appendonly no", "cache.conf:4: loadmodule", "cache.conf:5: nosuch", "--what",
		"--port many"}
	if status != 1 || len(lines) != len(want) {
		t.Fatalf("status %d, want 1 and %d lines:\n%s", status, len(want), said)
	}
	for i, line := range lines {
		if !strings.HasPrefix(line, "redraft: ") || !strings.Contains(line, want[i]) {
			t.Errorf("got %q, want a line with %q", line, want[i])
		}
	}
}

// TestCheckOfUsers: --check-config must not accept users with which a node does not start.
func TestCheckOfUsers(t *testing.T) { harness.Simulated(t, testCheckOfUsers) }

func testCheckOfUsers(t *harness.T) {
	for line, want := range map[string]string{"user bob on +nosuch": "user bob", "aclfile /no/such/file": "Error loading ACLs"} {
		args := append([]string{t.WriteFile("redis.conf", line+"\n")}, t.NewNode("node1").Args...)
		harness.Refused(t, args, want)
		harness.Refused(t, append(args, "--check-config"), want)
	}
}

// TestAOFInDirectory: with appendonly yes, a node must not create an empty cluster beside the AOF that Redis would load.
func TestAOFInDirectory(t *testing.T) { harness.Simulated(t, testAOFInDirectory) }

func testAOFInDirectory(t *harness.T) {
	p := t.NewNode("node1", "--appendonly", "yes", "--appendfilename", "old.aof")
	aof := p.PutFile("old.aof", harness.RDBWith("v"))
	p.RefusedWith(nil, "--restore "+aof)
	args := p.Args
	p.Args = append(p.Args, "--restore", aof)
	p.WantStart("v", "ready for clients").Stop()
	p.Args = args
	p.WantStart("v", "ready for clients")
}

// TestDirectoryOfRedisCluster: the nodes of a Redis Cluster must not each become a cluster that claims all slots for a subset of the keys.
func TestDirectoryOfRedisCluster(t *testing.T) { harness.Simulated(t, testDirectoryOfRedisCluster) }

func testDirectoryOfRedisCluster(t *harness.T) {
	p := t.NewNode("node1", "--cluster-enabled", "yes")
	p.PutFile("nodes-6379.conf", "vars currentEpoch 6 lastVoteEpoch 0\n")
	dump := p.PutFile("dump.rdb", harness.RDBWith("v"))
	p.RefusedWith(nil, "a node of a Redis Cluster")
	args := p.Args
	p.Args = append(p.Args, "--restore", dump)
	p.WantStart("v", "ready for clients").Stop()
	p.Args = args
	p.WantStart("v", "ready for clients")
}

// infoOf returns the fields of INFO everything.
func infoOf(p *harness.Node) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(fmt.Sprint(p.Must("INFO", "everything"))) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			fields[name] = value
		}
	}
	return fields
}

// TestFieldsAndParametersOfRedis: a leader and a follower must have every field of INFO that redis-server has as a master and as a
// replica, and CONFIG GET * must have all of its parameters. Its values must be valid in a file, and ours in CONFIG SET.
func TestFieldsAndParametersOfRedis(t *testing.T) {
	harness.Loopback(t, testFieldsAndParametersOfRedis)
}

func testFieldsAndParametersOfRedis(t *harness.T) {
	harness.RequirePrograms(t, "redis-server")
	master := t.StartRedis("--appendonly", "yes")
	replica := t.StartRedis("--appendonly", "yes", "--replicaof", "127.0.0.1", master.Port())
	nodes := t.StartCluster(2, harness.PatientFlags...)
	replica.AwaitInfo("master_link_status", "up")
	leads := harness.Leader(t, nodes)
	byUse := regexp.MustCompile(`^(cmdstat|errorstat|latency_percentiles_usec)_`)
	for theirs, ours := range map[*harness.Node]*harness.Node{master: nodes[leads], replica: nodes[1-leads]} {
		redistest.Eventually(t, ours.Name+" to have all fields", func() (err error) {
			fields := infoOf(ours)
			for name := range infoOf(theirs) {
				if _, ok := fields[name]; !ok && !byUse.MatchString(name) {
					err = errors.Join(err, errors.New(name+" is missing"))
				}
			}
			return err
		})
	}
	compareParameterLists(t, master, nodes[1-leads])
	checkReplicationBytes(t, nodes[leads], nodes[1-leads])
	checkReadOnly(t, nodes[1-leads])
}

func compareParameterLists(t *harness.T, redis, node *harness.Node) {
	theirs, ours := redis.Must("CONFIG", "GET", "*").([]any), node.Must("CONFIG", "GET", "*")
	var file strings.Builder
	for i := 0; i < len(theirs); i += 2 {
		name := fmt.Sprint(theirs[i])
		fmt.Fprintf(&file, "%s %q\n", name, theirs[i+1])
		if value, ok := client.Field(ours, name).(string); !ok {
			t.Errorf("CONFIG GET * lacks %s", name)
		} else if _, err := node.Ask("CONFIG", "SET", name, value); err != nil {
			t.Errorf("CONFIG SET %s to its present value: %v", name, err)
		}
	}
	if _, err := cmdline.Parse([]string{t.WriteFile("all.conf", file.String())}, os.Getenv); err != nil || len(theirs) < 300 {
		t.Errorf("a file with the %d parameters of redis-server: %v", len(theirs)/2, err)
	}
}

// checkReplicationBytes checks that a large value counts as output of the leader and as input of the follower, and not the reverse.
func checkReplicationBytes(t *harness.T, leader, follower *harness.Node) {
	const size = 4 << 20
	large := func(p *harness.Node, name string) bool {
		n, _ := strconv.Atoi(infoOf(p)[name])
		return n >= size
	}
	leader.Must("SET", "large", string(bytes.Repeat([]byte("x"), size))) // with two voters, the follower has it now
	redistest.Eventually(t, "the bytes of replication to be counted", func() error {
		if !large(leader, "total_net_repl_output_bytes") || !large(follower, "total_net_repl_input_bytes") ||
			infoOf(leader)["instantaneous_output_repl_kbps"] == "0.00" || infoOf(follower)["instantaneous_input_repl_kbps"] == "0.00" {
			return errors.New("a total or a rate is too low")
		}
		return nil
	})
	follower.Must("CONFIG", "RESETSTAT")
	if large(leader, "total_net_repl_input_bytes") || large(follower, "total_net_repl_input_bytes") {
		t.Error("the value counts as input of the leader, or after CONFIG RESETSTAT")
	}
}

// checkReadOnly checks that replica-read-only and slave_read_only say what a follower does with a write.
func checkReadOnly(t *harness.T, follower *harness.Node) {
	for _, c := range [][3]string{{"yes", "1", "READONLY"}, {"no", "0", "<nil>"}} {
		follower.Must("CONFIG", "SET", "replica-read-only", c[0])
		_, err := follower.Ask("SET", "k", "v")
		shown := client.Field(follower.Must("CONFIG", "GET", "slave-read-only"), "slave-read-only")
		info := infoOf(follower)["slave_read_only"]
		if shown != c[0] || info != c[1] || !strings.HasPrefix(fmt.Sprint(err), c[2]) {
			t.Errorf("replica-read-only %s: CONFIG GET says %v, INFO %s, and SET returns %v", c[0], shown, info, err)
		}
	}
}
