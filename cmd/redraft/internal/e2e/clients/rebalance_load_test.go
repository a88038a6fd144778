package clients

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// This file has the clients of TestClientsRebalance.

// A sender sends commands through a client library, and returns the replies as text. It calls took with the time of each request.
type sender func(commands []string, took func(time.Duration)) (replies []string, err error)

// loadTags is the number of hash tags of a load. Each has a counter and a list.
const loadTags = 200

// A clientLoad goes through its hash tags again and again. It increments the counter, appends the same number to the list, and reads that
// back. It therefore knows each reply, and notices at once if a write was lost or applied twice. It stops at the first error.
type clientLoad struct {
	name  string
	width int // hash tags in a round
	send  sender

	done   chan struct{}
	counts [loadTags]int // belongs to the goroutine until done is closed

	mu        sync.Mutex
	rounds    int
	latencies []time.Duration
	err       error
}

func (l *clientLoad) keys(tag int) (counter, list string) {
	prefix := fmt.Sprintf("{%s:%d}", strings.ReplaceAll(l.name, " ", ""), tag)
	return prefix + "counter", prefix + "list"
}

// start runs the load until ctx ends.
func (l *clientLoad) start(ctx context.Context) {
	l.done = make(chan struct{})
	go func() {
		defer close(l.done)
		var err error
		for first := 0; ctx.Err() == nil && err == nil; first += l.width {
			err = l.round(first)
			l.mu.Lock()
			l.rounds, l.err = l.rounds+1, err
			l.mu.Unlock()
			time.Sleep(2 * time.Millisecond) // leaves the CPUs to the nodes
		}
	}()
}

func (l *clientLoad) round(first int) error {
	var commands, want []string
	for i := range l.width {
		tag := (first + i) % loadTags
		l.counts[tag]++
		n := strconv.Itoa(l.counts[tag])
		counter, list := l.keys(tag)
		commands = append(commands, "INCR "+counter, "RPUSH "+list+" "+n, "LINDEX "+list+" -1")
		want = append(want, n, n, n)
	}
	got, err := l.send(commands, func(d time.Duration) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.latencies = append(l.latencies, d)
	})
	if err != nil || !slices.Equal(got, want) {
		return fmt.Errorf("at %s, %q: got %q and error %v, want %q", time.Now().Format(time.StampMilli), commands, got, err, want)
	}
	return nil
}

func (l *clientLoad) progress() (rounds int, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rounds, l.err
}

// takeLatencies returns the times of the requests since the last call, in ascending order.
func (l *clientLoad) takeLatencies() (all []time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	all = l.latencies
	l.latencies = nil
	slices.Sort(all)
	return all
}

// verify waits for the end of the load, checks its keys, and returns their number.
func (l *clientLoad) verify(t *harness.T, c redis.UniversalClient) (keys int) {
	t.Helper()
	<-l.done
	if l.err != nil {
		t.Fatalf("%s: %v", l.name, l.err)
	}
	for tag, count := range l.counts {
		if count == 0 {
			continue
		}
		var want []string
		for n := range count {
			want = append(want, strconv.Itoa(n+1))
		}
		counter, list := l.keys(tag)
		got := c.Get(t.Context(), counter)
		elements := c.LRange(t.Context(), list, 0, -1)
		if got.Val() != strconv.Itoa(count) || !slices.Equal(elements.Val(), want) {
			t.Fatalf("after %d writes: %v; %v", count, got, elements)
		}
		keys += 2
	}
	return keys
}

// oneByOne returns a sender that makes a request for each command.
func oneByOne(send sender) sender {
	return func(commands []string, took func(time.Duration)) (replies []string, err error) {
		for i := 0; i < len(commands) && err == nil; i++ {
			var reply []string
			reply, err = send(commands[i:i+1], took)
			replies = append(replies, reply...)
		}
		return replies, err
	}
}

// goLoads returns loads that share a client of go-redis: single commands, pipelines, and transactions.
func goLoads(name string, c redis.UniversalClient) []*clientLoad {
	return []*clientLoad{
		{name: name, width: 1, send: oneByOne(goSender(c, nil))},
		{name: name + ", pipelines", width: 4, send: goSender(c, c.Pipeline)},
		{name: name + ", MULTI", width: 1, send: goSender(c, c.TxPipeline)},
	}
}

// goSender returns a sender that uses a new pipeline for each request. Without newPipeline it can only send one command.
func goSender(c redis.UniversalClient, newPipeline func() redis.Pipeliner) sender {
	return func(commands []string, took func(time.Duration)) (replies []string, err error) {
		ctx := context.Background()
		began := time.Now()
		var all []redis.Cmder
		for _, command := range commands {
			var args []any
			for word := range strings.FieldsSeq(command) {
				args = append(args, word)
			}
			all = append(all, redis.NewCmd(ctx, args...))
		}
		if newPipeline == nil {
			err = c.Process(ctx, all[0])
		} else {
			p := newPipeline()
			err = p.BatchProcess(ctx, all...)
			if err == nil {
				_, err = p.Exec(ctx)
			}
		}
		took(time.Since(began))
		for _, cmd := range all {
			replies = append(replies, fmt.Sprint(cmd.(*redis.Cmd).Val()))
		}
		return replies, err
	}
}

// lineClient starts a program that reads a request from each line, and prints a line for each reply. It runs until the end of the test.
func lineClient(t *harness.T, program string, args ...string) sender {
	t.Helper()
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	lines := bufio.NewScanner(output)
	return func(commands []string, took func(time.Duration)) (replies []string, err error) {
		began := time.Now()
		_, err = fmt.Fprintln(input, strings.Join(commands, ";"))
		for err == nil && len(replies) < len(commands) {
			if !lines.Scan() {
				err = io.ErrUnexpectedEOF
			} else if !strings.HasPrefix(lines.Text(), "-> Redirected") { // redis-cli follows MOVED
				replies = append(replies, lines.Text())
			}
		}
		took(time.Since(began))
		return replies, err
	}
}
