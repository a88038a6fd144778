package crossgroup

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestOrder: a plain connection cannot tell a sharded cluster from one server by the order in which its commands take effect.
func TestOrder(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		c := t.StartSpread(4, harness.AvoidElections()...)
		for _, test := range []struct {
			name string
			run  func(*place)
		}{
			{"jobs", checkJobFollowsPayload}, {"counters", checkCounters}, {"bundles", checkBundles}, {"messages", checkMessagesInBundle},
			{"reads", checkReadsInOrder}, {"flushes", checkFlushes}, {"queries", checkQueries}, {"drops", checkDroppedIndexes},
			{"random", checkRandomPipelines},
		} {
			t.Log(test.name)
			test.run(newPlace(t, c, test.name))
		}
		harness.Agree(t, c.Nodes)
	})
}

// checkJobFollowsPayload: while the group of a job's payload is slow, no worker gets the job's ID.
func checkJobFollowsPayload(p *place) {
	producer, worker := p.connect(p.node), p.connect(p.node)
	for _, jobs := range []int{1, 5} { // two runs, and a bundle
		var lines, replies []string
		for i := range jobs {
			lines = append(lines, fmt.Sprintf("SET #payload%d done", i), fmt.Sprintf("RPUSH @queue %d", i))
			replies = append(replies, "OK", strconv.Itoa(i+1))
		}
		worker.run("RAFT CONSISTENCY stale", "OK")
		resume := p.far.Stall()
		producer.send(lines...)
		time.Sleep(50 * time.Millisecond)
		worker.run("LLEN @queue", "0")
		resume()
		producer.expect(replies...)
		producer.run("DEL @queue", "1")
	}
}

// checkCounters: writers increment counters from the first to the last, and readers read them from the last to the first. So no reader may
// find a counter below the one that it has read before.
func checkCounters(p *place) {
	const counters, rounds, writers, readers = 8, 30, 2, 8
	var increments, reads []string
	for i := range counters {
		increments = append(increments, fmt.Sprint("INCR counter", i))
		reads = slices.Insert(reads, 0, fmt.Sprint("INCRBY counter", i, " 0"))
	}
	p.connect(p.node).sendAndRead(reads)
	for i := range reads {
		reads[i] = "GET " + strings.Fields(reads[i])[1]
	}
	conns := make([]connection, writers+readers)
	for i := range conns {
		conns[i] = p.connect(p.cluster.Nodes[i%len(p.cluster.Nodes)])
	}
	harness.RunConcurrently(p.t, len(conns), func(i int) error {
		for round := range rounds {
			if i < writers {
				for piece := range slices.Chunk(increments, []int{1, 2, counters}[round%3]) {
					conns[i].sendAndRead(piece)
				}
				continue
			}
			values := conns[i].sendAndRead(reads)
			if !slices.IsSortedFunc(values, compareNumbers) {
				return fmt.Errorf("%q have the replies %q", reads, values)
			}
			time.Sleep(time.Duration(i*round%7) * 300 * time.Microsecond)
		}
		return nil
	})
	p.connect(p.node).run("GET counter0", strconv.Itoa(writers*rounds), "GET counter7", strconv.Itoa(writers*rounds))
}

// checkReadsInOrder: a pipeline reads a job's ID and then its payload, but first it has to wait for a third group. The payload's group
// answers at once. If the job is written meanwhile, that answer is out of date.
func checkReadsInOrder(p *place) {
	slow := p.cluster.Nodes[slices.IndexFunc(p.cluster.Nodes, func(n *harness.Node) bool { return n != p.node && n != p.far })]
	reader, producer := p.connect(p.node), p.connect(p.node)
	reader.run("GET #payload", "<nil>")
	first := "GET " + p.cluster.KeyAt(slow, "reads")
	resume := slow.Stall()
	reader.send(first, "GET @job", "GET #payload")
	time.Sleep(20 * time.Millisecond)
	producer.run("SET #payload done", "OK", "SET @job 1", "OK")
	resume()
	reader.expect("<nil>", "1", "done")
}

