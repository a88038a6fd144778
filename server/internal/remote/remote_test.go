package remote

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
)

const patience = 10 * time.Second

// A member is a copy of the group. Its fields are guarded by the mutex of its group.
type member struct {
	group   *group
	backlog *Backlog
	state   State
	fault   string // "down", "hangs", "forgets", or empty
}

func (m *member) State() State {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	return m.state
}

func (m *member) WaitApplied(context.Context, uint64) error {
	time.Sleep(time.Millisecond)
	return nil
}

func (m *member) WaitCurrent(ctx context.Context) error { return m.WaitApplied(ctx, 0) }

// A group has three members, and one outside node that fetches its messages.
type group struct {
	hub     *pubsub.Hub
	cursor  *Cursor
	members []*member

	mu          sync.Mutex
	index       uint64
	received    []string
	disconnects int
	finished    bool
}

type silentClient struct{}

func (silentClient) Push(*push.Message) {}
func (silentClient) Disconnect()        {}

// startGroup returns a group whose outside node has a subscriber for the channel "news".
func startGroup(t *testing.T) *group {
	g := &group{hub: pubsub.NewHub(slog.New(slog.DiscardHandler)), index: firstIndex}
	for range 3 {
		m := &member{group: g, state: State{Applied: firstIndex}}
		m.backlog = NewBacklog(m)
		m.backlog.Resume(0)
		g.members = append(g.members, m)
	}
	disconnect := func() { g.change(func() { g.disconnects++ }) }
	g.cursor = NewCursor(true, disconnect)
	g.subscribe("news")
	f := &Fetcher{Group: 1, Cursor: g.cursor, Hub: g.hub, Ask: g.ask,
		Members:     func() ([]string, bool) { return []string{"0", "1", "2"}, true },
		WantsEvents: func() bool { return true },
		Deliver:     func(p fsm.Publication) { g.change(func() { g.received = append(g.received, string(p.Message)) }) },
		Patience:    func() time.Duration { return patience },
		Disconnect:  func(error) { disconnect() },
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		f.Run(t.Context())
		g.change(func() { g.finished = true })
	})
	return g
}

func (g *group) change(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f()
}

func (g *group) setFault(fault string, members ...int) {
	for _, i := range members {
		g.change(func() { g.members[i].fault = fault })
	}
}

func (g *group) faultOf(m *member) (fault string) {
	g.change(func() { fault = m.fault })
	return fault
}

func (g *group) subscribe(channel string) {
	g.hub.Subscribe(pubsub.NewSubscriber(silentClient{}), pubsub.Channel, channel, func() {})
}

func (g *group) ask(ctx context.Context, id string, request []byte) ([]byte, error) {
	i, _ := strconv.Atoi(id)
	q, err := ParseRequest(request[1:])
	if err != nil {
		return nil, err
	}
	time.Sleep(time.Millisecond)
	answer, err := g.members[i].backlog.Answer(ctx, q)
	time.Sleep(time.Millisecond)
	switch g.faultOf(g.members[i]) {
	case "down":
		return nil, errors.New("down")
	case "hangs":
		<-ctx.Done()
	}
	return answer, errors.Join(err, ctx.Err())
}

// publish applies an entry with messages on all members, and returns its index.
func (g *group) publish(channel string, messages ...string) (index uint64) {
	g.change(func() {
		g.index++
		index = g.index
	})
	for _, m := range g.members {
		m.backlog.Keeps(index, true)
		for _, text := range messages {
			m.backlog.Add(fsm.Publication{Channel: []byte(channel), Message: []byte(text), Index: index})
		}
		if g.faultOf(m) == "forgets" {
			m.backlog.Trim(-time.Second)
		}
		g.change(func() { m.state.Applied = index })
	}
	return index
}

func (g *group) expect(t *testing.T, disconnects int, messages ...string) {
	t.Helper()
	g.change(func() {
		if g.disconnects != disconnects || !slices.Equal(g.received, messages) {
			t.Errorf("got %d disconnections and %q, want %d and %q", g.disconnects, g.received, disconnects, messages)
		}
	})
}

// TestNoMessageIsMissed: while one member at a time fails and clients keep subscribing, each message must arrive once, in order.
func TestNoMessageIsMissed(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		synctest.Test(t, func(t *testing.T) {
			g, rnd := startGroup(t), rand.New(rand.NewPCG(seed, 0))
			var want []string
			for i := range 300 {
				if i%60 == 0 {
					time.Sleep(5 * time.Second)
					g.setFault("", 0, 1, 2)
					g.setFault([]string{"down", "hangs", "forgets"}[rnd.IntN(3)], rnd.IntN(3))
				}
				channel := "news"
				if rnd.IntN(8) == 0 {
					channel = fmt.Sprint("new", i)
					g.subscribe(channel)
				}
				want = append(want, fmt.Sprint(i, "a"), fmt.Sprint(i, "b"))
				g.publish(channel, want[len(want)-2:]...)
				time.Sleep(time.Duration(rnd.IntN(3000)) * time.Microsecond)
			}
			time.Sleep(2 * patience)
			g.expect(t, 0, want...)
			if t.Failed() {
				t.Log("seed", seed)
			}
		})
	}
}

// TestLossIsLoud: if no member has a message or none answers, the subscribers must be disconnected, and get no later message before that.
func TestLossIsLoud(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"forgets", "down", "hangs"} {
		synctest.Test(t, func(t *testing.T) {
			g := startGroup(t)
			g.setFault(fault, 0, 1, 2)
			g.publish("news", "lost")
			g.publish("news", "later")
			time.Sleep(patience - time.Second)
			g.expect(t, 0)
			time.Sleep(patience)
			g.change(func() {
				if g.disconnects == 0 || len(g.received) > 0 {
					t.Errorf("%s: %d disconnections and %q", fault, g.disconnects, g.received)
				}
			})
			g.setFault("", 0, 1, 2)
			g.publish("news", "new")
			time.Sleep(patience)
			g.change(func() {
				if !slices.Contains(g.received, "new") {
					t.Errorf("%s: afterwards got %q", fault, g.received)
				}
			})
		})
	}
}

