package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// feedSample is the result of one run with a consumer of the change feed.
type feedSample struct {
	sample
	changes int           // changes that the consumer has received
	lag     time.Duration // from the last reply to the last change; 0 if the change came first
}

// changes compares a cluster that has the change feed on, and one consumer on its first node, with a cluster that has the feed off.
func changes(o *options, name string, chosen []string) error {
	var consumed []feedSample
	return feature{
		without: "feed off",
		with:    "feed on, 1 consumer",
		prepare: switchFeedOn,
		measure: func(w workload, c *cluster) (sample, error) {
			s, err := measureConsumed(o, w, c)
			consumed = append(consumed, s)
			return s.sample, err
		},
		report: func() {
			printConsumed(consumed)
			consumed = nil
		},
	}.compare(o, name, chosen)
}

// switchFeedOn switches the change feed on, and waits until all nodes serve it.
func switchFeedOn(c *cluster) error {
	if _, err := c.nodes[0].Ask(replyTimeout, "CONFIG", "SET", "changes-keep-bytes", strconv.Itoa(1<<30)); err != nil {
		return fmt.Errorf("switching the feed on: %w", err)
	}
	return await(replyTimeout, func() error {
		for _, n := range c.nodes {
			if _, err := n.Ask(replyTimeout, "RAFT", "CHANGES", "NOW"); err != nil {
				return err
			}
		}
		return nil
	})
}

func measureConsumed(o *options, w workload, c *cluster) (feedSample, error) {
	var s sample
	got, err := consumeDuring(c.nodes[0].Addr, func() (err error) {
		s, err = measure(o, w, c)
		return err
	})
	return feedSample{s, got.changes, max(0, got.last.Sub(s.ended))}, err
}

// printConsumed prints how well the consumer kept up with the writes, over all rounds.
func printConsumed(rounds []feedSample) {
	received := 0
	writes := 0
	longest := time.Duration(0)
	for _, s := range rounds {
		received += s.changes
		writes += s.total
		longest = max(longest, s.lag)
	}
	fmt.Printf("    the consumer got %d changes for %d writes, and was current %.1f ms after the last reply (at most %.1f ms)\n",
		received, writes, median(len(rounds), func(i int) float64 { return rounds[i].lag.Seconds() * 1000 }), longest.Seconds()*1000)
}

// changesDelay measures the time from the reply to a write at the leader to the arrival of its change, without other load and during W2.
// The time is negative if the change arrives first.
func changesDelay(o *options, name string) error {
	busy, err := chooseWorkloads([]string{"W2"})
	if err != nil {
		return err
	}
	c, err := start(o, name)
	if err != nil {
		return fmt.Errorf("starting %s: %w", name, err)
	}
	defer c.stop()
	if err := switchFeedOn(c); err != nil {
		return err
	}
	places := []string{"the leader", "a follower"}[:min(2, len(c.nodes))]
	if c.spread {
		places = []string{"node 1", "node 2"}
	}
	fmt.Printf("%-24s%-14s%10s%10s\n", "from reply to change", "consumer at", "p50 ms", "p99 ms")
	for _, background := range []struct {
		label string
		load  *load.Options
	}{{"no other load", nil}, {"during W2", new(busy[0].loadOn(o, c))}} {
		samples, err := inRounds(o, places, func(i int) ([]time.Duration, error) {
			return measureDelays(o, c.nodes[0], c.nodes[i], background.load)
		})
		if err != nil {
			return fmt.Errorf("a consumer at %w", err)
		}
		for i, rounds := range samples {
			percentile := func(p int) float64 {
				return median(len(rounds), func(r int) float64 { return rounds[r][len(rounds[r])*p/100].Seconds() * 1000 })
			}
			fmt.Printf("%-24s%-14s%10.2f%10.2f\n", background.label, places[i], percentile(50), percentile(99))
		}
	}
	return nil
}

// measureDelays returns the sorted delays between replies and their changes. The background load, if not nil, runs at the same time.
func measureDelays(o *options, writeAt, consumeAt *node.Node, background *load.Options) ([]time.Duration, error) {
	var replies []time.Time
	probe := func() (err error) {
		replies, err = writeProbes(writeAt, o.length)
		return err
	}
	got, err := consumeDuring(consumeAt.Addr, func() error {
		if background == nil {
			return probe()
		}
		l := *background
		l.While = probe
		_, err := load.Run(l)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case len(replies) == 0:
		return nil, errors.New("the run was too short for a write")
	case len(got.probes) != len(replies):
		return nil, fmt.Errorf("%d changes have arrived for %d writes", len(got.probes), len(replies))
	}
	delays := make([]time.Duration, len(replies))
	for i, replied := range replies {
		delays[i] = got.probes[i].Sub(replied)
	}
	slices.Sort(delays)
	return delays, nil
}

// probePause separates the writes of probeKey. Without it, each write would tell the followers immediately that the previous write is
// committed, which would hide the delay.
const probePause = 10 * time.Millisecond

// writeProbes writes probeKey again and again, and returns the time of each reply.
func writeProbes(n *node.Node, length time.Duration) (replies []time.Time, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), length+replyTimeout)
	defer cancel()
	conn, err := n.Dialer.Dial(ctx, n.Addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	for end := time.Now().Add(length); time.Now().Before(end); time.Sleep(probePause) {
		if _, err := conn.Do("SET", probeKey, strconv.Itoa(len(replies))); err != nil {
			return nil, err
		}
		replies = append(replies, time.Now())
	}
	return replies, nil
}
