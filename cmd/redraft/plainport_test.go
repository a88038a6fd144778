package main

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// expect checks that the reply to a command contains a text.
func (w *wire) expect(line, want string) {
	w.t.Helper()
	if got := w.do(strings.Fields(line)...); !strings.Contains(got, want) {
		w.t.Errorf("%s: got %s, want %s", line, got, want)
	}
}

// expectPushed checks that the next message contains a text.
func (w *wire) expectPushed(want string) {
	w.t.Helper()
	_ = w.conn.SetDeadline(time.Now().Add(testTimeout))
	w.out.Reset()
	if err := w.read(); err != nil || !strings.Contains(w.out.String(), want) {
		w.t.Errorf("got %s and error %v, want %s", w.out.String(), err, want)
	}
}

func (p *process) plainAddr() string {
	return "127.0.0.1:" + p.args[slices.Index(p.args, "--plain-port")+1]
}

// TestPlainPort: at plain-port, clients of a spread cluster must see a single server, while the usual port speaks Redis Cluster.
func TestPlainPort(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	flags := func() []string {
		return avoidElections("--cluster-enabled", "yes", "--plain-port", strconv.Itoa(freePorts(t, 1)[0]), "--notify-keyspace-events", "E$")
	}
	p := newNode(t, "node1", flags()...).start().ready()
	c := &spreadCluster{t: t, nodes: []*process{p}, added: 1}
	for range 3 {
		c.add(flags()...)
	}
	awaitVoters(t, p, 4)
	dialWire(t, c.nodes[1].plainAddr(), 2).expect("SET early 1", "OK")
	c.spread()
	far := c.foreignHome(p)
	own, relayed := c.keyAt(p, "own"), c.keyAt(far, "far")
	plain, clustered := dialWire(t, p.plainAddr(), 2), dialWire(t, p.addr, 2)
	for _, step := range [][3]string{
		{"HELLO", "standalone", "cluster"},
		{"INFO server", "redis_mode:standalone", "redis_mode:cluster"},
		{"INFO server", "tcp_port:" + strings.TrimPrefix(p.plainAddr(), "127.0.0.1:"), "tcp_port:" + p.port()},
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
		plain.expect(step[0], step[1])
		clustered.expect(step[0], step[2])
	}
	eventually(t, "INFO to count the keys", func() error { // it does not wait long for another node
		return errors.Join(containsEach(plain.do("INFO", "keyspace"), "db0:keys=2,"),
			containsEach(clustered.do("INFO", "keyspace"), "db0:keys=1,"))
	})
	if got := plain.do("EVAL", "#!lua flags=no-cluster\nreturn redis.call('GET', KEYS[1])", "1", relayed); !strings.Contains(got, "3") {
		t.Errorf("a relayed script with no-cluster: %s", got)
	}

	for _, w := range []*wire{plain, clustered} {
		w.expect("SUBSCRIBE __keyevent@0__:set", "subscribe")
		w.expect("SSUBSCRIBE "+own, "ssubscribe")
	}
	far.must("SET", relayed, "v")
	plain.expectPushed(relayed)
	p.must("SET", own, "v")
	plain.expectPushed(own)
	clustered.expectPushed(own) // and not the event of the other master
	c.move(strconv.Itoa(keySlot(own)), far)
	clustered.expectPushed("sunsubscribe")
	far.must("SPUBLISH", own, "moved")
	plain.expectPushed("moved")
	importsOnlyFromPlainPort(t, p, own, relayed)
}

// importsOnlyFromPlainPort checks that `redraft import` does not take the keys of one master for all keys.
func importsOnlyFromPlainPort(t *testing.T, source *process, keys ...string) {
	target := newNode(t, "target").start().ready()
	out, errs, status := execute(t, nil, program, "import", "--from", "redis://"+source.addr, "--to", "redis://"+target.addr)
	if status == 0 || !strings.Contains(out+errs, "name its plain-port") {
		t.Errorf("from the usual port: status %d: %s%s", status, out, errs)
	}
	out, errs, status = execute(t, nil, program, "import", "--from", "redis://"+source.plainAddr(), "--to", "redis://"+target.addr)
	if n := target.must(append([]string{"EXISTS"}, keys...)...); status != 0 || n != int64(len(keys)) {
		t.Errorf("from the plain port: status %d, %v of %d keys: %s%s", status, n, len(keys), out, errs)
	}
}
