package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

// typeRates prints the rates of TS.ADD and CF.ADD, and their ratios to SET. Each run has a new cluster, because the values keep growing.
func typeRates(o *options, name string) error {
	const valueKeys = 1000 // the number of time series, and of filters
	writes := []struct {
		name            string
		create, request func(key string, i int) []string
	}{
		{name: "SET", request: func(_ string, i int) []string { return []string{"SET", load.Key(i % o.keys), strconv.Itoa(i)} }},
		{"TS.ADD",
			func(key string, _ int) []string { return []string{"TS.CREATE", key, "DUPLICATE_POLICY", "LAST"} },
			func(key string, i int) []string { return []string{"TS.ADD", key, "*", strconv.Itoa(i % 100)} }},
		{"CF.ADD",
			func(key string, _ int) []string { return []string{"CF.RESERVE", key, "65536", "BUCKETSIZE", "4"} },
			func(key string, i int) []string { return []string{"CF.ADD", key, strconv.Itoa(i)} }},
	}
	var labels []string
	requests := make([][][]byte, len(writes))
	for n, w := range writes {
		labels = append(labels, w.name)
		for i := range 2_000_000 { // so many that a filter rarely gets the same item several times
			args := w.request(load.Key(rand.IntN(valueKeys)), i)
			requests[n] = append(requests[n], load.AppendRequest(nil, args[0], args[1:]...))
		}
	}

	const width = 26
	printHeading(width)
	for _, pipeline := range []int{1, 16} {
		samples, err := inRounds(o, labels, func(n int) (sample, error) {
			c, err := start(o.withoutKeys(), name)
			if err != nil {
				return sample{}, err
			}
			defer c.stop()
			if create := writes[n].create; create != nil {
				values := dataset{commands: valueKeys, command: func(i int) []string { return create(load.Key(i), i) }}
				if err := values.write(c.nodes[0].Addr); err != nil {
					return sample{}, err
				}
			}
			return measureLoad(o, c, load.Options{Addrs: c.addrs()[:1], Connections: 50, Pipeline: pipeline, Keys: 1, Duration: o.length,
				Mix: []load.Share{{Command: load.Prepared, Weight: 1}}, Requests: requests[n]})
		})
		if err != nil {
			return err
		}
		for n, label := range labels {
			printSamples("", width, fmt.Sprintf("%s, pipelines of %d", label, pipeline), samples[n], samples[0])
		}
	}
	return nil
}

// A growingValue is one value that gets many items.
type growingValue struct {
	about    string
	fraction int                      // the value gets options.keys/fraction items
	create   func(items int) []string // nil if add creates the value
	add      func(i int) []string     // its reply must be one line, as dataset.write requires
}

func growingValues() []growingValue {
	n := strconv.Itoa
	fixed := func(args ...string) func(int) []string { return func(int) []string { return args } }
	// quiet runs a command whose reply is an array.
	quiet := func(name string, args ...string) []string {
		return append([]string{"EVAL", "redis.call('" + name + "', KEYS[1], unpack(ARGV)) return 0", "1", "value"}, args...)
	}
	return []growingValue{
		{"time series, a slowly changing integer", 1, nil, func(i int) []string {
			return []string{"TS.ADD", "value", n(1_700_000_000_000 + 1000*i), n(200 + i/7%40)}
		}},
		{"time series, random fractions", 1, nil, func(i int) []string {
			return []string{"TS.ADD", "value", n(1_700_000_000_000 + 1000*i + rand.IntN(100)), fmt.Sprint(rand.Float64())}
		}},
		{"cuckoo filter", 1, func(items int) []string { return []string{"CF.RESERVE", "value", n(items * 5 / 4), "BUCKETSIZE", "4"} },
			func(i int) []string { return []string{"CF.ADD", "value", n(i)} }},
		{"count-min sketch", 1, fixed("CMS.INITBYDIM", "value", "2000", "5"), func(i int) []string { return quiet("CMS.INCRBY", n(i), "1") }},
		{"top-k", 1, fixed("TOPK.RESERVE", "value", "50", "2000", "7", "0.925"), func(i int) []string {
			return quiet("TOPK.ADD", n(rand.IntN(1+rand.IntN(10_000))))
		}},
		{"t-digest", 1, fixed("TDIGEST.CREATE", "value"), func(int) []string {
			return []string{"TDIGEST.ADD", "value", fmt.Sprint(rand.NormFloat64())}
		}},
		{"vector set, 32 dimensions", 20, nil, func(i int) []string {
			args := []string{"VADD", "value", "VALUES", "32"}
			for range 32 {
				args = append(args, fmt.Sprintf("%.3f", rand.NormFloat64()))
			}
			return append(args, n(i))
		}},
		{"suggestions", 1, nil, func(int) []string {
			return []string{"FT.SUGADD", "value", strconv.FormatUint(rand.Uint64(), 36), n(1 + rand.IntN(100))}
		}},
	}
}

// A growth is what it takes to fill a value.
type growth struct{ seconds, bytes float64 }

// typeGrowth prints the time and the memory that a value of each type takes for some number of items, and for ten times as many.
func typeGrowth(o *options, name string) error {
	fmt.Printf("%-42s%10s%10s%8s%12s%8s%12s\n", "", "items", "seconds", "ratio", "KB", "ratio", "bytes/item")
	for _, v := range growingValues() {
		few := max(1, o.keys/v.fraction)
		sizes := []int{few, 10 * few}
		samples, err := inRounds(o, []string{v.about, v.about}, func(i int) (growth, error) { return v.measure(o, name, sizes[i]) })
		if err != nil {
			return err
		}
		var first growth
		for i, items := range sizes {
			g := growth{seconds: median(o.rounds, func(round int) float64 { return samples[i][round].seconds }),
				bytes: median(o.rounds, func(round int) float64 { return samples[i][round].bytes })}
			if i == 0 {
				first = g
			}
			fmt.Printf("%-42s%10d%10.2f%8.1f%12.1f%8.1f%12.2f\n", v.about, items,
				g.seconds, g.seconds/first.seconds, g.bytes/1e3, g.bytes/first.bytes, g.bytes/float64(items))
		}
	}
	return nil
}

// measure fills the value in a new cluster, over one connection. The memory is the reply to MEMORY USAGE.
func (v growingValue) measure(o *options, name string, items int) (growth, error) {
	c, err := start(o.withoutKeys(), name)
	if err != nil {
		return growth{}, err
	}
	defer c.stop()
	first := c.nodes[0]
	if v.create != nil {
		if _, err := first.Ask(replyTimeout, v.create(items)...); err != nil {
			return growth{}, err
		}
	}
	began := time.Now()
	if err := (dataset{commands: items, command: v.add}).write(first.Addr); err != nil {
		return growth{}, err
	}
	took := time.Since(began)
	reply, err := first.Ask(replyTimeout, "MEMORY", "USAGE", "value")
	bytes, _ := reply.(int64)
	return growth{seconds: took.Seconds(), bytes: float64(bytes)}, err
}
