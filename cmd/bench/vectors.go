package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/node"
)

const (
	queryCount         = 500
	neighbors          = 10 // the number of neighbors that a query asks for
	hnswM              = 16
	hnswEFConstruction = 200
)

// embeddings returns n vectors of float32, the same in every run. Like real embeddings, they vary in far fewer directions than they have
// elements: each is a random point of 32 dimensions, projected into dim dimensions, plus a little noise.
func embeddings(n, dim int) []string {
	const latent, noise = 32, 0.05
	random := rand.New(rand.NewPCG(1, 2))
	draw := func() (point [latent]float64) {
		for i := range point {
			point[i] = random.NormFloat64()
		}
		return point
	}
	projection := make([][latent]float64, dim)
	for i := range projection {
		projection[i] = draw()
	}
	blobs := make([]string, n)
	for i := range blobs {
		point := draw()
		blob := make([]byte, 0, 4*dim)
		for row := range projection {
			var x float64
			for k := range latent {
				x += projection[row][k] * point[k]
			}
			blob = binary.LittleEndian.AppendUint32(blob, math.Float32bits(float32(x/math.Sqrt(latent)+noise*random.NormFloat64())))
		}
		blobs[i] = string(blob)
	}
	return blobs
}

// vectorHashes returns the commands that store vectors. Each vector's key is its position in blobs.
func vectorHashes(blobs []string) func(i int) []string {
	return func(i int) []string { return []string{"HSET", strconv.Itoa(i), "v", blobs[i]} }
}

func flatSchema(dim int) string {
	return fmt.Sprintf("v VECTOR FLAT 6 TYPE FLOAT32 DIM %d DISTANCE_METRIC L2", dim)
}

func hnswSchema(dim int) string {
	return fmt.Sprintf("v VECTOR HNSW 10 TYPE FLOAT32 DIM %d DISTANCE_METRIC L2 M %d EF_CONSTRUCTION %d", dim, hnswM, hnswEFConstruction)
}

// answers holds the positions of the nearest vectors, query by query. Each query takes up the same number of elements; see neighbors.
type answers []uint32

// recall returns the fraction of the exact answers that are in a.
func (a answers) recall(exact answers) float64 {
	hits := 0
	for i, position := range exact {
		// Look among the answers to the same query.
		if slices.Contains(a[i-i%neighbors:][:neighbors], position) {
			hits++
		}
	}
	return float64(hits) / float64(len(exact))
}

// A searcher answers all queries, one at a time. ef is the number of candidates for HNSW, or 0 for the default and for FLAT.
type searcher func(ef int) (answers, error)

// searcherAt returns a searcher that sends the queries to an index on node n.
func searcherAt(n *node.Node, index string, queries []string) searcher {
	return func(ef int) (found answers, err error) {
		client, err := n.Dialer.Dial(context.Background(), n.Addr)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		client.SetDeadline(time.Now().Add(largeTimeout))
		query := fmt.Sprintf("*=>[KNN %d @v $v]", neighbors)
		if ef > 0 {
			query = fmt.Sprintf("*=>[KNN %d @v $v EF_RUNTIME %d]", neighbors, ef)
		}
		for _, blob := range queries {
			reply, err := client.Do("FT.SEARCH", index, query, "NOCONTENT", "PARAMS", "2", "v", blob, "DIALECT", "2")
			list, _ := reply.([]any)
			if len(list) != 1+neighbors {
				return nil, errors.Join(err, fmt.Errorf("FT.SEARCH has answered %v, not with %d keys", reply, neighbors))
			}
			for _, key := range list[1:] {
				position, err := strconv.Atoi(fmt.Sprint(key))
				if err != nil {
					return nil, err
				}
				found = append(found, uint32(position))
			}
		}
		return found, nil
	}
}

// A searchSample is the result of one run of a searcher.
type searchSample struct {
	found answers
	rate  float64 // queries per second
}

// measure repeats the queries until o.length has passed.
func (search searcher) measure(o *options, ef int) (s searchSample, err error) {
	began := time.Now()
	for count := queryCount; ; count += queryCount {
		s.found, err = search(ef)
		if err != nil || time.Since(began) >= o.length {
			s.rate = float64(count) / time.Since(began).Seconds()
			return s, err
		}
	}
}

