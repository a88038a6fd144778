package crossgroup

import (
	"crypto/sha1"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// A place is a node of a sharded cluster, with a key in its home group, and a key in a group that it has no copy of.
type place struct {
	t       *harness.T
	cluster *harness.SpreadCluster
	node    *harness.Node
	far     *harness.Node // leads the group of the second key
	keys    *strings.Replacer
}

// newPlace returns a place in which @ and # stand for hash tags of the two groups.
func newPlace(t *harness.T, c *harness.SpreadCluster, name string) *place {
	p := &place{t: t, cluster: c, node: c.Nodes[0], far: c.NodeWithHomeNotOn(c.Nodes[0])}
	p.keys = strings.NewReplacer("@", "{"+c.KeyAt(p.node, name)+"}", "#", "{"+c.KeyAt(p.far, name)+"}")
	return p
}

// A connection sends commands with the hash tags of a place.
type connection struct {
	harness.Pipeline
	keys *strings.Replacer
}

func (p *place) connect(n *harness.Node) connection {
	return connection{harness.NewPipeline(p.t, n, "@"), p.keys}
}

func (c connection) expand(lines []string) []string {
	expanded := make([]string, len(lines))
	for i, line := range lines {
		expanded[i] = c.keys.Replace(line)
	}
	return expanded
}

func (c connection) run(pairs ...string)      { c.Run(c.expand(pairs)...) }
func (c connection) send(lines ...string)     { c.Send(c.expand(lines)...) }
func (c connection) expect(replies ...string) { c.Expect(c.expand(replies)...) }

// TestFeatures shares one cluster among tests that leave it intact.
func TestFeatures(t *testing.T) {
	harness.Simulated(t, func(t *harness.T) {
		c := t.StartSpread(4, harness.AvoidElections("--max-item-bytes", "2mb")...)
		for _, test := range []struct {
			name string
			run  func(*place)
		}{
			{"watch", checkWatch}, {"pops", checkPops}, {"streams", checkStreams}, {"tokens", checkTokens}, {"refusals", checkRefusals},
			{"large", checkLargeValues}, {"pushes", checkPushes}, {"hot", checkHotKeys}, {"expiry", checkExpiry}, {"users", checkUsers},
			{"digests", checkDigests}, {"subscriptions", checkSubscriptions},
		} {
			t.Log(test.name)
			test.run(newPlace(t, c, test.name))
		}
		harness.Agree(t, c.Nodes)
	})
}

// checkDigests: EVALSHA finds a script that an earlier command of its transaction has brought to another group.
func checkDigests(p *place) {
	for i, keys := range [][2]string{{"@a", "#a"}, {"#b", "@b"}} {
		source := fmt.Sprintf("return(redis.call('incr',KEYS[1]))--%d", i)
		again := fmt.Sprintf("EVALSHA %X 1 %s", sha1.Sum([]byte(source)), keys[1])
		p.connect(p.node).run("MULTI", "OK", "EVAL "+source+" 1 "+keys[0], "QUEUED", again, "QUEUED", again, "QUEUED", "EXEC", "[1 1 2]")
	}
}

// checkSubscriptions: a subscription gets exactly the messages from between its two commands, whichever group publishes them.
func checkSubscriptions(p *place) {
	publisher := p.connect(p.far)
	for _, n := range p.cluster.Nodes {
		subscriber := p.connect(n)
		for _, key := range []string{"@k", "#k", "@k", "#k"} {
			publish := "EVAL redis.call('incr',KEYS[1]);redis.call('publish','c',ARGV[1]);return(1) 1 " + key
			publisher.run(publish+" before", "1")
			subscriber.run("SUBSCRIBE c", "[subscribe c 1]")
			publisher.run(publish+" between", "1")
			subscriber.send("UNSUBSCRIBE")
			subscriber.expect("[message c between]", "[unsubscribe c 0]")
		}
	}
}

// checkUsers: a command across groups needs no permission for transactions.
func checkUsers(p *place) {
	p.node.Must("ACL", "SETUSER", "plain", "on", "nopass", "~*", "+@read", "+@write")
	p.connect(p.node).run("AUTH plain any", "OK", "MSET @a 1 #b 2", "OK", "MGET @a #b", "[1 2]", "RENAME #b @c", "OK", "MULTI", "NOPERM")
}

func checkWatch(p *place) {
	c, other := p.connect(p.node), p.connect(p.far)
	for _, watched := range []string{"@w", "#w"} {
		c.run("WATCH @w #w", "OK")
		other.run("SET "+watched+" changed", "OK")
		c.run("MULTI", "OK", "INCR @n", "QUEUED", "INCR #n", "QUEUED", "EXEC", "<nil>", "EXISTS @n #n", "0")
	}
	c.run("WATCH #w", "OK", "MULTI", "OK", "INCR @n", "QUEUED", "EXEC", "[1]")
	c.run("WATCH @w", "OK", "WATCH #w", "OK", "MGET @w #w", "[changed changed]", "MULTI", "OK", "INCR @n", "QUEUED", "INCR #n", "QUEUED",
		"EXEC", "[2 1]")
	c.run("WATCH @w #w", "OK", "UNWATCH", "OK")
	other.run("DEL @w #w", "2")
	c.run("MULTI", "OK", "INCR @n", "QUEUED", "INCR #n", "QUEUED", "EXEC", "[3 2]")
}

// pause lets a blocking command begin to wait.
func pause() { time.Sleep(200 * time.Millisecond) }

func checkPops(p *place) {
	first, second, writer := p.connect(p.node), p.connect(p.node), p.connect(p.far)
	first.send("BLPOP @a #b 0")
	pause()
	second.send("BLPOP @a #b 0")
	pause()
	writer.run("RPUSH #b 1", "1")
	first.expect("[#b 1]")
	writer.run("MULTI", "OK", "RPUSH #b 2", "QUEUED", "RPUSH @a 3", "QUEUED", "EXEC", "[1 1]")
	second.expect("[@a 3]") // the first key wins
	writer.run("LRANGE #b 0 -1", "[2]")

	first.send("BLMOVE @a #b LEFT RIGHT 0")
	second.send("BZPOPMIN #z @z 0")
	pause()
	writer.run("RPUSH @a 4", "1", "ZADD @z 5 m", "1")
	first.expect("4")
	second.expect("[@z m 5]")

	first.send("BRPOP @a #c 0")
	pause()
	_ = first.Close()
	pause()
	writer.run("RPUSH #c kept", "1")
	pause()
	writer.run("LRANGE #c 0 -1", "[kept]", "LRANGE #b 0 -1", "[2 4]", "BLPOP @a #none 0.05", "<nil>")

	second.send("BLPOP @a 0") // it waits in one group, and a transaction serves it
	pause()
	writer.run("LMOVE #c @a LEFT LEFT", "kept")
	second.expect("[@a kept]")
}

func checkStreams(p *place) {
	reader, consumer, writer := p.connect(p.node), p.connect(p.node), p.connect(p.far)
	writer.run("XADD #s 1-1 f old", "1-1", "XGROUP CREATE @s g $ MKSTREAM", "OK", "XGROUP CREATE #s g $", "OK")
	reader.send("XREAD BLOCK 0 STREAMS @s #s $ $")
	consumer.send("XREADGROUP GROUP g c BLOCK 0 STREAMS @s #s > >")
	pause()
	writer.run("XADD #s 2-1 f new", "2-1")
	reader.expect("[[#s [[2-1 [f new]]]]]")
	consumer.expect("[[#s [[2-1 [f new]]]]]")
	writer.run("XADD @s 3-1 f v", "3-1", "XREADGROUP GROUP g c STREAMS @s #none > >", "NOGROUP", "XPENDING @s g - + 9", "[]")
}

func checkTokens(p *place) {
	repeat := func() {
		for _, n := range p.cluster.Nodes {
			p.connect(n).run("RAFT ONCE 1@ MSETNX @a 1 #b 2", "1", "RAFT ONCE 2@ RENAME #b @c", "OK", "RAFT ONCE 3@ DEL @a #b @c", "2",
				"MULTI", "OK", "RAFT ONCE 4@", "QUEUED", "INCR #n", "QUEUED", "INCR @n", "QUEUED", "MGET @n #n", "QUEUED", "EXEC", "[OK 1 1 [1 1]]",
				"RAFT ONCE 1@ DEL @a #b", "TOKENUSED", "MGET @n #n", "[1 1]")
		}
	}
	repeat()
	c := p.connect(p.node)
	c.run("CONFIG SET maxmemory 1", "OK", "RAFT ONCE 5@ DEL @a #b", "OOM")
	repeat()
	c.run("CONFIG SET maxmemory 0", "OK", "RAFT ONCE 5@ DEL @a #b", "0")
	p.cluster.Move(fmt.Sprint(harness.KeySlot(p.keys.Replace("#"))), p.node)
	repeat()
}

// checkRefusals: whatever one group refuses has no effect in the other.
func checkRefusals(p *place) {
	c := p.connect(p.node)
	c.run("ACL SETUSER half on nopass allcommands ~@*", "OK")
	limited := p.connect(p.node)
	limited.run("AUTH half any", "OK", "MSET @a 1 #b 2", "NOPERM", "MULTI", "OK", "SET @a 1", "QUEUED", "SET #b 2", "NOPERM", "EXEC", "EXECABORT")

	c.run("CONFIG SET maxmemory 1", "OK", "MSET @a 1 #b 2", "OOM", "DEL @a #b", "0", "CONFIG SET maxmemory 0", "OK")
	c.run("EVAL redis.call('set',KEYS[1],1)_redis.call('set','undeclared',1) 2 @a #b", "CROSSSLOT", "EXISTS @a #b undeclared", "0")
	c.run("MULTI", "OK", "SET @a 1", "QUEUED", "SELECT 1", "QUEUED", "SET #b 1", "QUEUED", "EXEC", "CROSSSLOT", "EXISTS @a", "0")
}

func checkLargeValues(p *place) {
	c := p.connect(p.node)
	large := strings.Repeat("v", 3<<20)
	c.run("MSET @a "+large+" #b "+large, "OK", "RENAME #b @c", "OK", "STRLEN @c", fmt.Sprint(len(large)), "DEL @a @c", "2")

	// Moving an element does not copy its list, which is too large for that.
	c.run("SETRANGE #huge 34000000 x", "34000001", "RENAME #huge @huge", "CROSSSLOT", "EXISTS #huge @huge", "1", "DEL #huge", "1",
		"EVAL redis.call('rpush',KEYS[1],'first',string.rep('x',34000000)) 1 #list", "<nil>", "LMOVE #list @list LEFT LEFT", "first",
		"DEL #list @list", "2")

	many := []string{"MSET"}
	for i := range 3000 {
		many = append(many, fmt.Sprint("many:", i), "v")
	}
	p.node.Must(many...)
	many[0] = "DEL"
	if got := p.far.Must(many...); got != int64(3000) {
		p.t.Errorf("DEL has deleted %v keys", got)
	}
}

func checkPushes(p *place) {
	expand := p.keys.Replace
	listener := p.t.DialWire(p.node.Addr, 3)
	listener.Expect("CONFIG SET notify-keyspace-events KEg", "OK")
	listener.Expect("CLIENT TRACKING ON", "OK")
	listener.Expect(expand("MGET @a #b"), "")
	c := p.connect(p.far)
	c.run("MSET @other 1 #b 2", "OK")
	listener.ExpectPushed(expand("#b"))

	listener.Expect("SUBSCRIBE news", "subscribe")
	listener.Expect("SUBSCRIBE __keyevent@0__:rename_to", "subscribe")
	c.run("MULTI", "OK", "INCR @other", "QUEUED", "PUBLISH news hello", "QUEUED", "INCR #b", "QUEUED")
	c.send("EXEC")
	listener.ExpectPushed("hello")
	c.Reply()
	c.run("RENAME @other #c", "OK")
	listener.ExpectPushed(expand("#c"))
	c.run("CONFIG SET notify-keyspace-events ", "OK")
}

// checkHotKeys: transactions, single commands and reads on the same two counters take turns.
func checkHotKeys(p *place) {
	const clients, rounds = 8, 20
	connections := make([]connection, clients)
	for i := range connections {
		connections[i] = p.connect(p.cluster.Nodes[i%len(p.cluster.Nodes)])
	}
	harness.RunConcurrently(p.t, clients, func(i int) error {
		c := connections[i]
		for range rounds {
			c.send("MULTI", "INCR @n", "INCR #n", "EXEC", "INCRBY #n 0", "MGET @n #n")
			c.expect("OK", "QUEUED", "QUEUED")
			executed, _, read := c.Reply(), c.Reply(), c.Reply()
			for _, pair := range []string{executed, read} {
				if a, b, _ := strings.Cut(strings.Trim(pair, "[]"), " "); a != b {
					return fmt.Errorf("the counters are %s", pair)
				}
			}
		}
		return nil
	})
	connections[0].run("GET #n", fmt.Sprint(clients*rounds))
}

func checkExpiry(p *place) {
	c := p.connect(p.node)
	c.run("SET @a 1 PX 300", "OK", "RENAME @a #b", "OK", "SET @c 1", "OK")
	redistest.Eventually(p.t, "the renamed key to expire", func() error {
		return harness.ContainsEach(harness.AsText(p.node.Must("MGET", p.keys.Replace("#b"), p.keys.Replace("@c"))), "[<nil> 1]")
	})
	c.run("MSETNX #b 2 @a 3", "1")
}
