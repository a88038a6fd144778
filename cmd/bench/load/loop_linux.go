package load

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/server/stats"
)

// loop is the event loop of one thread of a load.
type loop struct {
	o           *Options
	requests    *requests
	epoll       int
	connections map[int32]*connection // by file descriptor
	left        int                   // keys that remain to be written, if o.Fill is set

	measureFrom, end time.Time
	stop             *atomic.Bool // Options.While has returned
	succeeded, total int          // see Result.Commands and Result.Total
	latency          stats.Histogram
	errors           map[string]int
}

// connection is a connection to a server, with the batches that it is working on.
type connection struct {
	fd    int
	index int // from 0 to Options.Connections-1
	addr  string
	out   []byte // bytes that have not been sent yet
	in    []byte // received bytes of an incomplete reply

	awaited  []awaitedReply // in the order of the requests
	open     int            // commands that are not complete
	answered int            // commands counted in open that have succeeded, and will complete at the end of their batch
	failed   bool           // the current command got an error reply

	opened   *Exchange // the exchange whose Opening has been sent, or nil
	openedAt time.Time
}

// awaitedReply describes a reply that has not arrived yet.
type awaitedReply struct {
	sent        time.Time
	endsCommand bool // it is the last reply to a command
	completes   bool // that command is complete without waiting for the end of its batch
	endsBatch   bool // it is the last reply of a batch; if endsCommand is false, it is the reply to WAIT
}

// run implements Run, which has validated the options.
func run(o Options) (*Result, error) {
	o.Threads = min(max(1, o.Threads), o.Connections)
	if o.Fill {
		o.Threads = 1
	}
	var loops []*loop
	var stop atomic.Bool
	for thread := range o.Threads {
		l, err := newLoop(&o, thread, &stop)
		if err != nil {
			return nil, err
		}
		defer l.close()
		loops = append(loops, l)
	}
	started := time.Now()
	var running sync.WaitGroup
	errs := make([]error, len(loops)+1)
	for i, l := range loops {
		running.Go(func() { errs[i] = l.run(started) })
	}
	if o.While != nil {
		time.Sleep(WarmUp)
		errs[len(loops)] = o.While()
		stop.Store(true)
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	r := &Result{Latency: &stats.Distribution{}, Errors: map[string]int{}}
	for _, l := range loops {
		l.addTo(r)
	}
	if o.Fill {
		r.Duration = time.Since(started)
	}
	return r, nil
}

// addTo adds what the loop has measured to a result.
func (l *loop) addTo(r *Result) {
	r.Commands += l.succeeded
	r.Total += l.total
	r.Duration = max(r.Duration, l.end.Sub(l.measureFrom))
	r.Latency.Merge(l.latency.Snapshot())
	for text, n := range l.errors {
		r.Errors[text] += n
	}
}

// newLoop opens the connections of a thread.
func newLoop(o *Options, thread int, stop *atomic.Bool) (*loop, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	l := &loop{o: o, requests: newRequests(o), epoll: epoll, connections: map[int32]*connection{}, left: o.Keys, stop: stop,
		errors: map[string]int{}}
	for i := thread; i < o.Connections; i += o.Threads {
		if err := l.connect(i, o.Addrs[i%len(o.Addrs)]); err != nil {
			l.close()
			return nil, err
		}
	}
	return l, nil
}

func (l *loop) connect(index int, addr string) error {
	fd, err := dial(addr, l.o.Password)
	if err != nil {
		return fmt.Errorf("connecting to %s: %w", addr, err)
	}
	l.connections[int32(fd)] = &connection{fd: fd, index: index, addr: addr}
	return unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
}

func (l *loop) close() {
	for _, c := range l.connections {
		l.disconnect(c)
	}
	_ = unix.Close(l.epoll)
}

func (l *loop) disconnect(c *connection) {
	delete(l.connections, int32(c.fd))
	_ = unix.Close(c.fd)
}

// run sends batches and reads replies until the end of the run.
func (l *loop) run(started time.Time) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	l.measureFrom, l.end = started.Add(WarmUp), started.Add(WarmUp+l.o.Duration)
	if l.o.Fill {
		l.measureFrom = started
	}
	if l.o.Fill || l.o.While != nil {
		l.end = started.Add(time.Hour)
	}
	for _, c := range l.connections {
		if err := l.refill(c, time.Now()); err != nil {
			return err
		}
	}
	events := make([]unix.EpollEvent, 256)
	for len(l.connections) > 0 {
		n, err := unix.EpollWait(l.epoll, events, 1000)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
		if n <= 0 && time.Now().After(l.end.Add(grace)) {
			return fmt.Errorf("%d connections got no reply", len(l.connections))
		}
		for _, e := range events[:max(0, n)] {
			if err := l.handle(l.connections[e.Fd], e.Events); err != nil {
				return err
			}
		}
	}
	return nil
}

