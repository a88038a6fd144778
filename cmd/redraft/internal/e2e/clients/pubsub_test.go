package clients

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// TestSubscribersEverywhere runs subscribers and publishers on all nodes. Meanwhile, leadership is transferred, and the leader is
// suspended for some time. All subscribers must get the same messages in the same order, without reconnecting. Each acknowledged
// message must arrive once, and no message twice.
func TestSubscribersEverywhere(t *testing.T) { harness.Processes(t, testSubscribersEverywhere) }

func testSubscribersEverywhere(t *harness.T) {
	nodes := t.StartCluster(3)
	var subscribers []*subscriber
	for _, p := range nodes {
		subscribers = append(subscribers, subscribe(t, p, 2, "SUBSCRIBE", "news"), subscribe(t, p, 3, "PSUBSCRIBE", "n?ws"),
			subscribe(t, p, 3, "SSUBSCRIBE", "news"))
	}
	acked := &atomic.Int64{}
	wait := sync.WaitGroup{}
	stop := make(chan struct{})
	published := make([][]publishResult, len(nodes))
	for i := range nodes {
		wait.Go(func() {
			published[i] = publishUntil(stop, nodes[i], strconv.Itoa(i), acked)
		})
	}
	more := func(what string) {
		t.Helper()
		from := acked.Load()
		redistest.Eventually(t, what, func() error { return harness.AtLeast(acked.Load(), from+300) })
	}
	more("messages before the change of leader")
	lead := harness.Leader(t, nodes)
	nodes[lead].Must("RAFT", "TRANSFER")
	more("messages after the transfer of leadership")
	lead = harness.Leader(t, nodes)
	others := slices.Delete(slices.Clone(nodes), lead, lead+1)
	nodes[lead].Signal(syscall.SIGSTOP)
	redistest.Eventually(t, "another leader", func() error {
		if now := harness.Leader(t, others); others[now].Addr == nodes[lead].Addr {
			return fmt.Errorf("the leader is still %s", nodes[lead].Name)
		}
		return nil
	})
	more("messages while the former leader is suspended")
	nodes[lead].Signal(syscall.SIGCONT)
	nodes[lead].Ready()
	more("messages after the former leader has resumed")
	close(stop)
	wait.Wait()
	nodes[0].Must("PUBLISH", "news", "end")
	nodes[0].Must("SPUBLISH", "news", "end")
	all, shard := subscribers[0].messages(), subscribers[2].messages()
	for i, s := range subscribers {
		if want := [][]string{all, all, shard}[i%3]; i > 0 && !slices.Equal(s.messages(), want) {
			t.Errorf("subscriber %d received other messages than the first one, or in another order", i)
		}
	}
	checkPublished(t, all, published, 0)
	checkPublished(t, shard, published, 1)
	t.Logf("%d messages, %d acknowledged", len(all)+len(shard), acked.Load())
}

// TestSubscribeMissesOldMessages publishes a message on one node, waits for the reply, subscribes on another node, and publishes
// again. The subscriber must receive only the second message.
func TestSubscribeMissesOldMessages(t *testing.T) {
	harness.Simulated(t, testSubscribeMissesOldMessages)
}

func testSubscribeMissesOldMessages(t *harness.T) {
	nodes := t.StartCluster(3)
	var clients []*client.Conn
	for _, p := range nodes {
		c, err := p.Connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		clients = append(clients, c)
	}
	for round := range 60 {
		channel := fmt.Sprintf("c%d", round)
		w := t.DialWire(nodes[(round/3)%3].Addr, 3)
		publish := func(at int, message string) {
			t.Helper()
			if _, err := clients[at%3].Do("PUBLISH", channel, message); err != nil {
				t.Fatal(err)
			}
		}
		publish(round, "old")
		w.Do("SUBSCRIBE", channel)
		publish(round+1, "new")
		w.Out.Reset()
		if err := w.Read(); err != nil || !strings.Contains(w.Out.String(), `"new"`) {
			t.Fatalf("round %d: the first message is %s, %v, want the new one", round, w.Out.String(), err)
		}
	}
}

// publishResult is a message and its outcome, as far as its publisher knows.
type publishResult struct {
	message string
	shard   bool
	known   bool // whether PUBLISH succeeded; if not, the message may still have been published
}

// publishUntil publishes messages until stop is closed. Every other message goes to a shard channel.
func publishUntil(stop <-chan struct{}, p *harness.Node, name string, acked *atomic.Int64) (published []publishResult) {
	var c *client.Conn
	for n := 0; ; n++ {
		select {
		case <-stop:
			return published
		default:
		}
		var err error
		if c == nil {
			c, err = p.Connect()
			if err != nil {
				continue
			}
			defer c.Close()
		}
		f := publishResult{message: fmt.Sprintf("%s:%d", name, n), shard: n%2 == 1}
		_, err = c.Do(map[bool]string{false: "PUBLISH", true: "SPUBLISH"}[f.shard], "news", f.message)
		switch {
		case err == nil:
			f.known = true
			acked.Add(1)
		case harness.CertainlyNotApplied(err):
			continue
		case !strings.HasPrefix(err.Error(), "UNCERTAIN"):
			c = nil
		}
		published = append(published, f)
	}
}

// checkPublished compares the messages that subscribers have received with the outcomes that the publishers know. kind is 0 for
// channels and 1 for shard channels.
func checkPublished(t *harness.T, got []string, published [][]publishResult, kind int) {
	t.Helper()
	times := map[string]int{}
	for _, m := range got {
		times[m]++
	}
	missing := 0
	for _, list := range published {
		at := -1
		for _, f := range list {
			n := times[f.message]
			if f.shard != (kind == 1) {
				continue
			}
			if n > 1 || n == 0 && f.known {
				t.Errorf("message %s (acknowledged: %v) arrived %d times", f.message, f.known, n)
			}
			if n == 0 {
				missing++
				continue
			}
			if now := slices.Index(got, f.message); f.known && now < at {
				t.Errorf("message %s arrived before one that was published earlier", f.message)
			} else if f.known {
				at = now
			}
		}
	}
	t.Logf("%d messages arrived, %d messages that were not acknowledged did not", len(got), missing)
}

// subscriber collects the messages that arrive on one connection.
type subscriber struct {
	done chan struct{}
	got  []string
	err  error
}

func subscribe(t *harness.T, p *harness.Node, protocol int, words ...string) *subscriber {
	t.Helper()
	w := t.DialWire(p.Addr, protocol)
	w.Do(words...)
	_ = w.Conn.SetDeadline(time.Now().Add(4 * redistest.Timeout))
	s := &subscriber{done: make(chan struct{})}
	go func() {
		defer close(s.done)
		for {
			w.Out.Reset()
			s.err = w.Read()
			if s.err != nil {
				return
			}
			lines := strings.Split(strings.TrimSpace(w.Out.String()), "\n")
			text, _ := strconv.Unquote(strings.TrimSpace(lines[len(lines)-1]))
			if text == "end" {
				return
			}
			s.got = append(s.got, text)
		}
	}()
	t.Cleanup(func() { _ = w.Conn.Close(); <-s.done })
	return s
}

// messages waits for the message "end", and returns those before it.
func (s *subscriber) messages() []string {
	<-s.done
	if s.err != nil {
		return []string{s.err.Error()}
	}
	return s.got
}
