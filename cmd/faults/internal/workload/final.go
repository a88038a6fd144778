package workload

import (
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// This file reads the keys of the history once more, when all faults are over.

// growingReads returns a read of each grow-only key in the history.
func (l *Load) growingReads() (reads [][]string) {
	for _, kind := range growingKinds() {
		for _, key := range l.History.Keys(kind + ":") {
			reads = append(reads, readOf(kind, key))
		}
	}
	return reads
}

// readFinalValues reads the text, hash and grow-only keys of the history on every node that does not redirect. It records the final values
// of the grow-only keys, which must be the same on all those nodes.
func (l *Load) readFinalValues() error {
	var registers [][]string
	for _, kind := range []string{"text", "hash"} {
		for _, key := range l.History.Keys(kind + ":") {
			registers = append(registers, readOf(kind, key))
		}
	}
	_, err := l.readEverywhere(registers)
	events, errGrowing := l.readEverywhere(l.growingReads())
	for _, e := range events {
		key, value := e.Words[1], e.Answer
		if value == "nil" {
			value = ""
		}
		if had, ok := l.finals[key]; ok && had != value {
			err = errors.Join(err, fmt.Errorf("%s: %q on %s and %q on another node", key, value, e.Node, had))
		}
		l.finals[key] = value
	}
	return errors.Join(err, errGrowing)
}

// readEverywhere sends linearizable reads to every node that does not redirect, and adds them to the history.
func (l *Load) readEverywhere(reads [][]string) (all []*history.Event, failed error) {
	for _, n := range l.cluster.Nodes {
		if n.Redirects {
			continue
		}
		events, err := l.readFrom(n, reads)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s after the run: %w", n.ID, err))
		}
		for _, e := range events {
			e.AfterExpiry = true
			l.History.Add(e)
		}
		all = append(all, events...)
	}
	return all, failed
}

// readFrom sends linearizable reads to a node, retries each until it succeeds, and returns their events.
func (l *Load) readFrom(n *testbed.Node, reads [][]string) (events []*history.Event, err error) {
	conn, err := n.Connect(testbed.Timeout)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if _, err := conn.Do("RAFT", "CONSISTENCY", "linearizable"); err != nil {
		return nil, err
	}
	number := l.History.Connection()
	for _, words := range reads {
		e := &history.Event{Client: -1, Conn: number, Node: n.ID, Level: "linearizable", Words: words}
		err := testbed.Await(fmt.Sprint(words), func() error {
			conn.SetDeadline(time.Now().Add(testbed.Timeout))
			e.Called = l.now()
			answer, err := conn.Do(spellOut(words)...)
			complete(e, answer, err, l.now())
			return err
		})
		if err != nil {
			return events, err
		}
		events = append(events, e)
	}
	return events, nil
}

// now returns the time since the clients started.
func (l *Load) now() time.Duration { return time.Since(l.History.Began) }
