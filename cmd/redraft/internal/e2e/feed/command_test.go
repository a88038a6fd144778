package feed

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/resp/client"
)

func TestArguments(t *testing.T) { harness.Simulated(t, testArguments) }

func testArguments(t *harness.T) {
	p := t.StartCluster(1)[0]
	p.MustAll("SET a 1", "SAVE")
	p.ExpectError("changes-keep-bytes", "RAFT", "CHANGES", "NOW")
	if _, err := os.Stat(filepath.Join(p.Dir(), "changes")); err == nil {
		t.Error("a feed that is off has files")
	}
	p.MustAll("CONFIG SET changes-keep-bytes 1mb")
	c := newConsumer(p, "now")
	for options, want := range map[string]string{"COUNT": "syntax", "COUNT 0": "COUNT", "BLOCK -1": "BLOCK", "DB 16": "DB", "X 1": "syntax"} {
		p.ExpectError(want, c.request(strings.Fields(options)...)...)
	}
	for _, cursor := range []string{"", "0", c.cursor[1:], c.cursor[:len(c.cursor)-2]} {
		p.ExpectError("invalid cursor", "RAFT", "CHANGES", cursor)
	}
	t.NewNode("other", feedOn()...).Start().Ready().ExpectError("another cluster", c.request()...)
	p.MustAll("CONFIG SET changes-keep-bytes 0", "SET a 2")
	p.ExpectError("CHANGESLOST the change feed is off", c.request()...)
	p.MustAll("CONFIG SET changes-keep-bytes 1mb")
	p.ExpectError("CHANGESLOST", c.request()...)
}

func TestUnitsAndFilters(t *testing.T) { harness.Simulated(t, testUnitsAndFilters) }

func testUnitsAndFilters(t *harness.T) {
	p := t.StartCluster(1, feedOn()...)[0]
	all := newConsumer(p, "NOW")
	matching := newConsumer(p, "NOW", "MATCH", "a*")
	second := newConsumer(p, "NOW", "DB", "1")
	harness.NewPipeline(t, p, "{tag}").Run("MULTI", "OK", "SET a 1", "QUEUED", "SET b 2", "QUEUED", "EXEC", "[OK OK]", "SELECT 1", "OK", "SET c 3", "OK")
	all.expect(p, "[SET a 1] [SET b 2] behind", "COUNT", "1")
	ids := all.ids
	all.expect(p, "[SET c 3] current", "COUNT", "1")
	if ids[0] != ids[1] || ids[0] == all.ids[0] {
		t.Errorf("the transaction has the IDs %v, and the next command %v", ids, all.ids)
	}
	matching.expect(p, "[SET a 1] current")
	copying := newConsumer(p, "COPY", "COUNT", "1")
	p.MustAll("SWAPDB 0 1")
	all.expect(p, "[SWAPDB 0 1] current")
	second.expect(p, "[SET c 3] behind")
	p.ExpectError("CHANGESLOST SWAPDB", second.request()...)
	p.ExpectError("CHANGESLOST SWAPDB", copying.request()...)
}

// block sends RAFT CHANGES with BLOCK, and returns when the command waits. The result applies the reply, and compares its commands.
func block(p *harness.Node, conn *client.Conn, c *consumer) (expect func(want string)) {
	if err := conn.Send(c.request("BLOCK", "0")...); err != nil {
		p.T.Fatal(err)
	}
	p.AwaitInfo("blocked_clients", "1")
	return func(want string) {
		p.T.Helper()
		answer, err := conn.Receive()
		if err != nil {
			c.seen = strings.Fields(err.Error())[:1]
		} else {
			c.apply(answer)
		}
		if got := strings.Join(c.seen, " "); got != want {
			p.T.Fatalf("the command that has waited returns %q, want %q", got, want)
		}
	}
}

func connect(p *harness.Node, first ...string) (*client.Conn, string) {
	conn, err := p.Connect()
	if err != nil {
		p.T.Fatal(err)
	}
	p.T.Cleanup(func() { conn.Close() })
	answer, err := conn.Do(first...)
	if err != nil {
		p.T.Fatal(err)
	}
	return conn, harness.AsText(answer)
}

func TestBlock(t *testing.T) { harness.AlwaysSimulated(t, testBlock) }

func testBlock(t *harness.T) {
	nodes := t.StartCluster(3, feedOn()...)
	p := nodes[2]
	c := newConsumer(p, "NOW", "MATCH", "a")
	began := time.Now()
	c.expect(p, "current", "BLOCK", "2500")
	if time.Since(began).Round(100*time.Millisecond) != 2500*time.Millisecond {
		t.Errorf("BLOCK 2500 has taken %v", time.Since(began))
	}
	conn, id := connect(p, "CLIENT", "ID")
	expect := block(p, conn, c)
	nodes[0].MustAll("SET b 1", "SET a 1")
	began = time.Now()
	expect("[SET a 1]")
	if time.Since(began) > 2*time.Millisecond {
		t.Errorf("the change has taken %v", time.Since(began))
	}
	expect = block(p, conn, c)
	p.Must("CLIENT", "UNBLOCK", id)
	expect("")
	expect = block(p, conn, c)
	nodes[0].Kill()
	nodes[1].Kill()
	expect("CLUSTERDOWN") // so the consumer does not wait forever at a node that is cut off
}

func TestUsersSeeOnlyWhatTheyMayRead(t *testing.T) { harness.AlwaysSimulated(t, testUsers) }

func testUsers(t *harness.T) {
	p := t.StartCluster(1, feedOn()...)[0]
	p.Must("ACL", "SETUSER", "u", "on", ">p", "+@read", "~a*", "%W~w*", "db=0", "(+set ~s*)")
	p.MustAll("MSET a 1 w 1 s 1", "COPY a a DB 1")
	conn, _ := connect(p, "AUTH", "u", "p")
	answer, err := conn.Do("RAFT", "CHANGES", "COPY")
	if err != nil {
		t.Fatal(err)
	}
	c := newConsumer(p, "NOW")
	c.apply(answer)
	if len(c.data) != 1 || c.data["0 a"] != "1" {
		t.Errorf("the copy has %v", c.data)
	}
	for _, step := range [][]string{
		{"[DEL a]", "MSET w 2 s 2", "COPY a a2 DB 1", "RENAME a w"},
		{"[SET b 3]", "ACL SETUSER u resetkeys ~b", "MSET a 3 b 3"},
		{"NOPERM", "ACL SETUSER u -raft", "SET b 4"},
	} {
		expect := block(p, conn, c)
		p.MustAll(step[1:]...)
		expect(step[0])
	}
}

// TestLargeTransaction: a reply ends within a unit only if the unit is very large, and another node continues it.
func TestLargeTransaction(t *testing.T) { harness.Simulated(t, testLargeTransaction) }

func testLargeTransaction(t *harness.T) {
	harness.SkipIfShort(t)
	nodes := t.StartCluster(2, harness.AvoidElections(feedOn()...)...)
	c := newConsumer(nodes[0], "NOW")
	nodes[0].Must("EVAL", "for i = 1, 20 do redis.call('set', i, string.rep('x', 2^20)) end", "0")
	c.read(nodes[0], "COUNT", "1")
	if c.status != "partial" {
		t.Fatalf("%d changes have the status %s", len(c.ids), c.status)
	}
	first := c.ids[0]
	c.read(nodes[1], "COUNT", "1")
	if c.status != "current" || c.ids[0] != first {
		t.Fatalf("the rest has the status %s and the IDs %v, want %s", c.status, c.ids, first)
	}
	c.verify(nodes...)
}
