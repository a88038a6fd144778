package routing

import (
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// workload is a pipeline that repeats some commands. In its commands and replies, # is the number of the repetition, from 1.
type workload struct {
	name  string
	times int
	pairs []string // commands and their replies
}

func workloads() []workload {
	return []workload{
		{"reads and writes", 8, []string{"GET @#", "<nil>", "SET @# v", "OK", "GET @#", "v"}},
		{"transactions", 16, []string{"MULTI", "OK", "INCR @n", "QUEUED", "GET @n", "QUEUED", "EXEC", "[# #]"}},
		{"scripts", 16, []string{"EVAL " + pushScript + " 1 @l x", "#"}},
		{"all kinds", 8, []string{"INCR @n", "#", "GET @n", "#", "EVAL " + pushScript + " 1 @l x", "#",
			"MULTI", "OK", "INCR @t", "QUEUED", "EXEC", "[#]"}},
		{"many writes", 1000, []string{"SET @# v", "OK"}},
	}
}

// TestOneEntry: a pipeline takes one entry, at every place. If it writes to several groups, each of them needs at most one more entry for the
// report of each other group, however long the pipeline is.
func TestOneEntry(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		c := startCluster(t, 4)
		c.everywhere(check{"one group", func(p place) { p.expectFewEntries(p.group) }}, check{"inline", inlineCommands})
		if !testing.Short() {
			t.Run("all groups", func(t *harness.T) { c.place(t, home).expectFewEntries(c.Groups()[1:]...) })
		}
	})
}

// expectFewEntries counts the best of three attempts, because a group also writes entries of its own, and a new script may take an entry.
func (p place) expectFewEntries(groups ...harness.Group) {
	c := p.dial()
	limit := int64(len(groups))
	for _, w := range workloads() {
		least := int64(math.MaxInt64)
		for attempt := 0; attempt < 3 && least > limit; attempt++ {
			least = min(least, p.countEntries(c, w, groups))
		}
		if least < 1 || least > limit {
			p.t.Errorf("%s: the pipeline takes %d entries of a group, want 1 to %d", w.name, least, limit)
		}
	}
}

// inlineCommands sends a text file, as redis-cli --pipe does. It too counts the best of three attempts.
func inlineCommands(p place) {
	c := p.dial()
	least := int64(math.MaxInt64)
	for attempt := 0; attempt < 3 && least > 1; attempt++ {
		before := p.applied(p.group)
		if _, err := io.WriteString(c, strings.Repeat("SET "+p.tag+" 'a b'\r\n\r\nGET "+p.tag+"\n", 100)); err != nil {
			p.t.Fatal(err)
		}
		c.Expect(slices.Repeat([]string{"OK", "a b"}, 100)...)
		least = min(least, p.applied(p.group)-before)
	}
	if least != 1 {
		p.t.Errorf("the commands take %d entries, want 1", least)
	}
}

// countEntries runs a workload whose repetitions go to the groups in turn. It returns the largest number of entries that a group has added.
func (p place) countEntries(c harness.Pipeline, w workload, groups []harness.Group) (most int64) {
	var tags, pairs []string
	var before []int64
	for _, g := range groups {
		tags, before = append(tags, "{"+p.KeyIn(g, p.newName())+"}"), append(before, p.applied(g))
	}
	for i := range w.times {
		fill := strings.NewReplacer("@", tags[i%len(tags)], "#", strconv.Itoa(i/len(tags)+1))
		for _, text := range w.pairs {
			pairs = append(pairs, fill.Replace(text))
		}
	}
	c.Run(pairs...)
	for i, g := range groups {
		most = max(most, p.applied(g)-before[i])
	}
	return most
}

// applied returns the index of the last entry that the leader of a group has applied.
func (p place) applied(g harness.Group) int64 { return p.groupAt(g.Leader, g.Number).Applied }
