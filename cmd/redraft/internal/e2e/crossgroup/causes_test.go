package crossgroup

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestTimeAcrossGroups: the scripts of a client get increasing times, whichever groups and nodes they run in.
func TestTimeAcrossGroups(t *testing.T) { harness.AlwaysSimulated(t, testTimeAcrossGroups) }

func testTimeAcrossGroups(t *harness.T) {
	const now = "local_t=redis.call('TIME')_return_t[1]*1e6+t[2]"
	const write = "EVAL redis.call('INCR',KEYS[1])_" + now
	p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "time")
	times := regexp.MustCompile(`\d{16}`)
	for _, n := range p.cluster.Nodes {
		c := p.connect(n)
		var lines []string
		for _, level := range []string{"linearizable", "stale"} {
			lines = append(lines, "RAFT CONSISTENCY "+level)
			for _, script := range []string{write, "EVAL_RO " + now} {
				for _, key := range []string{"@a", "@a", "#a", "@b", "#b", "#a", "@a"} {
					lines = append(lines, script+" 1 "+key)
				}
			}
			lines = append(lines, write+" 2 #a @a", write+" 1 @b", "MULTI", write+" 1 #b", "SET @c 1", "EXEC", write+" 1 @b")
		}
		encoded := bytes.ReplaceAll(harness.Encode(c.expand(lines)...), []byte("EVAL RO"), []byte("EVAL_RO"))
		if _, err := c.Write(encoded); err != nil {
			t.Fatal(err)
		}
		var got []string
		for range lines {
			got = append(got, times.FindAllString(c.Reply(), -1)...)
		}
		if len(got) != 36 || !slices.IsSorted(got) || len(slices.Compact(slices.Clone(got))) != len(got) {
			t.Errorf("at %s, the times are %q", n.Name, got)
		}
	}
}

// TestMessagesAcrossGroups: the subscribers of all nodes get a client's messages and keyspace events in the order of its commands.
func TestMessagesAcrossGroups(t *testing.T) { harness.AlwaysSimulated(t, testMessagesAcrossGroups) }

func testMessagesAcrossGroups(t *harness.T) {
	const script = "EVAL redis.call('INCR',KEYS[1])_redis.call('PUBLISH','news',ARGV[1]) 1 "
	p := newPlace(t, t.StartSpread(5, harness.AvoidElections()...), "messages")
	var subscribers []connection
	for _, n := range p.cluster.Nodes {
		s := p.connect(n)
		s.run("SUBSCRIBE news", "[subscribe news 1]", "PSUBSCRIBE *:set", "[psubscribe *:set 2]")
		subscribers = append(subscribers, s)
	}
	for _, forms := range [][]string{{script + "k%[1]d %[1]d", script + "k%[1]d %[1]d", "PUBLISH news %d"}, {"SET %d 1", "SET %d 1", "PUBLISH news %d"}} {
		for i, n := range p.cluster.Nodes {
			var lines []string
			for number := range 20 {
				lines = append(lines, fmt.Sprintf(forms[number%len(forms)], number))
			}
			c := p.connect(n)
			for piece := range slices.Chunk(lines, []int{1, len(lines)}[i%2]) {
				c.sendAndRead(piece)
			}
			for at, s := range subscribers {
				for number := range lines {
					if got := s.Reply(); !strings.HasSuffix(got, " "+strconv.Itoa(number)+"]") {
						t.Fatalf("the subscriber at %s has got %s for %s at %s", p.cluster.Nodes[at].Name, got, lines[number], n.Name)
					}
				}
			}
		}
		p.node.Must("CONFIG", "SET", "notify-keyspace-events", "E$")
	}
}

// TestMessagesOfOneTransaction: the messages and keyspace events of a transaction or a command across groups arrive in the order of one server,
// between those of the commands around it.
func TestMessagesOfOneTransaction(t *testing.T) {
	harness.AlwaysSimulated(t, testMessagesOfOneTransaction)
}

func testMessagesOfOneTransaction(t *harness.T) {
	const publish = "EVAL redis.call('INCR',KEYS[1])_redis.call('PUBLISH','news',KEYS[1]) 1 "
	const mixed = "EVAL for_i=1,3_do_redis.call('SET',KEYS[i],1)_redis.call('PUBLISH','news',i)_end 3 "
	p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "transaction")
	var subscribers []connection
	for _, n := range p.cluster.Nodes {
		s := p.connect(n)
		s.run("PSUBSCRIBE *", "[psubscribe * 1]")
		subscribers = append(subscribers, s)
	}
	for _, test := range []struct{ events, commands, want string }{
		{"", "MULTI; " + publish + "@n; " + publish + "#n; PUBLISH news 1; " + publish + "#m; EXEC", "news @n, news #n, news 1, news #m"},
		{"EA", "SET #a 1; MULTI; SET @a 1; SET #b 1; DEL @a; PUBLISH news 1; EXEC; DEL #b", "set #a, set @a, set #b, del @a, news 1, del #b"},
		{"EA", "RAFT ONCE token MSET #a 1 @a 1 #b 1; SET @a 2", "set #a, set @a, set #b, set @a"},
		{"EAn", "MSET @c 1 #c 1 @c 2 #a 2 @d 1", "new @c, set @c, new #c, set #c, set @c, set #a, new @d, set @d"},
		{"EA", "DEL #none @c #c @d #c; MSETNX #c 1 @c 1 #d 1", "del @c, del #c, del @d, set #c, set @c, set #d"},
		{"EA", "RENAME #c @e; RENAME @e #e", "rename_from #c, rename_to @e, rename_from @e, rename_to #e"},
		{"EA", mixed + "#a @a #b", "set #a, news 1, set @a, news 2, set #b, news 3"},
		{"EA", "MULTI; SET @a 1; " + mixed + "#a @a #b; DEL @a; EXEC", "set @a, set #a, news 1, set @a, news 2, set #b, news 3, del @a"},
	} {
		p.node.Must("CONFIG", "SET", "notify-keyspace-events", test.events)
		p.connect(p.node).sendAndRead(strings.Split(test.commands, "; "))
		for at, s := range subscribers {
			want := s.expand(strings.Split(test.want, ", "))
			got := make([]string, len(want))
			for i := range got {
				got[i] = strings.NewReplacer("[pmessage * ", "", "__keyevent@0__:", "", "]", "").Replace(s.Reply())
			}
			if !slices.Equal(got, want) {
				t.Errorf("after %s, the subscriber at %s has got\n%q, want\n%q", test.commands, p.cluster.Nodes[at].Name, got, want)
			}
		}
	}
	harness.Agree(t, p.cluster.Nodes)
}