func compareNumbers(a, b string) int {
	return strings.Compare(fmt.Sprintf("%20s", a), fmt.Sprintf("%20s", b))
}

// sendAndRead sends commands in one write, and returns their replies.
func (c connection) sendAndRead(lines []string) (replies []string) {
	c.send(lines...)
	for range lines {
		replies = append(replies, c.Reply())
	}
	return replies
}

// finishedParts returns how many parts of transactions the home group of a place has run.
func (p *place) finishedParts() int {
	text, err := p.node.InfoField(fmt.Sprint("transactions_group", p.cluster.Home(p.node).Number))
	_, rest, _ := strings.Cut(text, "finished=")
	digits, _, _ := strings.Cut(rest, ",")
	n, parseErr := strconv.Atoi(digits)
	if err != nil || parseErr != nil {
		p.t.Fatalf("INFO has %q, error %v", text, err)
	}
	return n
}

// checkBundles: a pipeline that changes groups often is one transaction, but its commands stay independent.
func checkBundles(p *place) {
	c, worker := p.connect(p.node), p.connect(p.node)
	const script = "EVAL return_redis.call('incr',KEYS[1]) 1 "
	c.run(script+"@s", "1")
	worker.send("BLPOP @list 0")
	time.Sleep(100 * time.Millisecond)
	before := p.finishedParts()
	c.run("SET @a 1", "OK", "SET #a text", "OK", "GET @a", "1", "INCR #a", "ERR", "RPUSH @list x", "1", "LLEN @list", "0",
		"MULTI", "OK", "INCR #n", "QUEUED", "GET #a", "QUEUED", "EXEC", "[1 text]", script+"@s", "2", script+"#s", "1",
		"MULTI", "OK", "INCR @n", "QUEUED", "EXEC", "[1]", "DEL #a", "1", "GET @n", "1", "GET #a", "<nil>")
	worker.expect(fmt.Sprintf("[%s x]", p.keys.Replace("@list")))
	if n := p.finishedParts() - before; n != 1 {
		p.t.Errorf("the pipeline has taken %d transactions, want 1", n)
	}

	// A large value is read outside the log.
	c.run("SETRANGE #large 3000000 x", "3000001")
	c.run("INCR @n", "2", "INCR #n", "2", "STRLEN #large", "3000001", "INCR @n", "3", "DEL #large", "1", "INCR @n", "4")
}

// checkMessagesInBundle: a subscriber finds the writes before a message, even at a level that ignores held keys.
func checkMessagesInBundle(p *place) {
	c, subscriber, reader := p.connect(p.node), p.connect(p.far), p.connect(p.far)
	subscriber.run("SUBSCRIBE news", "[subscribe news 1]")
	reader.run("RAFT CONSISTENCY session", "OK")
	before := p.finishedParts()
	c.send("SET @a 1", "SET #a 1", "PUBLISH news first", "SET @b 1", "PUBLISH news second", "SET #b 1")
	subscriber.expect("[message news first]")
	reader.run("GET #a", "1", "GET @a", "1")
	subscriber.expect("[message news second]")
	c.expect("OK", "OK", "1", "OK", "1", "OK")
	if n := p.finishedParts() - before; n != 1 {
		p.t.Errorf("the pipeline has taken %d transactions, want 1", n)
	}
}

