package main

import (
	"cmp"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

const (
	textsPerVector = 3
	recoveryDim    = 128
	// settleTime is how long a node is left alone before it is killed or joined.
	settleTime = 10 * time.Second
)

// A library is a set of articles, and a third as many vectors.
type library struct {
	articles int
	vectors  []string
}

// write stores the library in an empty cluster, and indexes it if indexed is set.
func (l library) write(c *cluster, indexed bool) error {
	n := c.nodes[0]
	vectorHash := func(i int) []string { return []string{"HSET", fmt.Sprint("vector:", i), "v", l.vectors[i]} }
	if err := (dataset{commands: l.articles, command: article}).write(n.Addr); err != nil {
		return err
	}
	if err := (dataset{commands: len(l.vectors), command: vectorHash}).write(n.Addr); err != nil || !indexed {
		return err
	}
	if _, err := buildIndex(n, "articles PREFIX 1 key:", articleSchema); err != nil || len(l.vectors) == 0 {
		return err
	}
	_, err := buildIndex(n, "vectors PREFIX 1 vector:", hnswSchema(recoveryDim))
	return err
}

// awaitAnswers waits until a node has all keys, and answers searches in both indexes if indexed is set.
func (l library) awaitAnswers(n *node.Node, indexed bool) error {
	return await(time.Hour, func() error {
		size, err := n.Ask(time.Hour, "DBSIZE")
		if err == nil && size != int64(l.articles+len(l.vectors)) {
			err = fmt.Errorf("%s has %v keys", n.ID, size)
		}
		if err != nil || !indexed {
			return err
		}
		_, textErr := n.Ask(time.Hour, "FT.SEARCH", "articles", wordOfRank(1000))
		_, vectorErr := n.Ask(time.Hour, "FT.SEARCH", "vectors", "*=>[KNN 10 @v $v]", "PARAMS", "2", "v", l.vectors[0], "DIALECT", "2")
		return cmp.Or(textErr, vectorErr)
	})
}

// indexRecovery prints how long a restart and a new member take until they answer, for the same keys with and without indexes.
func indexRecovery(o *options, name string) error {
	l := library{o.keys, embeddings(o.keys/textsPerVector, recoveryDim)}
	fmt.Printf("%d documents and %d vectors\n%-18s%14s%16s\n", l.articles, len(l.vectors), "", "restart, s", "new member, s")
	for _, indexed := range []bool{false, true} {
		restart, join, err := l.measureRecovery(o, name, indexed)
		if err != nil {
			return err
		}
		fmt.Printf("%-18s%14.2f%16.2f\n", map[bool]string{false: "without indexes", true: "with indexes"}[indexed], restart, join)
	}
	return nil
}

// measureRecovery returns the median seconds of a restart after kill -9, and of joining. Each round adds a member.
func (l library) measureRecovery(o *options, name string, indexed bool) (restart, join float64, err error) {
	c, err := start(o.withoutKeys(), name)
	if err != nil {
		return 0, 0, err
	}
	defer c.stop()
	if err := l.write(c, indexed); err != nil {
		return 0, 0, err
	}
	timed := func(begin func() (*node.Node, error)) (seconds float64, err error) {
		samples, err := inRounds(o, []string{name}, func(int) (float64, error) {
			time.Sleep(settleTime)
			touchMemory(o.touch)
			began := time.Now()
			n, err := begin()
			if err == nil {
				err = l.awaitAnswers(n, indexed)
			}
			return time.Since(began).Seconds(), err
		})
		if err != nil {
			return 0, err
		}
		return median(o.rounds, func(round int) float64 { return samples[0][round] }), nil
	}
	restart, err = timed(func() (*node.Node, error) {
		c.nodes[0].Kill()
		return c.nodes[0], c.nodes[0].Start()
	})
	if err == nil {
		join, err = timed(c.add)
	}
	return restart, join, err
}

// touchMemory writes to memory, and returns it to the system. In a virtual machine whose host provides memory only on demand, the next
// process then does not have to wait for the host.
func touchMemory(megabytes int) {
	memory := make([]byte, max(0, megabytes)*1_000_000)
	for i := 0; i < len(memory); i += os.Getpagesize() {
		memory[i] = 1
	}
	debug.FreeOSMemory()
}

// ranking prints how long each system takes to find the ten best articles for queries of common words.
func ranking(o *options, names []string) error {
	clusters, err := startAll(o.withoutKeys(), names)
	defer stopAll(clusters)
	for i := 0; i < len(clusters) && err == nil; i++ {
		err = library{articles: o.keys}.write(clusters[i], true)
	}
	if err != nil {
		return err
	}
	width := labelWidth(names)
	fmt.Printf("%-28s%-*s%10s%10s%10s\n", "ranks of the words in an OR", width, "", "matches", "ms", "speed-up")
	for _, ranks := range [][]uint64{{1}, {1, 2, 3}, {5, 10, 20, 50, 100}} {
		samples, err := inRounds(o, names, func(i int) (rankingSample, error) { return measureRanking(o, clusters[i].nodes[0], ranks) })
		if err != nil {
			return err
		}
		for i, own := range samples {
			if !slices.Equal(own[0].reply, samples[0][0].reply) {
				return fmt.Errorf("%s replies %v, and %s replies %v", names[0], samples[0][0].reply, names[i], own[0].reply)
			}
			fmt.Printf("%-28s%-*s%10s%10.1f%10.1f\n", fmt.Sprint(ranks), width, names[i], own[0].reply[0],
				median(o.rounds, func(round int) float64 { return own[round].ms }),
				median(o.rounds, func(round int) float64 { return samples[0][round].ms / own[round].ms }))
		}
	}
	return nil
}

// A rankingSample is the mean time of a query, with its reply: the number of matches, and the best keys with their scores.
type rankingSample struct {
	ms    float64
	reply []string
}

// measureRanking repeats a query for words of the given ranks until o.length has passed. The most common word has rank 1.
func measureRanking(o *options, n *node.Node, ranks []uint64) (s rankingSample, err error) {
	var words []string
	for _, rank := range ranks {
		words = append(words, wordOfRank(rank))
	}
	began := time.Now()
	for count := 1; ; count++ {
		reply, err := n.Ask(time.Hour, "FT.SEARCH", "articles", strings.Join(words, "|"), "NOCONTENT", "WITHSCORES")
		if err != nil || time.Since(began) >= o.length {
			return rankingSample{time.Since(began).Seconds() * 1000 / float64(count), strings.Fields(strings.Trim(fmt.Sprint(reply), "[]"))}, err
		}
	}
}