// handle serves a connection that has become readable or writable.
func (l *loop) handle(c *connection, events uint32) error {
	if events&unix.EPOLLOUT != 0 {
		if err := l.send(c); err != nil {
			return err
		}
	}
	if events&^unix.EPOLLOUT == 0 {
		return nil
	}
	if err := c.receive(); err != nil {
		return err
	}
	now := time.Now()
	if err := l.consume(c, now); err != nil {
		return err
	}
	if l.stop.Load() && now.Before(l.end) {
		l.end = now
	}
	return l.refill(c, now)
}

// refill sends the next batch if the connection may have more commands in flight. It closes the connection if nothing is left to send or to
// await.
func (l *loop) refill(c *connection, now time.Time) error {
	if c.opened != nil && len(c.awaited) == 0 {
		return l.sendCommands(c, c.opened, c.openedAt)
	}
	size := 0
	if l.o.Outstanding > 0 {
		size = l.o.Outstanding - c.open
	} else if len(c.awaited) == 0 {
		size = l.o.Pipeline
	}
	if l.o.Fill {
		size = min(size, l.left)
		l.left -= size
	}
	if size > 0 && now.Before(l.end) {
		return l.sendBatch(c, size)
	}
	if len(c.awaited) == 0 {
		l.disconnect(c)
	}
	return nil
}

// sendBatch sends size commands, at most Options.Pipeline in one system call.
func (l *loop) sendBatch(c *connection, size int) error {
	l.requests.connKeys = l.o.KeysAt[c.addr]
	sent := time.Now()
	waits := false
	for i := range size {
		if i > 0 && i%l.o.Pipeline == 0 {
			if err := l.send(c); err != nil {
				return err
			}
		}
		command := l.requests.choose()
		if command == Exchanged {
			return l.sendExchange(c, l.pickExchange(c), sent)
		}
		needsWait := command != Get && l.o.Replicas > 0
		waits = waits || needsWait
		c.out = l.requests.appendCommand(c.out, command)
		for left := command.replies(); left > 0; left-- {
			c.awaited = append(c.awaited, awaitedReply{sent: sent, endsCommand: left == 1, completes: l.o.Outstanding > 0 && !needsWait})
		}
	}
	if waits {
		c.out = appendWait(c.out, l.o.Replicas)
		c.awaited = append(c.awaited, awaitedReply{sent: sent})
	}
	c.awaited[len(c.awaited)-1].endsBatch = true
	c.open += size
	return l.send(c)
}

// pickExchange returns a random exchange from the connection's part of the list.
func (l *loop) pickExchange(c *connection) *Exchange {
	n := len(l.o.Exchanges)
	return &l.o.Exchanges[(c.index*n+l.requests.random.IntN(n))/l.o.Connections]
}

// sendExchange begins an exchange.
func (l *loop) sendExchange(c *connection, e *Exchange, began time.Time) error {
	if e.Opening == nil {
		return l.sendCommands(c, e, began)
	}
	c.opened = e
	c.openedAt = began
	c.out = append(c.out, e.Opening...)
	c.awaited = append(c.awaited, awaitedReply{sent: began})
	return l.send(c)
}

// sendCommands sends what follows the opening of an exchange.
func (l *loop) sendCommands(c *connection, e *Exchange, began time.Time) error {
	c.opened = nil
	c.out = append(c.out, e.Commands...)
	for left := e.Replies; left > 0; left-- {
		c.awaited = append(c.awaited, awaitedReply{sent: began, endsCommand: left == 1, endsBatch: left == 1})
	}
	c.open++
	return l.send(c)
}

// send writes as much of c.out as the socket accepts. If bytes remain, it asks epoll to report when the socket is writable again.
func (l *loop) send(c *connection) error {
	n, err := unix.Write(c.fd, c.out)
	if err != nil && !errors.Is(err, unix.EAGAIN) {
		return fmt.Errorf("writing to %s: %w", c.addr, err)
	}
	blocked := max(0, n) < len(c.out)
	c.out = c.out[:copy(c.out, c.out[max(0, n):])]
	if !blocked {
		return nil
	}
	// Switch to edge-triggered events, so that epoll reports the socket as writable only once each time it has been full.
	return unix.EpollCtl(l.epoll, unix.EPOLL_CTL_MOD, c.fd, &unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLET, Fd: int32(c.fd)})
}

