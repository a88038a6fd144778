package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

const valueSize = 64

// A workload is a kind of load.
type workload struct {
	name, about string
	mix         []load.Share
	connections int
	pipeline    int
	traits      traits
	valueSize   int
}

// traits is a set of ways in which a workload differs from the default, which is to send batches of random commands to the first node.
type traits int

const (
	allNodes   traits = 1 << iota // the connections are distributed over all nodes
	atFollower                    // the connections go to a follower; with Redis, to the master, because its replicas reject writes
	inTurn                        // the commands of the mix alternate
	shared                        // each connection has threadsPerConn commands outstanding
	piped                         // redis-cli --pipe sends the commands
)

// threadsPerConn is the number of application threads that share a connection.
const threadsPerConn = 64

func workloads() []workload {
	one := func(c load.Command) []load.Share { return []load.Share{{Command: c, Weight: 1}} }
	mixed := []load.Share{{Command: load.Get, Weight: 80}, {Command: load.Set, Weight: 20}}
	both := []load.Share{{Command: load.Get, Weight: 1}, {Command: load.Set, Weight: 1}}
	return []workload{
		{"W1", "SET, 1 connection", one(load.Set), 1, 1, 0, valueSize},
		{"W2", "SET, 50 connections", one(load.Set), 50, 1, 0, valueSize},
		{"W3", "SET, 200 connections", one(load.Set), 200, 1, 0, valueSize},
		{"W4", "SET, 50 connections, pipelines of 16", one(load.Set), 50, 16, 0, valueSize},
		{"W5", "SET, 200 connections, pipelines of 16", one(load.Set), 200, 16, 0, valueSize},
		{"R1", "GET, 50 connections", one(load.Get), 50, 1, 0, valueSize},
		{"R2", "GET, 50 connections, pipelines of 16", one(load.Get), 50, 16, 0, valueSize},
		{"R3", "GET, 51 connections to all nodes", one(load.Get), 51, 1, allNodes, valueSize},
		{"M1", "80 % GET, 20 % SET, 50 connections", mixed, 50, 1, 0, valueSize},
		{"L1", "SET of 4 KB, 50 connections", one(load.Set), 50, 1, 0, 4096},
		{"I1", "INCR, 50 connections", one(load.Incr), 50, 1, 0, valueSize},
		{"H1", "HSET on one hash, 50 connections", one(load.HSet), 50, 1, 0, valueSize},
		{"Z1", "ZADD on one sorted set, 50 connections", one(load.ZAdd), 50, 1, 0, valueSize},
		{"Q1", "LPUSH on one list, 50 connections", one(load.LPush), 50, 1, 0, valueSize},
		{"A1", "GET and SET in turn, 1 connection, pipelines of 16", both, 1, 16, inTurn, valueSize},
		{"A1c", "GET and SET in turn, 50 connections, pipelines of 16", both, 50, 16, inTurn, valueSize},
		{"A2m", "80 % GET, 20 % SET, a shared connection", mixed, 1, 8, shared, valueSize},
		{"A3x", "MULTI, INCR, EXPIRE, EXEC, a shared connection", one(load.Transaction), 1, 8, shared, valueSize},
		{"A8m", "80 % GET, 20 % SET, a shared connection to a follower", mixed, 1, 8, shared | atFollower, valueSize},
		{"A8x", "EVALSHA of a token bucket, a shared connection to a follower", one(load.Script), 1, 8, shared | atFollower, valueSize},
		{"A2p", "SET of each key with redis-cli --pipe", nil, 1, 0, piped, valueSize},
	}
}

func listWorkloads() string {
	var b strings.Builder
	for _, w := range workloads() {
		fmt.Fprintf(&b, "  %-4s%s\n", w.name, w.about)
	}
	b.WriteString("\nworkloads of across, with 50 connections to all nodes:\n")
	for _, w := range crossWorkloads() {
		fmt.Fprintf(&b, "  %-4s%s\n", w.name, w.about)
	}
	return b.String()
}

// sample is the result of one run.
type sample struct {
	rate     float64 // commands per second
	p50, p99 time.Duration
	cpu      float64        // µs of server CPU time per command
	cpuFirst float64        // the part of cpu that is spent on the first node, which leads group 0
	errors   map[string]int // error replies by their text
	total    int            // successful commands, including those outside the measured time
	ended    time.Time      // when the last reply arrived
}

// chooseWorkloads returns the workloads with the given names, or all workloads if chosen is empty.
func chooseWorkloads(chosen []string) ([]workload, error) {
	return chooseNamed(workloads(), chosen, func(w workload) string { return w.name })
}

func chooseNamed[W any](all []W, chosen []string, nameOf func(W) string) ([]W, error) {
	var list []W
	for _, w := range all {
		if len(chosen) == 0 || slices.Contains(chosen, nameOf(w)) {
			list = append(list, w)
		}
	}
	if len(chosen) > 0 && len(list) != len(chosen) {
		return nil, fmt.Errorf("unknown workload among %s; bench -help lists them", strings.Join(chosen, " "))
	}
	return list, nil
}

