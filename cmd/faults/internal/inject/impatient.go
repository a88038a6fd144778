package inject

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// This file implements the runs in which clients give up while there is no majority. Their writes must never be applied.
//
// A write that has reached a leader may legitimately be applied later. These steps prove that no write reached a leader:
//
//  1. Enough nodes are killed that no group has a majority. A node that is only suspended or cut off could get a write late.
//  2. The survivors lead no group for leaderlessPeriod, so no vote is still in flight to them, and they can no longer be elected.
//  3. Clients send writes, time out, and close their connections.
//  4. The dead nodes start only after abandonedPeriod.

const (
	impatientClients = 12
	leaderlessPeriod = 500 * time.Millisecond
	maxClientTimeout = 2500 * time.Millisecond
	// abandonedPeriod starts when all clients have closed their connections. Together with the clients' timeout, it is much longer than an
	// election, but shorter than the request timeout, after which a node rejects a write anyway.
	abandonedPeriod = 2 * time.Second
)

// AbandonWrites kills nodes until there is no majority, lets clients send writes and give up on them, and restarts the nodes.
func AbandonWrites(i *Injector) {
	survivors := 1 // in a sharded cluster, two survivors could be the majority of a group
	if !i.Spread {
		survivors += i.Rand.IntN((len(i.Nodes) - 1) / 2)
	}
	nodes := i.Others(nil)
	if at := slices.Index(nodes, i.Leader()); at >= 0 && i.Chance(50) {
		nodes[0], nodes[at] = nodes[at], nodes[0]
	}
	var faults []Active
	for _, n := range nodes[survivors:] {
		faults = append(faults, i.Stop(n))
	}
	if err := awaitLeaderless(nodes[:survivors]); err != nil {
		i.Note("no client gives up: %v", err) // not a violation: a new group has only one voter, which may have survived
	} else {
		i.sendAndLeave(nodes[:survivors])
		time.Sleep(abandonedPeriod)
	}
	for _, f := range faults {
		f.End()
	}
	i.Wait(i.Between(time.Second, 4*time.Second))
}

// awaitLeaderless waits until the given nodes have led no group for leaderlessPeriod.
func awaitLeaderless(nodes []*testbed.Node) error {
	since := time.Now()
	return testbed.AwaitFor(3*time.Second, 20*time.Millisecond, "a group may have a leader", func() error {
		for _, n := range nodes {
			answer, err := n.Ask(time.Second, "INFO", "raft", "groups")
			text := fmt.Sprint(answer)
			leads := strings.Contains(text, "raft_state:leader") || strings.Contains(text, "role=leader")
			if err == nil && leads {
				err = errors.New(n.ID + " leads")
			}
			if err != nil {
				since = time.Now()
				return err
			}
		}
		if time.Since(since) < leaderlessPeriod {
			return errors.New("an election may be under way")
		}
		return nil
	})
}

// sendAndLeave lets clients send writes to some nodes, and returns when maxClientTimeout has passed and all clients have closed their
// connections.
func (i *Injector) sendAndLeave(nodes []*testbed.Node) {
	var clients sync.WaitGroup
	for c := range impatientClients {
		key := fmt.Sprintf("abandoned:%d:%d{%s}", i.Tally.Faults, c, testbed.BusyTag(c))
		request := strings.ReplaceAll([]string{
			"INCR key\r\n",
			"SET key 1\r\nINCR key\r\n",
			"GET key\r\nINCR key\r\n",
			"MULTI\r\nINCR key\r\nEXEC\r\nINCR key\r\n",
			"EVAL \"return redis.call('INCR', KEYS[1])\" 1 key\r\n",
		}[i.Rand.IntN(5)], "key", key)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		conn, err := nodes[0].Dialer(ctx, nodes[c%len(nodes)].Addr)
		cancel()
		if err != nil {
			continue
		}
		_ = conn.SetDeadline(time.Now().Add(i.Between(100*time.Millisecond, maxClientTimeout)))
		if _, err := io.WriteString(conn, request); err == nil {
			i.Note("a client of %s sends %q, and gives up", nodes[c%len(nodes)].ID, request)
			i.abandoned = append(i.abandoned, key)
			i.Tally.Abandoned++
		}
		clients.Go(func() {
			_, _ = io.Copy(io.Discard, conn) // until the deadline
			_ = conn.Close()
		})
	}
	time.Sleep(maxClientTimeout)
	clients.Wait()
}

// CheckAbandoned returns an error for each write that was applied after its client had given up. The cluster must have recovered.
func (i *Injector) CheckAbandoned() (violations error) {
	for _, key := range i.abandoned {
		exists, err := i.AskNumber("EXISTS", key)
		if err != nil {
			return errors.Join(violations, err)
		}
		if exists != 0 {
			violations = errors.Join(violations, fmt.Errorf("%s was written, although its client had left long before there was a leader", key))
		}
	}
	return violations
}