// receive appends the bytes that have arrived to c.in.
func (c *connection) receive() error {
	for {
		const room = 16 << 10
		have := len(c.in)
		if cap(c.in)-have < room {
			c.in = append(c.in, make([]byte, room)...)[:have]
		}
		n, err := unix.Read(c.fd, c.in[have:cap(c.in)])
		if errors.Is(err, unix.EAGAIN) {
			break
		} else if err != nil {
			return fmt.Errorf("reading from %s: %w", c.addr, err)
		} else if n == 0 {
			return fmt.Errorf("%s has closed the connection", c.addr)
		}
		c.in = c.in[:have+n]
		if len(c.in) < cap(c.in) {
			break
		}
	}
	return nil
}

// consume counts the complete replies that were received, and removes them.
func (l *loop) consume(c *connection, now time.Time) error {
	rest, awaited := c.in, c.awaited
	for len(awaited) > 0 {
		size, ok := replySize(rest)
		if !ok {
			return fmt.Errorf("%s has sent an invalid reply: %.40q", c.addr, rest)
		} else if size == 0 {
			break
		}
		l.count(c, awaited[0], rest[:size], now)
		rest, awaited = rest[size:], awaited[1:]
	}
	c.in, c.awaited = c.in[:copy(c.in, rest)], c.awaited[:copy(c.awaited, awaited)]
	return nil
}

// count records the errors in a reply, and the commands that it completes. If a WAIT fails, so do the commands that have waited for it.
func (l *loop) count(c *connection, a awaitedReply, reply []byte, now time.Time) {
	isWait := a.endsBatch && !a.endsCommand
	if text := l.errorIn(reply, isWait); text != "" {
		l.errors[text]++
		c.failed = true
	}
	completed := 0
	switch {
	case c.failed && isWait: // the commands that waited for this WAIT have failed
		c.open -= c.answered
		c.answered = 0
		c.failed = false
	case !a.endsCommand: // wait for the command's last reply
	case c.failed:
		c.open--
		c.failed = false
	case a.completes:
		completed = 1
	default:
		c.answered++
	}
	if a.endsBatch {
		completed += c.answered
		c.answered = 0
	}
	c.open -= completed
	l.total += completed
	if completed > 0 && !now.Before(l.measureFrom) && now.Before(l.end) {
		l.succeeded += completed
		for range completed {
			l.latency.Add(int64(now.Sub(a.sent)))
		}
	}
}

// errorIn returns the text of the first error in a reply, or an empty string.
func (l *loop) errorIn(reply []byte, isWait bool) string {
	switch {
	case reply[0] == '-':
		return string(bytes.TrimSpace(reply[1:]))
	case bytes.HasPrefix(reply, []byte("*-1")):
		return "EXEC: a watched key has changed"
	case reply[0] == '*': // the reply to EXEC; its elements are integers or errors, so a line that begins with "-" is an error
		_, rest, _ := bytes.Cut(reply, []byte("\n-"))
		text, _, _ := bytes.Cut(rest, []byte("\r"))
		return string(text)
	case isWait:
		if n, err := strconv.Atoi(string(bytes.TrimSpace(reply[1:]))); err != nil || n < l.o.Replicas {
			return "WAIT: too few replicas"
		}
	}
	return ""
}

// replySize returns the size of the first reply in b, or 0 if that reply is incomplete. ok is false unless the reply is a simple string, an
// error, an integer, a bulk string or an array.
func replySize(b []byte) (size int, ok bool) {
	end := bytes.IndexByte(b, '\n') + 1
	if end == 0 {
		return 0, true
	}
	switch b[0] {
	case '+', '-', ':':
		return end, true
	case '*':
		n, err := strconv.Atoi(string(bytes.TrimSpace(b[1:end])))
		if err != nil || n < -1 {
			return 0, false
		}
		for range n {
			size, ok = replySize(b[end:])
			if size == 0 {
				return 0, ok
			}
			end += size
		}
		return end, true
	case '$':
		n, err := strconv.Atoi(string(bytes.TrimSpace(b[1:end])))
		if err != nil || n < -1 {
			return 0, false
		}
		if n >= 0 {
			end += n + 2
		}
		if end > len(b) {
			return 0, true
		}
		return end, true
	}
	return 0, false
}