// throughput runs each workload on each system, in turn, and prints a table.
func throughput(o *options, names, chosen []string) error {
	list, err := chooseWorkloads(chosen)
	if err != nil {
		return err
	}
	names, peers := withPeers(o, names)
	clusters, err := startAll(o, names)
	defer stopAll(clusters)
	if err != nil {
		return err
	}
	for i, c := range clusters {
		names[i] = c.label
	}
	width := labelWidth(names)
	printHeading(width)
	for _, w := range list {
		samples, err := inRounds(o, names, func(i int) (sample, error) {
			s, err := measure(o, w, clusters[i])
			return s, cmp.Or(err, clusters[i].checkLeader())
		})
		if err != nil {
			return fmt.Errorf("%s on %w", w.name, err)
		}
		best := fastest(samples[:peers])
		for i, c := range clusters {
			if i == best || i >= peers {
				printSamples(w.name, width, c.label, samples[i], samples[best])
			}
		}
	}
	return nil
}

// loadOn returns the options that run the workload on a cluster.
func (w workload) loadOn(o *options, c *cluster) load.Options {
	l := load.Options{Addrs: c.addrs(), Connections: w.connections, Pipeline: w.pipeline, Mix: w.mix, Keys: o.keys,
		ValueSize: w.valueSize, Duration: o.length, Replicas: c.replicas, KeysAt: c.keysAt, InTurn: w.traits&inTurn != 0,
		Password: c.password, Threads: o.threads}
	if w.traits&shared != 0 {
		l.Outstanding = threadsPerConn
	}
	switch {
	case w.traits&atFollower != 0 && c.redis == nil:
		l.Addrs = l.Addrs[len(l.Addrs)-1:]
		l.KeysAt = nil
	case w.traits&allNodes == 0 && !c.spread:
		l.Addrs = l.Addrs[:1]
	}
	return l
}

func measure(o *options, w workload, c *cluster) (sample, error) {
	if w.traits&piped != 0 {
		return measurePipe(o, w, c)
	}
	if w.mix[0].Command == load.Script {
		if _, err := c.nodes[0].Ask(10*time.Second, "SCRIPT", "LOAD", load.TokenBucket); err != nil {
			return sample{}, err
		}
	}
	return measureLoad(o, c, w.loadOn(o, c))
}

func measureLoad(o *options, c *cluster, l load.Options) (sample, error) {
	var r *load.Result
	var ended time.Time
	used, err := c.cpuTimeDuring(func() (err error) {
		r, err = load.Run(l)
		ended = time.Now()
		return err
	})
	if err != nil {
		return sample{}, err
	}
	s := sample{rate: r.Rate(), p50: time.Duration(r.Latency.Percentile(50)), p99: time.Duration(r.Latency.Percentile(99))}
	s.total = r.Total
	s.ended = ended
	s.errors = r.Errors
	if r.Commands > 0 {
		s.cpu, s.cpuFirst = used.perCommand(r.Rate() * (load.WarmUp + o.length).Seconds())
	}
	return s, nil
}

// labelWidth returns the width of a column for the names of systems, which may be long if they name a binary.
func labelWidth(names []string) int {
	width := 20
	for _, name := range names {
		width = max(width, len(name)+2)
	}
	return width
}

// printHeading prints the heading for printSamples.
func printHeading(width int) {
	fmt.Printf("%-4s%-*s%12s%10s%10s%12s%12s%8s%8s\n", "", width, "", "commands/s", "p50 ms", "p99 ms", "CPU µs each", "at node 1",
		"errors", "ratio")
}

// printSamples prints the medians of samples, and the median ratio of their rate to the baseline's rate in the same round. If
// there were errors, the most frequent one follows.
func printSamples(workload string, width int, label string, samples, baseline []sample) {
	errors, byText := 0, map[string]int{}
	for _, s := range samples {
		for text, n := range s.errors {
			errors += n
			byText[text] += n
		}
	}
	fmt.Printf("%-4s%-*s%12.0f%10.2f%10.2f%12.1f%12.1f%8d%8.2f\n", workload, width, label,
		median(len(samples), func(i int) float64 { return samples[i].rate }),
		median(len(samples), func(i int) float64 { return samples[i].p50.Seconds() * 1000 }),
		median(len(samples), func(i int) float64 { return samples[i].p99.Seconds() * 1000 }),
		median(len(samples), func(i int) float64 { return samples[i].cpu }),
		median(len(samples), func(i int) float64 { return samples[i].cpuFirst }), errors,
		median(len(samples), func(i int) float64 { return samples[i].rate / max(1, baseline[i].rate) }))
	if errors > 0 {
		text := slices.MaxFunc(slices.Sorted(maps.Keys(byText)), func(a, b string) int { return byText[a] - byText[b] })
		fmt.Printf("%-4s%d of the errors: %s\n", "", byText[text], text)
	}
}
