package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

const (
	fullKeys     = 10_000_000 // the value of -keys at which largeCases has its full sizes
	largeTimeout = 10 * time.Minute
)

// A largeStep is work that is measured as a whole.
type largeStep struct {
	about string // empty if the step only prepares the next ones
	run   func(addr string) error
}

// largeCases returns lists of steps. Each list runs on a new cluster. All sizes are in proportion to keys.
func largeCases(keys int) [][]largeStep {
	scaled := func(full int64) int { return int(full * int64(keys) / fullKeys) }
	length := scaled(512 << 20)
	sets := scaled(200_000)
	members := scaled(3_000_000)
	pair := func(i int) []string { return []string{load.Key(i), fmt.Sprintf("%064d", i)} }
	single := func(i int) []string { return []string{load.Key(i)} }
	command := func(name string, args ...string) func(string) error {
		return exchange(load.AppendRequest(nil, name, args...), 1)
	}
	multi := load.AppendRequest[string](nil, "MULTI")
	kilobyte := strings.Repeat("v", 1000)
	for i := range sets {
		multi = load.AppendRequest(multi, "SET", load.Key(i), kilobyte)
	}
	return [][]largeStep{
		{{fmt.Sprintf("write %d keys", keys), fill(keys, pair, "MSET")}, {"KEYS *", command("KEYS", "*")}},
		{{fmt.Sprintf("SET of %d MiB", length>>20), command("SET", "large", strings.Repeat("v", length))},
			{fmt.Sprintf("GET of %d MiB", length>>20), command("GET", "large")}},
		{{fmt.Sprintf("MULTI of %d MB", sets/1000), exchange(load.AppendRequest[string](multi, "EXEC"), sets+2)}},
		{{"", fill(keys, single, "RPUSH", "list")}, {fmt.Sprintf("LRANGE of %d", keys), command("LRANGE", "list", "0", "-1")}},
		{{"", fill(members/2, single, "SADD", "a")}, {"", fill(members/2, func(i int) []string { return single(members + i) }, "SADD", "b")},
			{fmt.Sprintf("SUNIONSTORE of %d", members), command("SUNIONSTORE", "union", "a", "b")}},
		{{"", fill(keys, func(i int) []string { return []string{load.Key(i), "v"} }, "HSET", "hash")},
			{fmt.Sprintf("COPY of %d fields", keys), command("COPY", "hash", "copy")}},
	}
}

// fill returns a step that writes n elements. Each command consists of the arguments in head, followed by up to 500 elements.
func fill(n int, element func(i int) []string, head ...string) func(addr string) error {
	const perCommand = 500
	return dataset{commands: (n + perCommand - 1) / perCommand, command: func(c int) []string {
		args := append([]string(nil), head...)
		for i := c * perCommand; i < min(n, (c+1)*perCommand); i++ {
			args = append(args, element(i)...)
		}
		return args
	}}.write
}

// exchange returns a step that sends requests, and concurrently reads the given number of replies.
func exchange(requests []byte, replies int) func(addr string) error {
	return func(addr string) error {
		conn, err := dialTCP(context.Background(), addr)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		_ = conn.SetDeadline(time.Now().Add(largeTimeout))
		go func() { _, _ = conn.Write(requests) }() // a write error shows up as a missing reply
		return skipReplies(bufio.NewReaderSize(conn, 256<<10), replies)
	}
}

// skipReplies reads replies in RESP2, and discards them. It returns an error if it reads an error reply.
func skipReplies(r *bufio.Reader, replies int) error {
	for ; replies > 0; replies-- {
		line, err := r.ReadSlice('\n')
		if err != nil || len(line) < 3 {
			return errors.Join(err, io.ErrUnexpectedEOF)
		}
		text := line[1 : len(line)-2]
		n, _ := strconv.Atoi(string(text))
		switch {
		case line[0] == '-':
			return errors.New(string(text))
		case line[0] == '*':
			replies += max(0, n) // the elements are further replies to skip
		case line[0] == '$' && n >= 0:
			if _, err := r.Discard(n + 2); err != nil {
				return err
			}
		}
	}
	return nil
}

