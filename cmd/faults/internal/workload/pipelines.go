package workload

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

// Pipelines sends commands, transactions and scripts while earlier replies are outstanding. Some clients share a connection. The replies
// are checked as part of the history.
type Pipelines struct {
	load *Load
}

// Prepare implements Workload.
func (*Pipelines) Prepare(*Load) error { return nil }

// Start implements Workload. It starts two clients that send long pipelines on their own connections, and two sets of eight clients. Each
// set shares a connection.
func (w *Pipelines) Start(l *Load) {
	w.load = l
	for _, shape := range []struct{ clients, depth int }{{1, 16}, {1, 16}, {8, 2}, {8, 2}} {
		p := &pipeliner{depth: shape.depth}
		for range shape.clients {
			p.clients = append(p.clients, l.newHistoryClient("pipelines"))
		}
		l.spawn(func() { p.run(l.running) })
	}
}

// Check implements Workload.
func (*Pipelines) Check(*Load) error { return nil }

// String implements Workload.
func (w *Pipelines) String() string {
	isPipelined := func(e *history.Event) bool { return e.Seq != 0 && e.Outcome == history.Acknowledged }
	return fmt.Sprintf("%d pipelined commands", w.load.History.Count(isPipelined))
}

// A pipeliner is a set of clients that use one connection at a time, and send requests while earlier replies are outstanding.
type pipeliner struct {
	clients []*worker
	depth   int // the maximum number of requests that a client sends together
}

// run repeatedly connects to a random node and sends some bursts, until ctx is done. It then returns without waiting for outstanding
// replies.
func (p *pipeliner) run(ctx context.Context) {
	firstClient := p.clients[0]
	for ctx.Err() == nil {
		conn := firstClient.connect(firstClient.anyNode())
		if conn == nil {
			firstClient.rest(10 * time.Millisecond)
			continue
		}
		shared := &sharedConn{conn: conn, h: firstClient.load.History, timeout: 2 * firstClient.nextTimeout()}
		if firstClient.rnd.IntN(4) == 0 {
			shared.timeout = 12 * time.Second // longer than request-timeout, so that the node's refusals arrive
		}
		stop := context.AfterFunc(ctx, conn.Close)
		for left := 5 + firstClient.rnd.IntN(30/min(firstClient.load.Pace, 6)); left > 0 && !shared.broken.Load(); left-- {
			p.burst(shared, firstClient.rnd.IntN(4))
			firstClient.rest(80 * time.Millisecond)
		}
		stop()
		conn.Close()
	}
}

// burst lets each client send a pipeline, and waits for the replies. All pipelines are sent within 4 ms, about the time that a commit
// takes. Bursts make the requests overlap even though their average rate is low, which leaves the CPUs to the other clients.
func (p *pipeliner) burst(shared *sharedConn, lane int) {
	var running sync.WaitGroup
	for _, c := range p.clients {
		running.Go(func() {
			pipeline := make([]request, 1+c.rnd.IntN(p.depth))
			for i := range pipeline {
				pipeline[i] = c.drawRequest(lane, shared.conn.level)
			}
			time.Sleep(time.Duration(c.rnd.IntN(4000)) * time.Microsecond)
			shared.do(c, pipeline)
		})
	}
	running.Wait()
}

// sharedConn is a connection on which several goroutines send pipelines. Each reads its own replies, once the previous sender has finished
// reading. The connection's events therefore enter the history in the order in which they were sent.
type sharedConn struct {
	conn    *levelConn
	h       *history.History
	timeout time.Duration // for all replies, counted from the last send
	broken  atomic.Bool   // replies can no longer be matched with requests

	mu       sync.Mutex    // held while sending
	sent     int           // the number of requests sent so far
	lastRead chan struct{} // closed when the last sender has its replies; nil at first
}

// do sends a pipeline in one write, waits for its replies, and records the events. It does nothing if the connection is broken.
func (s *sharedConn) do(client *worker, pipeline []request) {
	if s.broken.Load() {
		return
	}
	var commands [][]string
	for _, r := range pipeline {
		commands = append(commands, r.wire()...)
	}
	read := make(chan struct{})
	defer close(read)

	s.mu.Lock()
	e := history.Event{Client: client.id, Conn: s.conn.number, Seq: s.sent, Node: s.conn.node, Level: s.conn.level,
		Called: time.Since(s.h.Began), BySlot: s.conn.redirects || client.load.level < orderLevel}
	previous := s.lastRead
	s.sent, s.lastRead = s.sent+len(pipeline), read
	s.conn.SetDeadline(time.Now().Add(s.timeout))
	s.closeIfBroken(s.conn.Send(commands...))
	s.mu.Unlock()

	if previous != nil {
		<-previous
	}
	for _, r := range pipeline {
		e.Seq++
		s.record(client, r, e)
	}
}

// record reads the replies to a request, and adds a copy of template to the history for each of its commands.
func (s *sharedConn) record(client *worker, r request, template history.Event) {
	answers, failed := r.receive(s.next)
	returned := time.Since(s.h.Began)
	for i, words := range r.commands {
		e := template
		answer := any(nil)
		err := failed
		if failed == nil {
			answer, err = firstElement(answers[i:], nil)
		}
		e.Words = words
		complete(&e, answer, err, returned)
		s.h.Add(&e)
		client.load.uncertain.note(&e)
		client.count(e.Outcome)
		if s.conn.redirects && e.Outcome == history.NotApplied { // pipelines do not follow MOVED, so a rejection counts as progress
			client.progressed.Store(true)
		}
	}
}

// next reads the next reply.
func (s *sharedConn) next() (any, error) {
	if s.broken.Load() {
		return nil, net.ErrClosed
	}
	answer, err := s.conn.Receive()
	s.closeIfBroken(err)
	return answer, err
}

func (s *sharedConn) closeIfBroken(err error) {
	if connBroken(err) {
		s.broken.Store(true)
		s.conn.Close()
	}
}
