package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// A disturbance is background work of a server that may delay its clients. run returns when the work is done.
type disturbance struct {
	name string
	run  func(o *options, c *cluster) error
}

// latencySample is the result of one round.
type latencySample struct {
	without, with float64 // the p99 of SET in ms, without and with the disturbance
	longest       float64 // the slowest SET during the disturbance, in ms, up to 1000. One stall affects too few commands to show in the p99
	took          float64 // the duration of the disturbance, in seconds
}

// latency measures the p99 of SET on each system while a snapshot is written and while a redis-server syncs as a replica. It prints the
// ratio to the p99 that was measured just before, without the disturbance.
func latency(o *options, names []string) error {
	clusters, err := startAll(o, names)
	defer stopAll(clusters)
	if err != nil {
		return err
	}
	width := labelWidth(names)
	fmt.Printf("%-22s%-*s%16s%16s%8s%14s%10s\n", "SET, 50 connections", width, "",
		"p99 ms without", "p99 ms with", "ratio", "max ms with", "took s")
	for _, d := range []disturbance{{"a snapshot", writeSnapshot}, {"a replica syncs", syncReplica}} {
		samples, err := inRounds(o, names, func(i int) (latencySample, error) { return measureLatency(o, clusters[i], d) })
		if err != nil {
			return fmt.Errorf("%s on %w", d.name, err)
		}
		for i, s := range samples {
			fmt.Printf("%-22s%-*s%16.2f%16.2f%8.2f%14.1f%10.2f\n", d.name, width, clusters[i].label,
				median(o.rounds, func(i int) float64 { return s[i].without }), median(o.rounds, func(i int) float64 { return s[i].with }),
				median(o.rounds, func(i int) float64 { return s[i].with / s[i].without }),
				median(o.rounds, func(i int) float64 { return s[i].longest }), median(o.rounds, func(i int) float64 { return s[i].took }))
		}
	}
	return nil
}

// measureLatency runs SET for options.length, and then for as long as a disturbance lasts.
func measureLatency(o *options, c *cluster, d disturbance) (latencySample, error) {
	sets := load.Options{Addrs: c.addrs()[:1], Connections: 50, Pipeline: 1, Mix: []load.Share{{Command: load.Set, Weight: 1}},
		Keys: o.keys, ValueSize: valueSize, Duration: o.length, Replicas: c.replicas}
	without, err := load.Run(sets)
	if err != nil {
		return latencySample{}, err
	}
	sets.While = func() error { return d.run(o, c) }
	with, err := load.Run(sets)
	if err != nil {
		return latencySample{}, err
	}
	if len(without.Errors)+len(with.Errors) > 0 {
		return latencySample{}, fmt.Errorf("SET has failed: %v %v", without.Errors, with.Errors)
	}
	ms := func(r *load.Result, p float64) float64 {
		return time.Duration(r.Latency.Percentile(p)).Seconds() * 1000
	}
	return latencySample{without: ms(without, 99), with: ms(with, 99), longest: ms(with, 100), took: with.Duration.Seconds()}, nil
}

// writeSnapshot has the first node write a snapshot in the background.
func writeSnapshot(_ *options, c *cluster) error {
	n := c.nodes[0]
	before, err := infoField(n, "persistence", "rdb_saves")
	if err != nil {
		return err
	}
	err = await(time.Minute, func() error { // retry, because the server rejects BGSAVE while it is doing similar work by itself
		_, err := n.Ask(time.Minute, "BGSAVE")
		return err
	})
	if err != nil {
		return err
	}
	return await(time.Minute, func() error {
		saves, err1 := infoField(n, "persistence", "rdb_saves")
		running, err2 := infoField(n, "persistence", "rdb_bgsave_in_progress")
		if saves == before || running != "0" {
			time.Sleep(pollPause)
			return errors.Join(errors.New("the snapshot is not complete"), err1, err2)
		}
		return nil
	})
}

// pollPause is the time between two checks for the end of a disturbance, so that the checks add little load.
const pollPause = 10 * time.Millisecond

// syncReplica starts a redis-server as a replica of the first node, and stops it when it has all keys.
func syncReplica(o *options, c *cluster) error {
	_, _ = c.nodes[0].Ask(time.Minute, "CONFIG", "SET", "repl-diskless-sync-delay", "0") // otherwise a server with this parameter would wait
	replica, err := newCluster(o, "redis-none")
	if err != nil {
		return err
	}
	defer func() {
		replica.stop()
		_ = os.RemoveAll(replica.dir)
	}()
	n, err := replica.prepare()
	if err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(c.nodes[0].Addr)
	n.Args = append(n.Args, "--replicaof", host+" "+port)
	if err := replica.launch(n); err != nil {
		return err
	}
	return await(time.Minute, func() error {
		time.Sleep(pollPause)
		return serves(n)
	})
}

// infoField returns a field of a section of INFO.
func infoField(n *node.Node, section, name string) (string, error) {
	info, err := n.Ask(time.Minute, "INFO", section)
	_, rest, _ := strings.Cut(fmt.Sprint(info), name+":")
	text, _, found := strings.Cut(rest, "\r\n")
	if err == nil && !found {
		err = fmt.Errorf("INFO %s has no %s", section, name)
	}
	return text, err
}