// sizes prints for each large step and each system: the time, the resident memory of the largest node before the step and at its peak, the
// longest GET and SET of other clients, and the number of elections. It continues after a failure.
func sizes(o *options, names []string) (err error) {
	empty := *o
	width := labelWidth(names)
	empty.keys = 0
	fmt.Printf("%-28s%-*s%9s%11s%9s%12s%12s%11s\n", "", width, "", "seconds", "MB before", "MB peak", "max GET ms", "max SET ms", "elections")
	for _, steps := range largeCases(o.keys) {
		for _, name := range names {
			err = errors.Join(err, runLarge(&empty, name, width, steps))
		}
	}
	return err
}

// runLarge runs steps on a new cluster, and prints their figures.
func runLarge(o *options, name string, width int, steps []largeStep) error {
	c, err := start(o, name)
	if err != nil {
		return err
	}
	defer func() { c.stop(); _ = os.RemoveAll(c.dir) }()
	for _, step := range steps {
		figures, err := c.measureLarge(step)
		if err != nil {
			return fmt.Errorf("%s %s: %w", name, step.about, err)
		}
		if step.about != "" {
			fmt.Printf("%-28s%-*s%s\n", step.about, width, name, figures)
		}
	}
	return nil
}

// measureLarge runs a step, and returns its columns. In a redraft cluster, the step goes through a follower, and the other clients use the
// leader.
func (c *cluster) measureLarge(step largeStep) (string, error) {
	leader, addr := c.nodes[0], c.nodes[0].Addr
	if step.about == "" {
		return "", step.run(addr)
	}
	if c.redis == nil {
		addr = c.nodes[len(c.nodes)-1].Addr
	}
	if err := c.resetPeaks(); err != nil {
		return "", err
	}
	before := c.peakMB()
	term := c.term()
	stopGet := probe(leader.Addr, "GET", "probe")
	stopSet := probe(leader.Addr, "SET", "probe", "1")
	began := time.Now()
	err := step.run(addr)
	took := time.Since(began)
	time.Sleep(time.Second) // the other nodes may still be working
	get, errGet := stopGet()
	set, errSet := stopSet()
	return fmt.Sprintf("%9.2f%11d%9d%12d%12d%11d", took.Seconds(), before, c.peakMB(), get.Milliseconds(), set.Milliseconds(), c.term()-term),
		errors.Join(err, errGet, errSet)
}

// probe repeats a command until stop is called. stop returns the highest latency of the command.
func probe(addr, name string, args ...string) (stop func() (time.Duration, error)) {
	conn, err := dialTCP(context.Background(), addr)
	if err != nil {
		return func() (time.Duration, error) { return 0, err }
	}
	_ = conn.SetDeadline(time.Now().Add(largeTimeout))
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	longest := time.Duration(0)
	go func() {
		defer close(ended)
		request := load.AppendRequest(nil, name, args...)
		from := bufio.NewReader(conn)
		for ; err == nil && ctx.Err() == nil; time.Sleep(2 * time.Millisecond) {
			began := time.Now()
			_, err = conn.Write(request)
			if err == nil {
				err = skipReplies(from, 1)
			}
			longest = max(longest, time.Since(began))
		}
	}()
	return func() (time.Duration, error) {
		cancel()
		<-ended
		return longest, errors.Join(err, conn.Close())
	}
}

// resetPeaks lets the nodes free what they do not need, and resets their peak memory to the current value; see clear_refs in proc(5).
func (c *cluster) resetPeaks() error {
	for _, n := range c.nodes {
		if _, err := n.Ask(time.Minute, "MEMORY", "PURGE"); err != nil {
			return err
		}
		if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", n.PID()), []byte("5"), 0); err != nil {
			return err
		}
	}
	return nil
}

// peakMB returns the highest resident memory of any node since resetPeaks.
func (c *cluster) peakMB() (peak int64) {
	for _, n := range c.nodes {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
		_, rest, _ := strings.Cut(string(status), "VmHWM:")
		var kib int64
		_, _ = fmt.Sscan(rest, &kib) // 0 for a node that has exited
		peak = max(peak, kib<<10/1e6)
	}
	return peak
}

// term returns the first node's term; 0 for redis-server.
func (c *cluster) term() int {
	text, _ := infoField(c.nodes[0], "raft", "raft_term")
	term, _ := strconv.Atoi(text)
	return term
}
