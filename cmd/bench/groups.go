package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/cmd/faults/node"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
)

// spreadSlots shards the cluster, and waits until each node leads a group with slots and three voters. Then it sets keysAt, so that the
// load generator sends each key to its leader, as a Redis Cluster client does.
func (c *cluster) spreadSlots(keys int) error {
	err := await(2*time.Minute, func() error {
		time.Sleep(100 * time.Millisecond)
		if err := c.readLeaders(); err != nil {
			_, _ = c.nodes[0].Ask(time.Second, "RAFT", "SPREAD") // again, because an earlier attempt may not have known all nodes
			return err
		}
		return nil
	})
	c.locateKeys(keys)
	return err
}

// locateKeys sets keysAt from leaders.
func (c *cluster) locateKeys(keys int) {
	c.keysAt = map[string][]int32{}
	for n := range keys {
		leader := c.leaders[command.Slot([]byte(load.Key(n)))]
		c.keysAt[leader] = append(c.keysAt[leader], int32(n))
	}
}

// readLeaders fills c.leaders with the address of each slot's leader. It returns an error unless the groups have settled.
func (c *cluster) readLeaders() error {
	answer, err := c.nodes[0].Ask(time.Second, "RAFT", "GROUPS")
	groups, _ := answer.([]any)
	if err != nil {
		return err
	}
	if len(groups) != len(c.nodes)+1 {
		return fmt.Errorf("there are %d data groups for %d nodes", len(groups)-1, len(c.nodes))
	}
	for _, g := range groups[1:] {
		fields, _ := g.([]any)
		field := func(name string) any { return fields[slices.Index(fields, any(name))+1] }
		groupSlots, _ := slots.Parse(fmt.Sprint(field("slots")))
		voters, _ := field("voters").([]any)
		leaving, _ := field("leaving").([]any)
		if groupSlots.Len() < slots.Count/len(c.nodes) || len(voters) != 3 || len(leaving) > 0 || field("incoming") != "" ||
			field("leader") != field("home") {
			return fmt.Errorf("a group has not settled: %v", g)
		}
		leader := fmt.Sprint(field("leader"))
		if c.rtt > 0 {
			leader = strings.Replace(leader, delayedHost, directHost, 1)
		}
		for slot := range groupSlots.Slots() {
			c.leaders[slot] = leader
		}
	}
	return nil
}

// nodeMemory prints how much memory the nodes of each system use for the same keys: the mean of the nodes, and the largest.
func nodeMemory(o *options, names []string) error {
	width := labelWidth(names)
	fmt.Printf("%-*s%8s%16s%8s%16s%16s\n", width, fmt.Sprint(o.keys, " keys"), "nodes", "data MB a node", "ratio", "most data MB", "resident MB")
	first := 0.0
	for _, name := range names {
		c, err := start(o, name)
		if err != nil {
			return fmt.Errorf("starting %s: %w", name, err)
		}
		var sum, largest, residentSum float64
		for _, n := range c.nodes {
			rss, errResident := resident(n)
			data, errData := dataBytes(n)
			sum += data
			largest = max(largest, data)
			residentSum += rss
			err = errors.Join(err, errResident, errData)
		}
		c.stop()
		if err != nil {
			return err
		}
		count := float64(len(c.nodes))
		if first == 0 {
			first = sum / count
		}
		fmt.Printf("%-*s%8d%16.1f%8.2f%16.1f%16.1f\n", width, name, len(c.nodes),
			sum/count/1e6, sum/count/first, largest/1e6, residentSum/count/1e6)
	}
	return nil
}

// dataBytes returns the size of the keys and values of a node.
func dataBytes(n *node.Node) (float64, error) {
	text, err := infoField(n, "memory", "used_memory_dataset")
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(text, 64)
}