// checkFlushes: flushes, DBSIZE and KEYS come before or after a transaction, and FLUSHALL empties all databases at once.
func checkFlushes(p *place) {
	const clients, rounds = 4, 25
	p.node.Must("FLUSHALL")
	var conns []connection
	for i := range clients {
		conns = append(conns, p.connect(p.cluster.Nodes[i]))
	}
	var flushed atomic.Bool
	harness.RunConcurrently(p.t, clients, func(i int) error {
		c := conns[i]
		for round := 0; !flushed.Load(); round++ {
			var got string
			var allowed []string
			switch {
			case i == 0:
				got, allowed = c.sendAndRead([]string{[]string{"FLUSHALL", "FLUSHDB ASYNC"}[round%2]})[0], []string{"OK"}
				flushed.Store(round == rounds)
			case i == 1 && round%2 == 0:
				got, allowed = c.sendAndRead([]string{"DBSIZE"})[0], []string{"0", "2"}
			case i == 1:
				got, allowed = strconv.Itoa(strings.Count(c.sendAndRead([]string{"KEYS *"})[0], "}")), []string{"0", "2"}
			default:
				got = c.sendAndRead([]string{"MULTI", "INCR @n", "INCR #n", "EXEC"})[3]
				first, _, _ := strings.Cut(strings.TrimPrefix(got, "["), " ")
				allowed = []string{fmt.Sprintf("[%s %s]", first, first)}
			}
			if !slices.Contains(allowed, got) {
				flushed.Store(true)
				return fmt.Errorf("client %d has got %s, want one of %q", i, got, allowed)
			}
			time.Sleep(time.Duration(1+round%5) * time.Millisecond)
		}
		return nil
	})

	c, other := conns[0], p.connect(p.node)
	c.run("MSET @n 1 #n 1", "OK", "FLUSHALL NOW", "ERR", "DBSIZE", "2")
	other.run("SELECT 1", "OK", "SET k old", "OK")
	resume := p.far.Stall()
	c.send("FLUSHALL")
	time.Sleep(50 * time.Millisecond)
	other.send("APPEND k new")
	time.Sleep(50 * time.Millisecond)
	resume()
	c.expect("OK")
	other.expect("3")
}

// whileWriting lets a client at each node call check some times, while another client calls write.
func (p *place) whileWriting(times int, write, check func(c connection, round int) error) {
	conns := []connection{p.connect(p.node)}
	for _, n := range p.cluster.Nodes {
		conns = append(conns, p.connect(n))
	}
	var finished atomic.Int32
	harness.RunConcurrently(p.t, len(conns), func(i int) (err error) {
		if i == 0 {
			for round := 0; err == nil && int(finished.Load()) < len(p.cluster.Nodes); round++ {
				err = write(conns[i], round)
			}
			return err
		}
		defer finished.Add(1)
		for round := 0; err == nil && round < times; round++ {
			time.Sleep(time.Duration(i*round%7) * 300 * time.Microsecond)
			err = check(conns[i], round)
		}
		return err
	})
}

// checkQueries: a key moves back and forth between two groups. Queries and RANDOMKEY always find it exactly once.
func checkQueries(p *place) {
	c := p.connect(p.node)
	rename := func(c connection, round int) error {
		names := []string{"doc@", "doc#"}
		if got := c.sendAndRead([]string{"RENAME " + names[round%2] + " " + names[1-round%2]})[0]; got != "OK" {
			return fmt.Errorf("RENAME answers %s", got)
		}
		return nil
	}
	findOnce := func(queries ...string) func(connection, int) error {
		return func(c connection, round int) error {
			query := queries[round%len(queries)]
			if got := c.sendAndRead([]string{query})[0]; strings.Count(got, "doc{") != 1 {
				return fmt.Errorf("%s answers %s", query, got)
			}
			return nil
		}
	}
	c.run("FLUSHALL", "OK", "TS.ADD doc@ 1 1 LABELS kind any", "1")
	p.whileWriting(9, rename, findOnce("TS.QUERYINDEX kind=any", "TS.MGET FILTER kind=any", "RANDOMKEY"))
	c.run("FLUSHALL", "OK", "FT.CREATE docs PREFIX 1 doc SCHEMA text TEXT", "OK", "HSET doc@ text word_doc{", "1")
	p.whileWriting(6, rename, findOnce("FT.SEARCH docs word NOCONTENT WITHSCORES", "FT.AGGREGATE docs * LOAD 1 text WITHCURSOR"))

	// Transactions on other keys do not send a query through the log.
	before, written := p.finishedParts(), 0
	p.whileWriting(3, func(c connection, _ int) error {
		c.run("MSET @other 1 #other 1", "OK")
		written++
		return nil
	}, findOnce("FT.SEARCH docs word NOCONTENT"))
	p.connect(p.node).run("GET @other", "1")
	if n := p.finishedParts() - before; n != written {
		p.t.Errorf("%d writes have taken %d transactions", written, n)
	}
}

