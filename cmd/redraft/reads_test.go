package main

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// TestReadsSeeWritesOfOthers writes through one connection and reads through another, again and again: both at the same follower, and at
// two different nodes. As soon as a write is acknowledged, every read must see it.
func TestReadsSeeWritesOfOthers(t *testing.T) {
	nodes := startCluster(t, 3)
	lead := leader(t, nodes)
	followers := slices.Delete(slices.Clone(nodes), lead, lead+1)
	for _, pair := range []struct {
		name           string
		writer, reader *process
	}{
		{"the same follower", followers[0], followers[0]},
		{"two followers", followers[0], followers[1]},
		{"the leader and a follower", nodes[lead], followers[1]},
	} {
		writer, err := pair.writer.connect()
		if err != nil {
			t.Fatal(err)
		}
		reader, err := pair.reader.connect()
		if err != nil {
			t.Fatal(err)
		}
		if err := writeAndRead(t, writer, reader, pair.name); err != nil {
			t.Errorf("%s: %v", pair.name, err)
		}
		writer.close()
		reader.close()
	}
}

// writeAndRead writes new values to a key with one client and reads them with another, 3000 times or as often as a busy machine can in
// ten seconds. The long form does it 10,000 times.
func writeAndRead(t *testing.T, writer, reader *client, key string) error {
	rounds, limit := 3000, 10*time.Second
	if nightly() {
		rounds, limit = 10000, 5*time.Minute
	}
	end := time.Now().Add(limit)
	_ = writer.conn.SetDeadline(end.Add(testTimeout))
	_ = reader.conn.SetDeadline(end.Add(testTimeout))
	var took []time.Duration
	for len(took) < rounds && time.Now().Before(end) {
		want := fmt.Sprint(len(took))
		if _, err := writer.do("SET", key, want); err != nil {
			return fmt.Errorf("writing %s: %w", want, err)
		}
		began := time.Now()
		got, err := reader.do("GET", key)
		took = append(took, time.Since(began))
		if err != nil || got != want {
			return fmt.Errorf("after %s was written, a read returned %v, %v", want, got, err)
		}
	}
	slices.Sort(took)
	t.Logf("%s: %d reads, median %v, longest %v", key, len(took), took[len(took)/2], took[len(took)-1])
	return nil
}

// TestWaitAtEveryNode: WAIT must count both other nodes, at a follower as at the leader.
func TestWaitAtEveryNode(t *testing.T) {
	for _, p := range startCluster(t, 3) {
		c, err := p.connect()
		if err != nil {
			t.Fatal(err)
		}
		defer c.close()
		if _, err := c.do("SET", "key", "value"); err != nil {
			t.Fatal(err)
		}
		if n, err := c.do("WAIT", "2", "20000"); n != int64(2) {
			t.Errorf("WAIT 2 at %s returned %v, %v", p.name, n, err)
		}
	}
}
