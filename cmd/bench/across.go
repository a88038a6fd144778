package main

import (
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/fsm/command"
)

// A crossWorkload is a kind of load on plain connections to all nodes of a sharded cluster.
type crossWorkload struct {
	name, about string
	connections int
	next        func(k keyPicker) load.Exchange
}

func crossWorkloads() []crossWorkload {
	return []crossWorkload{
		{"X0", "MULTI with INCR of two keys in one slot", 50, func(k keyPicker) load.Exchange {
			tag := "{" + k.any() + "}"
			return incrementing(tag+"a", tag+"b")
		}},
		{"X1", "the same with keys in two groups", 50, func(k keyPicker) load.Exchange { return incrementing(k.pair()...) }},
		{"X2", "X1, and INCR of two counters that all share", 50, func(k keyPicker) load.Exchange {
			return incrementing(append(k.pair(), k.shared...)...)
		}},
		{"X3", "X2, after WATCH of its first key", 50, func(k keyPicker) load.Exchange {
			keys := k.pair()
			e := incrementing(append(keys, k.shared...)...)
			e.Opening = load.AppendRequest(nil, "WATCH", keys[0])
			return e
		}},
		{"X4", "MGET of 10 keys", 50, func(k keyPicker) load.Exchange { return onTenKeys(k, "MGET") }},
		{"X5", "MSET of 10 keys", 50, func(k keyPicker) load.Exchange { return onTenKeys(k, "MSET", string(make([]byte, valueSize))) }},
		{"X6", "X1 on one connection", 1, func(k keyPicker) load.Exchange { return incrementing(k.pair()...) }},
		{"X7", "pipelines of 16 SETs", 50, func(k keyPicker) load.Exchange { return pipelineOf(k, "SET", string(make([]byte, valueSize))) }},
		{"X8", "pipelines of 16 GETs", 50, func(k keyPicker) load.Exchange { return pipelineOf(k, "GET") }},
	}
}

// pipelineOf returns 16 commands, each with a random key that is followed by the given arguments.
func pipelineOf(k keyPicker, name string, afterKey ...string) load.Exchange {
	e := load.Exchange{Replies: 16}
	for range e.Replies {
		e.Commands = load.AppendRequest(e.Commands, name, append([]string{load.Key(rand.IntN(k.keys))}, afterKey...)...)
	}
	return e
}

func incrementing(keys ...string) load.Exchange {
	b := load.AppendRequest[string](nil, "MULTI")
	for _, key := range keys {
		b = load.AppendRequest(b, "INCR", key)
	}
	return load.Exchange{Commands: load.AppendRequest[string](b, "EXEC"), Replies: len(keys) + 2}
}

// onTenKeys returns a command in which each key is followed by the given arguments.
func onTenKeys(k keyPicker, name string, afterKey ...string) load.Exchange {
	var args []string
	for range 10 {
		args = append(append(args, load.Key(rand.IntN(k.keys))), afterKey...)
	}
	return load.Exchange{Commands: load.AppendRequest(nil, name, args...), Replies: 1}
}

// A keyPicker picks random keys for one connection.
type keyPicker struct {
	cluster    *cluster
	keys       int      // how many keys MGET and MSET pick from
	connection int      // the index of the connection
	own        int      // how many counters the connection has to itself
	shared     []string // two counters in different groups, which all connections use
}

// minOwn is the smallest number of counters for a connection. They must fall into several groups.
const minOwn = 100

// any returns a counter that no other connection uses, so that a WATCH on it never aborts a transaction.
func (k keyPicker) any() string { return fmt.Sprint("num:", k.connection*k.own+rand.IntN(k.own)) }

// pair returns two keys in different groups.
func (k keyPicker) pair() []string {
	leaderOf := func(key string) string { return k.cluster.leaders[command.Slot([]byte(key))] }
	for {
		a, b := k.any(), k.any()
		if leaderOf(a) != leaderOf(b) {
			return []string{a, b}
		}
	}
}

// across measures commands on several keys of sharded clusters. With one system, the ratios compare its workloads with the first one. With
// more systems, they compare each workload with the same one on the first system.
func across(o *options, names, chosen []string) error {
	list, err := chooseNamed(crossWorkloads(), chosen, func(w crossWorkload) string { return w.name })
	if err != nil {
		return err
	}
	clusters, err := startAll(o, names)
	defer stopAll(clusters)
	if err != nil {
		return err
	}
	var labels []string
	var loads []load.Options
	for _, w := range list {
		for _, c := range clusters {
			if !c.spread {
				return errors.New("name a system with several groups, such as redraft-3")
			}
			labels = append(labels, c.label)
			loads = append(loads, w.loadOn(o, c))
		}
	}
	n := len(clusters)
	samples, err := inRounds(o, labels, func(i int) (sample, error) { return measureLoad(o, clusters[i%n], loads[i]) })
	if err != nil {
		return err
	}
	width := labelWidth(names)
	printHeading(width)
	for i, label := range labels {
		baseline := i - i%n
		if n == 1 {
			baseline = 0
		}
		printSamples(list[i/n].name, width, label, samples[i], samples[baseline])
	}
	return nil
}

func (w crossWorkload) loadOn(o *options, c *cluster) load.Options {
	k := keyPicker{cluster: c, keys: o.keys, own: max(minOwn, o.keys/w.connections)}
	k.connection = w.connections // the shared counters come after those of the last connection
	k.shared = k.pair()
	var exchanges []load.Exchange
	for i := range w.connections {
		k.connection = i
		for range k.own {
			exchanges = append(exchanges, w.next(k))
		}
	}
	return load.Options{Addrs: c.addrs(), Connections: w.connections, Pipeline: 1, Mix: []load.Share{{Command: load.Exchanged, Weight: 1}},
		Keys: o.keys, Duration: o.length, Exchanges: exchanges}
}
