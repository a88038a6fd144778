package spread

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

func plainAddr(p *harness.Node) string {
	return "127.0.0.1:" + p.Args[slices.Index(p.Args, "--plain-port")+1]
}

// TestPlainPort: at plain-port, clients of a sharded cluster must see a single server, while the usual port speaks Redis Cluster.
func TestPlainPort(t *testing.T) { harness.Simulated(t, testPlainPort) }

func testPlainPort(t *harness.T) {
	harness.SkipIfShort(t)
	flags := func() []string {
		return harness.AvoidElections("--cluster-enabled", "yes", "--plain-port", t.FreePort(), "--notify-keyspace-events", "E$")
	}
	p := t.NewNode("node1", flags()...).Start().Ready()
	c := &harness.SpreadCluster{T: t, Nodes: []*harness.Node{p}, Added: 1}
	for range 3 {
		c.Add(flags()...)
	}
	harness.AwaitVoters(t, p, 4)
	t.DialWire(plainAddr(c.Nodes[1]), 2).Expect("SET early 1", "OK")
	c.Spread()
	far := c.NodeWithHomeNotOn(p)
	own, relayed := c.KeyAt(p, "own"), c.KeyAt(far, "far")
	plain, clustered := t.DialWire(plainAddr(p), 2), t.DialWire(p.Addr, 2)
	for _, step := range [][3]string{
		{"HELLO", "standalone", "cluster"},
		{"INFO server", "redis_mode:standalone", "redis_mode:cluster"},
		{"INFO server", "tcp_port:" + strings.TrimPrefix(plainAddr(p), "127.0.0.1:"), "tcp_port:" + p.Port()},
		{"INFO cluster", "cluster_enabled:0", "cluster_enabled:1"},
		{"CLUSTER INFO", "cluster support disabled", "cluster_state:ok"},
		{"DEL early", "1", ""},
		{"MSET " + own + " 1 " + relayed + " 2", "OK", "CROSSSLOT"},
		{"INCR " + relayed, "3", "MOVED"},
		{"DBSIZE", "2", "1"},
		{"ASKING", "unknown command", "OK"},
		{"MULTI", "OK", "OK"}, {"SELECT 1", "QUEUED", "QUEUED"}, {"EXEC", "OK", "not allowed in cluster mode"},
		{"SELECT 0", "OK", "OK"},
	} {
		plain.Expect(step[0], step[1])
		clustered.Expect(step[0], step[2])
	}
	redistest.Eventually(t, "INFO to count the keys", func() error { // it does not wait long for another node
		return errors.Join(harness.ContainsEach(plain.Do("INFO", "keyspace"), "db0:keys=2,"),
			harness.ContainsEach(clustered.Do("INFO", "keyspace"), "db0:keys=1,"))
	})
	if got := plain.Do("EVAL", "#!lua flags=no-cluster\nreturn redis.call('GET', KEYS[1])", "1", relayed); !strings.Contains(got, "3") {
		t.Errorf("a relayed script with no-cluster: %s", got)
	}

	for _, w := range []*harness.Wire{plain, clustered} {
		w.Expect("SUBSCRIBE __keyevent@0__:set", "subscribe")
		w.Expect("SSUBSCRIBE "+own, "ssubscribe")
	}
	far.Must("SET", relayed, "v")
	plain.ExpectPushed(relayed)
	p.Must("SET", own, "v")
	plain.ExpectPushed(own)
	clustered.ExpectPushed(own) // and not the event of the other master
	c.Move(strconv.Itoa(harness.KeySlot(own)), far)
	clustered.ExpectPushed("sunsubscribe")
	far.Must("SPUBLISH", own, "moved")
	plain.ExpectPushed("moved")
	importsOnlyFromPlainPort(t, p, own, relayed)
}

// importsOnlyFromPlainPort checks that `redraft import` does not take the keys of one master for all keys.
func importsOnlyFromPlainPort(t *harness.T, source *harness.Node, keys ...string) {
	target := t.NewNode("target").Start().Ready()
	out, errs, status := t.Redraft("import", "--from", "redis://"+source.Addr, "--to", "redis://"+target.Addr)
	if status == 0 || !strings.Contains(out+errs, "name its plain-port") {
		t.Errorf("from the usual port: status %d: %s%s", status, out, errs)
	}
	out, errs, status = t.Redraft("import", "--from", "redis://"+plainAddr(source), "--to", "redis://"+target.Addr)
	if n := target.Must(append([]string{"EXISTS"}, keys...)...); status != 0 || n != int64(len(keys)) {
		t.Errorf("from the plain port: status %d, %v of %d keys: %s%s", status, n, len(keys), out, errs)
	}
}