// checkDroppedIndexes: FT.DROPINDEX DD deletes all documents of a transaction, or none.
func checkDroppedIndexes(p *place) {
	p.node.Must("FLUSHALL")
	p.whileWriting(1, func(c connection, _ int) error {
		got := c.sendAndRead([]string{"MULTI", "HINCRBY doc@ n 1", "HINCRBY doc# n 1", "EXEC"})[3]
		if first, second, _ := strings.Cut(strings.Trim(got, "[]"), " "); first != second {
			return fmt.Errorf("the counters are %s", got)
		}
		return nil
	}, func(c connection, _ int) error {
		name := fmt.Sprint("index", rand.Int())
		got := c.sendAndRead([]string{"FT.CREATE " + name + " PREFIX 1 doc SCHEMA n NUMERIC", "FT.DROPINDEX " + name + " DD"})
		if !slices.Equal(got, []string{"OK", "OK"}) {
			return fmt.Errorf("the replies are %q", got)
		}
		return nil
	})

	c, reader := p.connect(p.node), p.connect(p.node)
	c.run("FLUSHALL", "OK", "FT.CREATE last PREFIX 1 doc SCHEMA n NUMERIC", "OK", "HSET doc@ n 1", "1", "HSET doc# n 1", "1", "SET @other 1", "OK")
	resume := p.far.Stall()
	c.send("FT.DROPINDEX last DD")
	time.Sleep(50 * time.Millisecond)
	reader.run("RAFT CONSISTENCY stale", "OK", "EXISTS doc@", "1")
	resume()
	c.expect("OK")
	c.run("DBSIZE", "1", "FT.CREATE last SCHEMA n NUMERIC", "OK")
}

// checkRandomPipelines: pipelines of random commands and transactions get the replies of a cluster with one group.
func checkRandomPipelines(p *place) {
	t := p.t
	g := generator{rand.New(rand.NewPCG(max(1, *firstSeed), 1))}
	reference := t.NewNode("reference").Start().Ready()
	p.node.Must("FLUSHALL")
	for i, n := range p.cluster.Nodes {
		protocol := 2 + i%2
		sharded, whole := t.DialWire(n.Addr, protocol), t.DialWire(reference.Addr, protocol)
		for range harness.Size(10, 300) {
			pipeline := g.pipeline()
			got, want := exchange(sharded, pipeline), exchange(whole, pipeline)
			for at, words := range pipeline {
				if got[at] != want[at] {
					t.Fatalf("%s answers %q in %q with\n%s\nwant\n%s", n.Name, words, pipeline, got[at], want[at])
				}
			}
		}
	}
}

// pipeline returns requests, most of which have one key, so that they form bundles.
func (g generator) pipeline() (commands [][]string) {
	simple := strings.Split("INCR S; GET S; APPEND S 1; RPUSH L 1 2; LPOP L; LRANGE L 0 -1; DEL K; TYPE K; ZADD Z 1 1; PUBLISH channel 1", "; ")
	one := func() []string {
		words := strings.Fields(simple[g.IntN(len(simple))])
		if len(words[1]) == 1 {
			words[1] = g.key(words[1][0])
		}
		return words
	}
	for range 1 + g.IntN(30) {
		switch g.IntN(12) {
		case 0:
			request := g.request()
			if !returnsSet(request[0]) {
				commands = append(commands, request...)
			}
		case 1:
			commands = append(commands, []string{"MULTI"}, one(), []string{"EXEC"})
		default:
			commands = append(commands, one())
		}
	}
	return commands
}

// exchange sends commands in one write, and returns their replies.
func exchange(w *harness.Wire, commands [][]string) (replies []string) {
	var b strings.Builder
	for _, words := range commands {
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, word := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	_ = w.Conn.SetDeadline(time.Now().Add(time.Minute))
	_, err := io.WriteString(w.Conn, b.String())
	for range commands {
		w.Out.Reset()
		if err == nil {
			err = w.Read()
		}
		replies = append(replies, w.Out.String())
	}
	if err != nil {
		w.T.Fatalf("%q: %v", commands, err)
	}
	return replies
}