// vectors prints the recall and the query rate of FLAT and HNSW on a system. It compares them with hnswlib, which runs without a server.
func vectors(o *options, name string) error {
	c, err := start(o.withoutKeys(), name)
	if err != nil {
		return err
	}
	defer c.stop()
	blobs := embeddings(o.keys+queryCount, o.dim)
	n, queries := c.nodes[0], blobs[o.keys:]
	if err := (dataset{commands: o.keys, command: vectorHashes(blobs)}).write(n.Addr); err != nil {
		return err
	}
	for _, index := range []struct{ name, schema string }{{"FLAT", flatSchema(o.dim)}, {"HNSW", hnswSchema(o.dim)}} {
		took, err := buildIndex(n, index.name, index.schema)
		if err != nil {
			return err
		}
		fmt.Printf("%s has indexed %d vectors of %d floats in %.1f s\n", index.name, o.keys, o.dim, took.Seconds())
	}
	flat := searcherAt(n, "FLAT", queries)
	hnsw := searcherAt(n, "HNSW", queries)
	peer, err := startHnswlib(o)
	if errors.Is(err, errNoHnswlib) {
		fmt.Println(err)
		return compareSearchers(o, flat, []string{"HNSW"}, hnsw)
	} else if err != nil {
		return err
	}
	defer peer.stop()
	began := time.Now()
	if err := peer.send(blobs[:o.keys/10]); err != nil {
		return err
	}
	tenth := time.Since(began)
	if err := peer.send(blobs[o.keys/10:]); err != nil {
		return err
	}
	fmt.Printf("hnswlib has indexed them in %.1f s, and the first tenth in %.1f s\n", time.Since(began).Seconds(), tenth.Seconds())
	return compareSearchers(o, flat, []string{"HNSW", "hnswlib"}, hnsw, peer.search)
}

// compareSearchers prints a table of the searchers with several values of ef, and then their rates at equal recall.
func compareSearchers(o *options, flat searcher, names []string, searchers ...searcher) error {
	exact, err := flat.measure(o, 0)
	if err != nil {
		return err
	}
	const row = "%-10s%6v%12.3f%12.0f%12.1f\n"
	fmt.Printf("%-10s%6s%12s%12s%12s\n", "", "ef", "recall@10", "queries/s", "times FLAT")
	fmt.Printf(row, "FLAT", "", 1.0, exact.rate, 1.0)
	chosen, err := searchers[0].measure(o, 0)
	if err != nil {
		return err
	}
	fmt.Printf(row, names[0], "none", chosen.found.recall(exact.found), chosen.rate, chosen.rate/exact.rate)
	curves := make([]curve, len(names))
	for _, ef := range []int{10, 25, 50, 75, 100, 150, 250} {
		samples, err := inRounds(o, names, func(i int) (searchSample, error) { return searchers[i].measure(o, ef) })
		if err != nil {
			return err
		}
		for i, rounds := range samples {
			p := tradeoff{rounds[0].found.recall(exact.found), median(len(rounds), func(round int) float64 { return rounds[round].rate })}
			fmt.Printf(row, names[i], ef, p.recall, p.rate, p.rate/exact.rate)
			curves[i] = append(curves[i], p)
		}
	}
	for _, recall := range []float64{0.9, 0.95, 0.99} {
		if rate := curves[0].rateAt(recall); !math.IsNaN(rate) {
			fmt.Printf("at a recall of %.2f, %s has %.1f times the rate of FLAT", recall, names[0], rate/exact.rate)
			for i := 1; i < len(curves); i++ {
				fmt.Printf(", and %.2f times that of %s", rate/curves[i].rateAt(recall), names[i])
			}
			fmt.Println()
		}
	}
	return nil
}

// A tradeoff is the recall and the query rate that a searcher reaches with one value of ef.
type tradeoff struct{ recall, rate float64 }

// A curve holds the results of a searcher for rising values of ef.
type curve []tradeoff

// rateAt returns the rate at a recall, by interpolating the time per query between the adjacent results. It is NaN outside the curve.
func (c curve) rateAt(recall float64) float64 {
	i := slices.IndexFunc(c, func(p tradeoff) bool { return p.recall >= recall })
	if i < 1 {
		return math.NaN()
	}
	share := (recall - c[i-1].recall) / (c[i].recall - c[i-1].recall)
	return 1 / ((1-share)/c[i-1].rate + share/c[i].rate)
}