// TestSubscribeInTransaction: other clients increment a counter, and publish each value. On every node, a transaction that uses the counter and
// subscribes gets the next value first, whichever group publishes it.
func TestSubscribeInTransaction(t *testing.T) { harness.AlwaysSimulated(t, testSubscribeInTransaction) }

func testSubscribeInTransaction(t *harness.T) {
	const script = "EVAL local_n=redis.call('INCR',KEYS[table.getn(KEYS)])_redis.call('PUBLISH','news',n)_return_n "
	p := newPlace(t, t.StartSpread(5, harness.AvoidElections()...), "subscribe")
	for _, publish := range []string{script + "1 @n", script + "2 #k @n"} {
		publisher := p.connect(p.node)
		publisher.sendAndRead([]string{publish})
		var stop atomic.Bool
		var running sync.WaitGroup
		running.Go(func() {
			for !stop.Load() {
				publisher.sendAndRead([]string{publish})
				time.Sleep(time.Millisecond)
			}
		})
		for _, n := range p.cluster.Nodes {
			for _, commands := range [][]string{{"GET @n"}, {script + "1 @n", "SET @k 1"}, {script + "1 @n", "SET #k 1"}} {
				c := p.connect(n)
				replies := c.sendAndRead(slices.Concat([]string{"MULTI"}, commands, []string{"SUBSCRIBE news", "EXEC"}))
				reply, own := replies[len(replies)-1], 0
				if _, err := fmt.Sscanf(reply, "[%d ", &own); err != nil {
					t.Errorf("at %s, EXEC answers %s", n.Name, reply)
				} else if got := c.Reply(); got != fmt.Sprintf("[message news %d]", own+1) {
					t.Errorf("at %s, %q has found %d, and got %s", n.Name, commands, own, got)
				}
				_ = c.Close()
			}
		}
		stop.Store(true)
		running.Wait()
	}
}

// TestQueriesSeeCauses: a client increments documents or time series from the first to the last. No query may find one ahead of the one before.
func TestQueriesSeeCauses(t *testing.T) { harness.AlwaysSimulated(t, testQueriesSeeCauses) }

func testQueriesSeeCauses(t *harness.T) {
	p := newPlace(t, t.StartSpread(4, harness.AvoidElections()...), "causes")
	c := p.connect(p.node)
	c.run("FT.CREATE docs PREFIX 1 doc SCHEMA at NUMERIC SORTABLE", "OK")
	var documents, series []string
	for i := range 6 {
		tag := []string{"@", "#"}[i%2]
		c.run(fmt.Sprintf("HSET doc%d%s at %d n 1000000", i, tag, i), "2", fmt.Sprintf("TS.ADD series%d%s 1 1000000 LABELS kind any", i, tag), "1")
		documents = append(documents, fmt.Sprintf("HINCRBY doc%d%s n 1", i, tag))
		series = append(series, fmt.Sprintf("TS.INCRBY series%d%s 1 TIMESTAMP 1", i, tag))
	}
	const queries = 20
	counters := regexp.MustCompile(`\b1\d{6}\b`)
	for _, test := range []struct {
		writes []string
		query  string
	}{{documents, "FT.SEARCH docs * SORTBY at RETURN 1 n"}, {series, "TS.MGET FILTER kind=any"}} {
		check := func(c connection, _ int) error {
			reply := c.sendAndRead([]string{test.query})[0]
			got := counters.FindAllString(reply, -1)
			slices.Reverse(got)
			if len(got) != len(test.writes) || !slices.IsSorted(got) {
				return fmt.Errorf("%s answers %s", test.query, reply)
			}
			return nil
		}
		for _, pipelined := range []int{1, len(test.writes)} {
			before := p.finishedParts()
			p.whileWriting(queries, func(c connection, _ int) error {
				for piece := range slices.Chunk(test.writes, pipelined) {
					c.sendAndRead(piece)
				}
				return nil
			}, check)
			if logged := p.finishedParts() - before; pipelined == 1 && logged > queries {
				t.Errorf("during single writes, %d of %d queries have gone through the log", logged, queries*len(p.cluster.Nodes))
			}
		}
	}
}
