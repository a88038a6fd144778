package sentinel

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// startRedisSentinel starts a Redis Sentinel with lines of configuration, and returns a connection to it.
func startRedisSentinel(t *testing.T, lines ...string) *testClient {
	t.Helper()
	redistest.Start(t).RequireVersion("7.0.")
	dir, err := os.MkdirTemp("", "sentinel") // t.TempDir may be too long for the name of a socket
	if err != nil {
		t.Fatal(err)
	}
	file, socket := filepath.Join(dir, "sentinel.conf"), filepath.Join(dir, "socket")
	lines = append(lines, "port 0", "unixsocket "+socket, "dir "+dir)
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("redis-server", file, "--sentinel")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		_ = os.RemoveAll(dir)
	})
	var conn net.Conn
	redistest.Eventually(t, "Redis Sentinel to start", func() bool {
		conn, err = net.Dial("unix", socket)
		return err == nil
	})
	return newTestClient(t, conn)
}

// compare sends commands to both servers, and compares the replies. Numbers, addresses and IDs may differ in the reply to a command with
// a "~" in front. So may the flag "disconnected", which depends on the moment.
func compare(t *testing.T, redis, ours *testClient, commands ...string) {
	t.Helper()
	variable := regexp.MustCompile(`([$:=])([0-9a-f]{40}|[0-9][0-9.:]*)`)
	for _, line := range commands {
		line, loose := strings.CutPrefix(line, "~")
		mask := func(reply string) string {
			if !loose {
				return reply
			}
			reply = strings.ReplaceAll(reply, "$runid|$|", "$runid|$0|") // of a server that has never answered
			return strings.ReplaceAll(variable.ReplaceAllString(reply, "${1}N"), ",disconnected", "")
		}
		if want, got := mask(redis.do(line)), mask(ours.do(line)); got != want {
			t.Errorf("%s:\n got %q\nwant %q", line, got, want)
		}
	}
}

// TestRepliesOfRedisSentinel compares with a Sentinel that knows a master, a replica, and another Sentinel.
func TestRepliesOfRedisSentinel(t *testing.T) {
	t.Parallel()
	_, port, _ := net.SplitHostPort(redistest.StartTCP(t, "--repl-diskless-sync-delay", "0"))
	replica := redistest.StartTCP(t, "--replicaof", "127.0.0.1", port)
	conn, err := net.Dial("tcp", replica)
	if err != nil {
		t.Fatal(err)
	}
	r := newTestClient(t, conn)
	redistest.Eventually(t, "the replica", func() bool { return strings.Contains(r.do("info replication"), "master_link_status:up") })
	redis := startRedisSentinel(t, "sentinel monitor mymaster 127.0.0.1 "+port+" 1", "sentinel down-after-milliseconds mymaster 600000",
		"sentinel known-sentinel mymaster 127.0.0.1 1 "+strings.Repeat("a", 40))
	redistest.Eventually(t, "Sentinel to find the replica", func() bool { return strings.Contains(redis.do("sentinel slaves mymaster"), "$ok") })
	f := start(t)
	f.change(func() { f.group.Nodes = f.group.Nodes[:2] })
	ours := f.dial()
	for _, protocol := range []string{"2", "3"} {
		compare(t, redis, ours, "~hello "+protocol, "~hello", "~sentinel masters", "~sentinel master mymaster", "~sentinel replicas mymaster",
			"~sentinel slaves mymaster", "~sentinel sentinels mymaster", "~"+askMaster, "~sentinel myid", "~info sentinel", "~client id",
			"sentinel ckquorum mymaster", "sentinel pending-scripts", "role", "info nothing", "ping", "ping a", "ping a b",
			"sentinel get-master-addr-by-name other", "sentinel master other", "sentinel replicas other", "sentinel sentinels other",
			"sentinel failover other", "sentinel ckquorum other", "sentinel master MYMASTER", "sentinel", "sentinel master",
			"sentinel masters a", "sentinel nothing", "get a", "select 0", "hello 4", "hello x", "hello 2 x", "hello 2 auth a",
			"hello 2 auth a b", "auth x", "auth default x", "auth a b", "auth a b c", "client getname", "client setname 'a b'",
			"client setname me", "client getname", "client setname ''", "client nothing", "command info nothing",
			"client tracking on optin", "client tracking off", "client tracking on bcast prefix a noloop", "client tracking off",
			"client tracking", "client tracking maybe", "client tracking on prefix", "client tracking on redirect x",
			"client no-evict on", "client no-evict maybe", "client no-evict on off", "acl whoami",
			"unsubscribe", "subscribe", "subscribe a", "subscribe a", "psubscribe *", "ping", "ping a", "role", "unsubscribe b",
			"punsubscribe", "punsubscribe", "unsubscribe", "ping")
	}
}

// TestRepliesOfRedisSentinelWithPassword also compares the fields of a master that is down.
func TestRepliesOfRedisSentinelWithPassword(t *testing.T) {
	t.Parallel()
	redis := startRedisSentinel(t, "requirepass sesame", "sentinel monitor mymaster 127.0.0.1 1 1",
		"sentinel down-after-milliseconds mymaster 1")
	f := start(t)
	f.change(func() { f.access.Password, f.group.Electing, f.silence = "sesame", true, 2*time.Hour })
	ours := f.dial()
	compare(t, redis, ours, "ping", askMaster, "subscribe a", "get a", "sentinel master", "hello 3", "auth wrong", "auth other sesame",
		"hello 3 auth default wrong", "info", "~hello 3 auth default sesame setname me", "client getname", "auth wrong", "ping", "auth sesame")
	redistest.Eventually(t, "the master to be down", func() bool {
		reply := redis.do("sentinel master mymaster")
		return strings.Contains(reply, "o_down") && !strings.Contains(reply, "failover_in_progress")
	})
	compare(t, redis, ours, "~sentinel master mymaster")
}