// TestMembersAreCutOff: answers must not count as a sign of life if their members have no contact with the group.
func TestMembersAreCutOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		for _, m := range g.members {
			g.change(func() { m.state.Doubtful = true })
		}
		g.publish("news", "committed")
		time.Sleep(patience + 2*time.Second)
		g.expect(t, 1, "committed")
	})
}

// TestFilterAndEnd: unwanted messages must not be sent. The Fetcher must return after the last message of a sealed group.
func TestFilterAndEnd(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		g.hub.Subscribe(pubsub.NewSubscriber(silentClient{}), pubsub.Pattern, "sport.*", func() {})
		time.Sleep(5 * time.Second)
		g.publish("weather", "unwanted")
		g.publish("sport.chess", "wanted")
		g.change(func() { g.members[0].state.Sealed = true })
		time.Sleep(2 * time.Second)
		g.expect(t, 0, "wanted")
		g.change(func() {
			if !g.finished {
				t.Error("the Fetcher still runs")
			}
		})
	})
}

// TestSwitchToCopyAndBack: when the node gets a copy and drops it again, each entry must be delivered from exactly one source.
func TestSwitchToCopyAndBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := startGroup(t)
		expectOwn := func(index uint64, want bool) {
			t.Helper()
			if got := g.cursor.TakesOwn(index); got != want {
				t.Errorf("TakesOwn(%d) = %v", index, got)
			}
		}
		g.setFault("down", 0, 1, 2)
		g.cursor.AttachCopy(g.publish("news", "before the copy"), false)
		expectOwn(g.publish("news", "behind"), false)
		g.setFault("", 0, 1, 2)
		time.Sleep(time.Second)
		last := g.publish("news", "own")
		expectOwn(last, true)
		g.publish("news", "after the copy")
		time.Sleep(time.Second)
		g.cursor.DetachCopy(last, last)
		time.Sleep(time.Second)
		g.expect(t, 0, "before the copy", "behind", "after the copy")
	})
}

// TestBacklogIsBounded: the Backlog must drop its oldest messages, and report a gap for them and for those that it has not kept.
func TestBacklogIsBounded(t *testing.T) {
	t.Parallel()
	m := &member{group: new(group), state: State{Applied: 100}}
	b := NewBacklog(m)
	b.Resume(0)
	hasGap := func(after uint64) bool {
		body, err := b.Answer(t.Context(), Request{after: after})
		a, parseErr := parseAnswer(body, 1)
		if err := errors.Join(err, parseErr); err != nil {
			t.Fatal(err)
		}
		return a.gap
	}
	if b.Keeps(5, false) || !hasGap(4) || !b.Keeps(6, false) {
		t.Error("messages must be kept only after a request, and the others must count as a gap")
	}
	payload := make([]byte, 1<<20)
	for i := range uint64(40) {
		b.Add(fsm.Publication{Message: payload, Index: 10 + i})
	}
	if size := b.Size(); size > backlogBytes*3/2 || !hasGap(20) || hasGap(40) {
		t.Errorf("the Backlog has %d bytes, or the wrong messages", size)
	}
}

// TestGoldenBytes pins the format, and checks that every prefix of a request or an answer is rejected.
func TestGoldenBytes(t *testing.T) {
	t.Parallel()
	q := Request{Group: 2, after: 7, filter: filter{noEvents: true}}
	q.filter.Names[pubsub.Channel] = []string{"a"}
	q.filter.All[pubsub.ShardChannel] = true
	a := answer{upTo: 9, final: true, messages: []fsm.Publication{{From: 2, Index: 8, Shard: true, Channel: []byte("c"), Message: []byte("m")}}}
	const request, reply = "G\x02\x07\x09\x01\x01a\x00\x00", "\x02\x09\x01\x08\x01\x01c\x01m"
	if string(q.encode()) != request || string(a.encode()) != reply {
		t.Errorf("got %q and %q", q.encode(), a.encode())
	}
	for n := 1; n <= len(request); n++ {
		got, err := ParseRequest([]byte(request[1:n]))
		if isSame := err == nil && reflect.DeepEqual(got, q); isSame != (n == len(request)) || (err == nil) != isSame {
			t.Errorf("%d bytes of the request: %v, %v", n, got, err)
		}
	}
	for n := range len(reply) + 1 {
		got, err := parseAnswer([]byte(reply[:n]), 2)
		if isSame := err == nil && reflect.DeepEqual(got, a); isSame != (n == len(reply)) || (err == nil) != isSame {
			t.Errorf("%d bytes of the answer: %v, %v", n, got, err)
		}
	}
}

// TestCatchUp: CatchUp returns after the earlier messages, however many there are, and does not wait for later ones.
func TestCatchUp(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g, began := startGroup(t), time.Now()
		large := string(make([]byte, answerBytes))
		var want []string
		for _, messages := range [][]string{nil, {"a"}, nil, {large, large, "b"}} {
			for _, message := range messages {
				g.publish("other", message)
				g.publish("news", message)
			}
			want = append(want, messages...)
			var callers sync.WaitGroup
			for i := range 20 {
				callers.Go(func() {
					time.Sleep(time.Duration(i) * time.Millisecond)
					g.cursor.CatchUp(t.Context())
					g.expect(t, 0, want...)
				})
			}
			callers.Wait()
		}
		if took := time.Since(began); took > openTime/2 {
			t.Errorf("catching up took %v", took)
		}
	})
}
