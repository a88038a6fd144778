package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// onOneSystem starts a system, and calls measure on it options.rounds times.
func onOneSystem(o *options, name string, measure func(o *options, c *cluster) error) error {
	c, err := start(o, name)
	if err != nil {
		return fmt.Errorf("starting %s: %w", name, err)
	}
	defer c.stop()
	for range o.rounds {
		time.Sleep(3 * time.Second) // until the nodes have nothing left to do
		if err := measure(o, c); err != nil {
			return err
		}
	}
	return nil
}

// measureFailover kills the leader while a client is writing, and prints how long no write succeeded.
func measureFailover(_ *options, c *cluster) error {
	leader, err := c.leader()
	if err != nil {
		return err
	}
	gap := longestGap(c, 10*time.Second, func() { leader.Kill() })
	fmt.Printf("%s: kill -9 of the leader: no write for %.0f ms\n", c.label, gap.Seconds()*1000)
	if err := leader.Start(); err != nil {
		return err
	}
	return await(time.Minute, func() error { return serves(leader) })
}

// measureRestart kills all nodes and starts them again. It prints how long it takes until a key can be read and written.
func measureRestart(o *options, c *cluster) error {
	var untilRead time.Duration
	var failed error
	gap := longestGap(c, 15*time.Second, func() {
		for _, n := range c.nodes {
			n.Kill()
		}
		began := time.Now()
		for _, n := range c.nodes {
			if err := n.Start(); err != nil {
				failed = err
				return
			}
		}
		failed = await(time.Minute, func() error {
			_, err := c.nodes[0].Ask(time.Second, "GET", load.Key(o.keys-1))
			return err
		})
		untilRead = time.Since(began)
	})
	if failed != nil {
		return failed
	}
	fmt.Printf("%s: kill -9 of all nodes with %d keys: a key is read after %.2f s, no write for %.2f s\n",
		c.label, o.keys, untilRead.Seconds(), gap.Seconds())
	return nil
}

// measureJoin adds an empty node, and prints how long it takes to get all keys.
func measureJoin(o *options, c *cluster) error {
	began := time.Now()
	n, err := c.add()
	if err != nil {
		return err
	}
	err = await(time.Minute, func() error {
		size, err := n.Ask(time.Second, "DBSIZE")
		if have, _ := size.(int64); err == nil && have < int64(o.keys) {
			err = fmt.Errorf("it has %d of %d keys", have, o.keys)
		}
		return err
	})
	fmt.Printf("%s: a new node has %d keys after %.2f s\n", c.label, o.keys, time.Since(began).Seconds())
	return err
}

// longestGap writes for some time, one key after another, and tries all nodes in turn when a write fails. After two seconds it
// calls disturb. It returns the longest time between two successful writes.
func longestGap(c *cluster, length time.Duration, disturb func()) time.Duration {
	const attemptTimeout, pause = 300 * time.Millisecond, 5 * time.Millisecond
	disturbed := make(chan struct{})
	time.AfterFunc(2*time.Second, func() {
		defer close(disturbed)
		disturb()
	})
	w := writer{nodes: append([]*node.Node(nil), c.nodes...), replicas: c.replicas}
	defer w.close()
	longest := time.Duration(0)
	last := time.Now()
	for end := last.Add(length); time.Now().Before(end); {
		if err := w.write(attemptTimeout); err != nil {
			time.Sleep(pause)
			continue
		}
		longest = max(longest, time.Since(last))
		last = time.Now()
	}
	<-disturbed
	return max(longest, time.Since(last))
}

// writer writes to one node until that node fails, and then to the next.
type writer struct {
	nodes    []*node.Node // the current node first
	replicas int
	client   *node.Client
	written  int
}

func (w *writer) write(limit time.Duration) error {
	err := w.try(limit)
	if err != nil {
		w.close()
		w.nodes = append(w.nodes[1:], w.nodes[0])
	}
	return err
}

func (w *writer) try(limit time.Duration) error {
	if w.client == nil {
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		var err error
		w.client, err = w.nodes[0].Dialer.Dial(ctx, w.nodes[0].Addr)
		if err != nil {
			w.client = nil
			return err
		}
	}
	w.client.SetDeadline(time.Now().Add(limit))
	w.written++
	if _, err := w.client.Do("SET", "outage:"+strconv.Itoa(w.written%1000), strconv.Itoa(w.written)); err != nil {
		return err
	}
	if w.replicas == 0 {
		return nil
	}
	n, err := w.client.Do("WAIT", strconv.Itoa(w.replicas), "200")
	if have, _ := n.(int64); err == nil && have < int64(w.replicas) {
		err = fmt.Errorf("%d replicas have the write", have)
	}
	return err
}

func (w *writer) close() {
	if w.client != nil {
		w.client.Close()
		w.client = nil
	}
}
