package faults

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

// firstPipeliner is the lowest id among the clients of pipeliners.
const firstPipeliner = workers + lateReaders + queueClients

// A pipeliner is a set of clients that use one connection at a time, and send requests while earlier replies are outstanding.
type pipeliner struct {
	clients []*worker
	depth   int // the most requests that a client sends at once
}

// newPipeliners returns two single clients with long pipelines, and two sets of eight that share a connection. Their ids begin at id.
func newPipeliners(id int, client func(id int) *worker) []*pipeliner {
	var list []*pipeliner
	for _, shape := range []struct{ clients, depth int }{{1, 16}, {1, 16}, {8, 2}, {8, 2}} {
		p := &pipeliner{depth: shape.depth}
		for range shape.clients {
			p.clients = append(p.clients, client(id))
			id++
		}
		list = append(list, p)
	}
	return list
}

// run uses one connection after the other, each to a random node, until ctx is done. Then it does not wait for outstanding replies.
func (p *pipeliner) run(ctx context.Context) {
	first := p.clients[0]
	for ctx.Err() == nil {
		conn := first.connect(first.nodes[first.rnd.IntN(len(first.nodes))])
		if conn == nil {
			time.Sleep(5 * time.Millisecond)
			continue
		}
		shared := &sharedConn{conn: conn, h: first.h, patience: 2 * first.patience()}
		if first.rnd.IntN(4) == 0 {
			shared.patience = 12 * time.Second // longer than request-timeout, so that the node's refusals arrive
		}
		stop := context.AfterFunc(ctx, conn.Close)
		for left := 5 + first.rnd.IntN(30); left > 0 && !shared.broken.Load(); left-- {
			p.burst(shared, first.rnd.IntN(4))
			time.Sleep(time.Duration(first.rnd.IntN(80)) * time.Millisecond)
		}
		stop()
		conn.Close()
	}
}

// burst lets each client send a pipeline within about the time of a commit, and waits for the replies. Bursts make the requests overlap at
// a low average rate, which leaves the processors to the other clients.
func (p *pipeliner) burst(shared *sharedConn, slot int) {
	var running sync.WaitGroup
	for _, c := range p.clients {
		running.Go(func() {
			pipeline := make([]request, 1+c.rnd.IntN(p.depth))
			for i := range pipeline {
				pipeline[i] = c.drawRequest(slot, shared.conn.level)
			}
			time.Sleep(time.Duration(c.rnd.IntN(4000)) * time.Microsecond)
			shared.do(c.id, pipeline)
		})
	}
	running.Wait()
}

// sharedConn is a connection on which several goroutines send pipelines. Each reads its own replies, after the previous sender has read
// all of its. So the events of the connection enter the history in the order in which they were sent.
type sharedConn struct {
	conn     *levelConn
	h        *history.History
	patience time.Duration // for all replies, from the last send on
	broken   atomic.Bool   // replies can no longer be matched with requests

	mu       sync.Mutex    // held while sending
	sent     int           // requests
	lastRead chan struct{} // closed when the last sender has its replies; nil at first
}

// do sends a pipeline in one write, waits for its replies, and records the events. It does nothing if the connection is broken.
func (s *sharedConn) do(client int, pipeline []request) {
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
	e := history.Event{Client: client, Conn: s.conn.number, Seq: s.sent, Node: s.conn.addr, Level: s.conn.level,
		Called: time.Since(s.h.Began)}
	previous := s.lastRead
	s.sent, s.lastRead = s.sent+len(pipeline), read
	s.conn.SetDeadline(time.Now().Add(s.patience))
	s.closeIfBroken(s.conn.Send(commands...))
	s.mu.Unlock()

	if previous != nil {
		<-previous
	}
	for _, r := range pipeline {
		e.Seq++
		s.record(r, e)
	}
}

// record reads the replies to a request, and adds a copy of template to the history for each of its commands.
func (s *sharedConn) record(r request, template history.Event) {
	answers, failed := r.receive(s.next)
	returned := time.Since(s.h.Began)
	for i, words := range r.commands {
		e, answer, err := template, any(nil), failed
		if failed == nil {
			answer, err = firstElement(answers[i:], nil)
		}
		e.Words = words
		complete(&e, answer, err, returned)
		s.h.Add(&e)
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
	if breaks(err) {
		s.broken.Store(true)
		s.conn.Close()
	}
}
