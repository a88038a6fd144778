package spread

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// This file has clients that check each reply while the test changes the cluster.

// A workload is a set of clients, each of which repeats a round in a goroutine of its own. The test must call stop before it ends.
type workload struct {
	t       *harness.T
	running sync.WaitGroup
	stopped atomic.Bool
	rounds  []*atomic.Int64 // the rounds of each client
}

// repeat adds a client. round gets the number of earlier rounds.
func (w *workload) repeat(name string, round func(n int) error) {
	done := new(atomic.Int64)
	w.rounds = append(w.rounds, done)
	w.running.Go(func() {
		for ; !w.stopped.Load(); done.Add(1) {
			began := time.Now()
			if err := round(int(done.Load())); err != nil {
				w.t.Errorf("%s, round %d: %v", name, done.Load(), err)
				w.stopped.Store(true)
			}
			if !harness.Nightly() {
				time.Sleep(rand.N(10*time.Since(began) + 1)) // each client works for a sixth of the time
			}
		}
	})
}

// awaitRounds waits until each client has done a whole round.
func (w *workload) awaitRounds() {
	w.t.Helper()
	for _, done := range w.rounds {
		want := done.Load() + 2
		redistest.Eventually(w.t, "the rounds of a client", func() error {
			if done.Load() < want && !w.stopped.Load() {
				return fmt.Errorf("%d are done", done.Load())
			}
			return nil
		})
	}
}

func (w *workload) stop() {
	w.stopped.Store(true)
	w.running.Wait()
}

// countingRound returns the commands of the n-th round of a client, with their replies. They add to one counter for each key in every way
// that a command is routed, so each reply shows whether all earlier commands have run once, and in their order.
func countingRound(keys []string, n int) (pairs []string) {
	value := 8 * n
	each := func(adds int, lines ...string) { // $K is the key, $V the value afterwards, and $P one less
		value += adds
		for _, key := range keys {
			names := strings.NewReplacer("$K", key, "$V", strconv.Itoa(value), "$P", strconv.Itoa(value-1))
			for _, line := range lines {
				pairs = append(pairs, names.Replace(line))
			}
		}
	}
	each(1, "INCR $K", "$V")
	each(1, "INCR $K", "$V", "SET $K:text $V", "OK", "APPEND $K:text x", strconv.Itoa(len(strconv.Itoa(value+1))+1))
	each(0, "GET $K", "$V", "GET $K:text", "$Vx")
	each(2, "MULTI", "OK", "INCR $K", "QUEUED", "INCR $K", "QUEUED", "EXEC", "[$P $V]")
	each(1, "EVAL return_redis.call('INCR',KEYS[1]) 1 $K", "$V")
	each(1, "CLIENT REPLY SKIP", "", "INCR $K", "")
	pairs = append(pairs, "CLIENT REPLY OFF", "")
	each(2, "INCR $K", "", "INCR $K", "")
	pairs = append(pairs, "CLIENT REPLY ON", "OK")
	each(0, "MULTI", "OK", "GET $K", "QUEUED", "EXEC", "[$V]", "EVAL return_redis.call('GET',KEYS[1]) 1 $K", "$V")
	each(0, "DEL $K:hll", strconv.Itoa(min(n, 1)), "PFADD $K:hll a", "1", "PFCOUNT $K:hll", "1") // PFCOUNT proposes its result
	return pairs
}

// count adds a client at a node that does countingRound with a key for each hash tag.
func (w *workload) count(r relayCase, p *harness.Node, tags ...string) {
	c := r.dial(w.t, p)
	c.Tag = "{none}" // replies keep their tags
	c.Run("RAFT CONSISTENCY session", "OK")
	var keys []string
	for _, tag := range tags {
		keys = append(keys, tag+p.Name+w.t.Name())
	}
	w.repeat("counting at "+p.Name, func(n int) error { return c.Check(countingRound(keys, n)...) })
}

// queue adds a client that waits at a node for each element of a list and each entry of a stream, which another node adds.
func (w *workload) queue(r relayCase, at, from *harness.Node, tag string) {
	r.tag = tag
	pops, reads, adds := r.dial(w.t, at), r.dial(w.t, at), r.dial(w.t, from)
	adds.Send("DEL @queue @log")
	adds.Reply()
	w.repeat("waiting at "+at.Name+" for "+tag, func(n int) error {
		id := strconv.Itoa(n+1) + "-0"
		pops.Send("BLPOP @queue 0")
		reads.Send("XREAD BLOCK 0 STREAMS @log " + strconv.Itoa(n))
		if err := adds.Check("XADD @log MAXLEN 1 "+id+" f v", id, "RPUSH @queue "+id, "1"); err != nil {
			return err
		}
		if got, want := pops.Reply()+reads.Reply(), "[@queue "+id+"][[@log [["+id+" [f v]]]]]"; got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

// publish adds a subscriber at a node, and a client of another node that publishes for it in every way. The subscriber must get each
// message once, and find what was written before.
func (w *workload) publish(r relayCase, at, from *harness.Node, tag string) {
	r.tag = tag
	hears, reads, writes := r.dial(w.t, at), r.dial(w.t, at), r.dial(w.t, from)
	reads.Run("RAFT CONSISTENCY session", "OK")
	hears.Run("SUBSCRIBE @c", "[subscribe @c 1]", "SSUBSCRIBE @s", "[ssubscribe @s 1]", "PSUBSCRIBE ??keyspace*:@note",
		"[psubscribe ??keyspace*:@note 2]")
	redistest.Eventually(w.t, "the subscriptions to be known", func() error { return writes.Check("PUBSUB SHARDNUMSUB @s", "[@s 1]") })
	w.repeat("subscriber at "+at.Name, func(n int) error {
		v := strconv.Itoa(n)
		if err := writes.Check("MULTI", "OK", "SET @note "+v, "QUEUED", "PUBLISH @c m"+v, "QUEUED", "EXEC", "[OK 1]",
			"EVAL return_redis.call('PUBLISH',KEYS[1],ARGV[1]) 1 @c e"+v, "1", "SPUBLISH @s s"+v, "1"); err != nil {
			return err
		}
		got := hears.Reply()
		if err := reads.Check("GET @note", v); err != nil {
			return err
		}
		got += hears.Reply() + hears.Reply() + hears.Reply()
		want := "[pmessage ??keyspace*:@note __keyspace@0__:@note set][message @c m" + v + "][message @c e" + v + "][smessage @s s" + v + "]"
		if got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}
