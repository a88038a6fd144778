package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// An indexCase is a schema, with the commands that write documents for it.
type indexCase struct {
	about, schema string
	command       func(i int) []string
}

func indexCases(o *options) []indexCase {
	hashes := vectorHashes(embeddings(o.keys, o.dim))
	return []indexCase{
		{"TEXT, TAG, NUMERIC, GEO", articleSchema, article},
		{fmt.Sprintf("FLAT, %d floats", o.dim), flatSchema(o.dim), hashes},
		{fmt.Sprintf("HNSW, %d floats", o.dim), hnswSchema(o.dim), hashes},
	}
}

const articleSchema = "body TEXT kind TAG price NUMERIC place GEO"

// wordOfRank returns a word of the articles. The most common one has rank 1.
func wordOfRank(rank uint64) string { return "word" + strconv.FormatUint(rank-1, 36) }

// article returns the command that writes document i. Its text has 50 words, which are distributed as in a natural language.
func article(i int) []string {
	random := rand.New(rand.NewPCG(uint64(i), 1))
	ranks := rand.NewZipf(random, 1.1, 2, 50_000)
	words := make([]string, 50)
	for k := range words {
		words[k] = wordOfRank(1 + ranks.Uint64())
	}
	return []string{"HSET", load.Key(i), "body", strings.Join(words, " "), "kind", fmt.Sprint("kind", random.IntN(100)),
		"price", strconv.Itoa(random.IntN(1_000_000)), "place", fmt.Sprintf("%.4f,%.4f", 100*random.Float64(), 60*random.Float64())}
}

// indexing prints the time and memory needed to index existing documents, first for a tenth of the documents and then for all of them.
func indexing(o *options, name string) error {
	counts := []int{o.keys / 10, o.keys}
	fmt.Printf("%-26s%10s%12s%8s%12s%8s%12s%8s\n", "", "documents", "seconds", "ratio", "used MB", "ratio", "resident MB", "ratio")
	for _, x := range indexCases(o) {
		systems := []string{name, name} // the same system, once for each number of documents
		samples, err := inRounds(o, systems, func(i int) (indexSample, error) { return x.measure(o, name, counts[i]) })
		if err != nil {
			return fmt.Errorf("%s on %w", x.about, err)
		}
		baseline := samples[0]
		for i, rounds := range samples {
			fmt.Printf("%-26s%10d", x.about, counts[i])
			for column := range rounds[0] {
				value := median(len(rounds), func(round int) float64 { return rounds[round][column] })
				ratio := median(len(rounds), func(round int) float64 { return rounds[round][column] / baseline[round][column] })
				fmt.Printf("%12.2f%8.1f", value, ratio)
			}
			fmt.Println()
		}
	}
	return nil
}

// An indexSample holds the columns of the table: seconds, used MB and resident MB.
type indexSample [3]float64

// measure writes documents to a new cluster, and then indexes them.
func (x indexCase) measure(o *options, name string, documents int) (s indexSample, err error) {
	c, err := start(o.withoutKeys(), name)
	if err != nil {
		return s, err
	}
	defer c.stop()
	n := c.nodes[0]
	if err := (dataset{commands: documents, command: x.command}).write(n.Addr); err != nil {
		return s, err
	}
	before, err := footprintOf(n)
	if err != nil {
		return s, err
	}
	took, err := buildIndex(n, "index", x.schema)
	if err != nil {
		return s, err
	}
	after, err := footprintOf(n)
	return indexSample{took.Seconds(), (after.used - before.used) / 1e6, (after.resident - before.resident) / 1e6}, err
}

// buildIndex creates an index, and returns the time until it is complete. head is the name, followed by any options.
func buildIndex(n *node.Node, head, schema string) (time.Duration, error) {
	name, _, _ := strings.Cut(head, " ")
	began := time.Now()
	if _, err := n.Ask(time.Minute, strings.Fields("FT.CREATE "+head+" SCHEMA "+schema)...); err != nil {
		return 0, err
	}
	for {
		info, err := n.Ask(time.Minute, "FT.INFO", name)
		if err != nil {
			return 0, err
		}
		if failures := fmt.Sprint(node.Field(info, "hash_indexing_failures")); failures != "0" {
			return 0, fmt.Errorf("%s documents were not indexed", failures)
		}
		if fmt.Sprint(node.Field(info, "indexing")) == "0" {
			return time.Since(began), nil
		}
		time.Sleep(time.Since(began) / 100) // this overestimates the time by at most 1 %
	}
}
