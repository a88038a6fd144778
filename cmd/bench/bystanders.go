package main

import (
	"context"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

// This file measures what writes pay for indexes and consumers that have nothing to do with them.

const (
	otherIndexes     = 1000
	waitingConsumers = 100
)

// unrelatedIndexes compares a cluster without indexes with one that has many, none of which covers the keys of the workloads.
func unrelatedIndexes(o *options, name string, chosen []string) error {
	return feature{
		without: "no indexes",
		with:    fmt.Sprint(otherIndexes, " indexes"),
		prepare: func(c *cluster) error {
			for i := range otherIndexes {
				prefix := fmt.Sprintf("tenant%d:", i)
				_, err := c.nodes[0].Ask(replyTimeout, "FT.CREATE", prefix, "PREFIX", "1", prefix, "SKIPINITIALSCAN", "SCHEMA", "t", "TEXT")
				if err != nil {
					return err
				}
			}
			return nil
		},
		measure: func(w workload, c *cluster) (sample, error) { return measure(o, w, c) },
	}.compare(o, name, chosen)
}

// waitingOnFeed compares two clusters with the change feed on. In one, many consumers wait for keys that the workloads do not write.
func waitingOnFeed(o *options, name string, chosen []string) error {
	return feature{
		without:     "no consumers",
		with:        fmt.Sprint(waitingConsumers, " waiting"),
		prepareBoth: switchFeedOn,
		prepare: func(c *cluster) error {
			for i := range waitingConsumers {
				if err := startWaiting(c.nodes[0], fmt.Sprintf("tenant%d:*", i)); err != nil {
					return err
				}
			}
			return nil
		},
		measure: func(w workload, c *cluster) (sample, error) { return measure(o, w, c) },
	}.compare(o, name, chosen)
}

// startWaiting starts a consumer that waits for a key that matches a pattern, until the node is stopped.
func startWaiting(n *node.Node, pattern string) error {
	client, err := n.Dialer.Dial(context.Background(), n.Addr)
	if err != nil {
		return err
	}
	client.SetDeadline(time.Time{})
	go func() {
		defer client.Close()
		for cursor := "NOW"; ; {
			reply, err := client.Do("RAFT", "CHANGES", cursor, "BLOCK", "0", "MATCH", pattern)
			parts, _ := reply.([]any)
			if err != nil || len(parts) == 0 {
				return
			}
			cursor = fmt.Sprint(parts[0])
		}
	}()
	return nil
}
