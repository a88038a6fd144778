package main

import (
	"bufio"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// A dataset is a kind of data whose memory is measured. It is written by the commands command(0) to command(commands-1).
type dataset struct {
	about    string
	commands int
	command  func(i int) []string
}

func datasets() []dataset {
	return []dataset{
		{"1000000 strings, 16-byte keys, 64-byte values", 1_000_000, func(i int) []string {
			return []string{"SET", fmt.Sprintf("key:%012d", i), fmt.Sprintf("%064d", i*7919)}
		}},
		{"100000 hashes of 10 fields", 100_000, func(i int) []string {
			args := []string{"HSET", fmt.Sprintf("hash:%012d", i)}
			for field := range 10 {
				args = append(args, fmt.Sprint("field:", field), fmt.Sprintf("%010d", i*10+field))
			}
			return args
		}},
		{"a sorted set of 1000000 members", 1_000_000, func(i int) []string {
			return []string{"ZADD", "zset", strconv.Itoa(i * 7919 % 1000003), fmt.Sprintf("member:%012d", i)}
		}},
		collections("3 strings", 3, "m:%06d"),
		collections("10 strings", 10, "member:%09d"),
		collections("50 strings", 50, "member:%09d"),
		collections("10 integers", 10, "%d"),
	}
}

// collections returns 100000 small sets and as many lists. Each has n elements, which are numbers formatted with format.
func collections(about string, n int, format string) dataset {
	return dataset{"100000 sets and 100000 lists of " + about, 200_000, func(i int) []string {
		args := []string{[]string{"SADD", "RPUSH"}[i%2], fmt.Sprintf("key:%012d", i)}
		for k := range n {
			args = append(args, fmt.Sprintf(format, i*n+k))
		}
		return args
	}}
}

// memory prints how much memory each dataset takes on each system, and the ratios to the first system.
func memory(o *options, names []string) error {
	width := labelWidth(names)
	fmt.Printf("%-50s%-*s%10s%8s%14s%8s\n", "", width, "", "used MB", "ratio", "resident MB", "ratio")
	for _, d := range datasets() {
		var first footprint
		for i, name := range names {
			current, err := measureMemory(o.withoutKeys(), name, d)
			if err != nil {
				return fmt.Errorf("%s on %s: %w", d.about, name, err)
			}
			if i == 0 {
				first = current
			}
			fmt.Printf("%-50s%-*s%10.1f%8.2f%14.1f%8.2f\n", d.about, width, name,
				current.used/1e6, current.used/first.used, current.resident/1e6, current.resident/first.resident)
		}
	}
	return nil
}

// A footprint holds used_memory and the resident memory, in bytes.
type footprint struct{ used, resident float64 }

// measureMemory returns how much memory a dataset adds to the first node of a new cluster.
func measureMemory(o *options, name string, d dataset) (footprint, error) {
	c, err := start(o, name)
	if err != nil {
		return footprint{}, err
	}
	defer c.stop()
	before, err := footprintOf(c.nodes[0])
	if err != nil {
		return footprint{}, err
	}
	if err := d.write(c.nodes[0].Addr); err != nil {
		return footprint{}, err
	}
	after, err := footprintOf(c.nodes[0])
	return footprint{after.used - before.used, after.resident - before.resident}, err
}

func footprintOf(n *node.Node) (f footprint, err error) {
	f.resident, err = resident(n)
	if err != nil {
		return f, err
	}
	text, err := infoField(n, "memory", "used_memory")
	if err == nil {
		f.used, err = strconv.ParseFloat(text, 64)
	}
	return f, err
}

// resident returns a node's resident memory in bytes. It first gives the node time to free what it does not need.
func resident(n *node.Node) (float64, error) {
	time.Sleep(3 * time.Second)
	if _, err := n.Ask(10*time.Second, "MEMORY", "PURGE"); err != nil {
		return 0, err
	}
	time.Sleep(time.Second)
	text, err := infoField(n, "memory", "used_memory_rss")
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(text, 64)
}

// write sends all commands over one connection without waiting for each reply.
func (d dataset) write(addr string) error {
	conn, err := dialTCP(context.Background(), addr)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	sent := make(chan error, 1)
	go func() {
		w := bufio.NewWriterSize(conn, 64<<10)
		for i := range d.commands {
			args := d.command(i)
			_, _ = w.Write(load.AppendRequest(nil, args[0], args[1:]...)) // Flush returns the first error
		}
		sent <- w.Flush()
	}()
	r := bufio.NewReader(conn)
	for range d.commands {
		reply, err := r.ReadString('\n')
		if err == nil && reply[0] == '-' {
			err = fmt.Errorf("%s", strings.TrimSpace(reply))
		}
		if err != nil {
			return err
		}
	}
	return <-sent
}
