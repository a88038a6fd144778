package main

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// TestWallClock: the clock must have the offset that the variable contains, or that is in the file that it names.
func TestWallClock(t *testing.T) {
	noon := time.Date(2024, 2, 29, 12, 0, 0, 0, time.UTC)
	now := func() time.Time { return noon }
	file := filepath.Join(t.TempDir(), "offset")
	fromFile := wallClock(file, now)
	for _, c := range []struct {
		name string
		got  func() time.Time
		file string
		want time.Duration
	}{
		{"unset", wallClock("", now), "", 0},
		{"ahead", wallClock("1h", now), "", time.Hour},
		{"behind", wallClock("-90m", now), "", -90 * time.Minute},
		{"missing file", fromFile, "", 0},
		{"file", fromFile, "1h\n", time.Hour},
		{"changed file", fromFile, "-1h", -time.Hour},
		{"file without a duration", fromFile, "noon", 0},
	} {
		if c.file != "" {
			if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got := c.got().Sub(noon); got != c.want {
			t.Errorf("%s: the offset is %v, want %v", c.name, got, c.want)
		}
	}
}

// TestSpreadWithWrongClock: one node of four is an hour ahead. No key may expire when that node gets slots, or when it passes them on.
// INFO must name the node.
func TestSpreadWithWrongClock(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c := startUnspread(t, 3)
	wrong := c.add()
	wrong.stop()
	wrong.env = append(wrong.env, clockVariable+"=1h")
	wrong.start().ready()
	const keys = 200
	c.eachKey(c.nodes[0], keys, func(key, value string) ([]string, any) { return []string{"SET", key, value, "EX", "1800"}, "OK" })
	c.spread()
	c.verify(c.nodes[0], keys)
	c.drain(wrong)
	c.verify(c.nodes[0], keys)
	for _, p := range c.nodes {
		eventually(t, p.name+" to name the wrong clock", func() error {
			got, err := p.status("wrong_clocks")
			if err == nil && got != wrong.addr {
				err = fmt.Errorf("it names %q", got)
			}
			return err
		})
	}
}

// TestSpreadWhileLogIsBehind: keys got their deadlines while the first node was alone, and its clock was behind. They must not expire when
// their slots move, or when the nodes restart one by one.
func TestSpreadWhileLogIsBehind(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	first := newNode(t, "node1", avoidElections()...)
	first.env = append(first.env, clockVariable+"=-8h")
	c := &spreadCluster{t: t, args: avoidElections(), nodes: []*process{first.start().ready()}, added: 1}
	const keys = 200
	c.eachKey(first, keys, func(key, value string) ([]string, any) { return []string{"SET", key, value, "EX", "1800"}, "OK" })
	c.add()
	c.add()
	awaitVoters(t, first, 3)
	c.spread()
	c.verify(first, keys)
	for _, p := range c.nodes {
		p.stop()
		p.start().ready()
		c.settle()
	}
	c.move("0-16383", c.nodes[1])
	c.verify(first, keys)
}
