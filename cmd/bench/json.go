package main

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

// A documentSize is the approximate length of a document's text.
type documentSize struct {
	about string
	bytes int
}

func documentSizes() []documentSize { return []documentSize{{"1 KB", 1000}, {"1 MB", 1_000_000}} }

// count returns the number of documents. Together they have as much text as options.keys documents of 1 KB.
func (s documentSize) count(o *options) int { return max(1, o.keys*1000/s.bytes) }

// text returns a document of this size, and the number of items in it. brackets is "{}" or "[]".
func (s documentSize) text(brackets string, item func(i int) string) (string, int) {
	var items []string
	for length := 0; length < s.bytes; length += len(items[len(items)-1]) + 1 {
		items = append(items, item(len(items)))
	}
	return brackets[:1] + strings.Join(items, ",") + brackets[1:], len(items)
}

// record returns the i-th member of an object that consists of small objects.
func record(i int) string {
	return fmt.Sprintf(`"user%d":{"id":%d,"name":"name %011d","active":true,"score":%d.5,"tags":["new","paid"]}`, i, i*7919, i, i%100)
}

// copies returns a dataset that stores the same JSON text under count keys.
func copies(count int, text string) dataset {
	return dataset{commands: count, command: func(i int) []string { return []string{"JSON.SET", load.Key(i), "$", text} }}
}

// jsonPaths prints the rates of JSON.GET and JSON.SET on a path, and their ratios to HGET and HSET on a hash with a field for each record.
func jsonPaths(o *options, name string) error {
	printHeading(labelWidth(nil))
	for _, size := range documentSizes() {
		if err := measurePaths(o, name, size); err != nil {
			return fmt.Errorf("%s: %w", size.about, err)
		}
	}
	return nil
}

func measurePaths(o *options, name string, size documentSize) error {
	c, err := start(o.withoutKeys(), name)
	if err != nil {
		return err
	}
	defer c.stop()
	text, records := size.text("{}", record)
	hashes := dataset{commands: size.count(o), command: func(i int) []string {
		args := []string{"HSET", "hash" + load.Key(i)}
		for k := range records {
			args = append(args, fmt.Sprint("user", k), fmt.Sprintf("name %011d", k))
		}
		return args
	}}
	for _, d := range []dataset{hashes, copies(size.count(o), text)} {
		if err := d.write(c.nodes[0].Addr); err != nil {
			return err
		}
	}
	requests := pathRequests(size.count(o), records)
	for _, commands := range [][]string{{"HGET", "JSON.GET"}, {"HSET", "JSON.SET"}} {
		samples, err := inRounds(o, commands, func(i int) (sample, error) {
			return measureLoad(o, c, load.Options{Addrs: c.addrs()[:1], Connections: 50, Pipeline: 1, Keys: 1, Duration: o.length,
				Mix: []load.Share{{Command: load.Prepared, Weight: 1}}, Requests: requests[commands[i]]})
		})
		if err != nil {
			return err
		}
		for i, command := range commands {
			printSamples("", labelWidth(nil), command+", "+size.about, samples[i], samples[0])
		}
	}
	return nil
}

// pathRequests returns, for each command, requests that read or write the name field of random records. The values that are written vary in
// length.
func pathRequests(documents, records int) map[string][][]byte {
	requests := map[string][][]byte{}
	add := func(command string, args ...string) {
		requests[command] = append(requests[command], load.AppendRequest(nil, command, args...))
	}
	for i := range 300_000 {
		key := load.Key(rand.IntN(documents))
		field := fmt.Sprint("user", rand.IntN(records))
		value := fmt.Sprintf("name %0*d", 8+i%8, i)
		add("HGET", "hash"+key, field)
		add("HSET", "hash"+key, field, value)
		add("JSON.GET", key, "$."+field+".name")
		add("JSON.SET", key, "$."+field+".name", strconv.Quote(value))
	}
	return requests
}

// jsonMemory prints how much memory documents and their keys use, and the ratio of that to the size of their JSON text.
func jsonMemory(o *options, name string) error {
	fmt.Printf("%-40s%10s%10s%8s%14s%8s\n", "", "text MB", "used MB", "ratio", "resident MB", "ratio")
	for _, shape := range []struct {
		about, brackets string
		item            func(i int) string
	}{
		{"records", "{}", record},
		{"fractions", "[]", func(i int) string { return fmt.Sprintf("0.%05d1", i*7919%100_000) }},
		{"small integers", "[]", func(i int) string { return strconv.Itoa(i % 100) }},
	} {
		for _, size := range documentSizes() {
			text, _ := size.text(shape.brackets, shape.item)
			about := fmt.Sprintf("%d times %s of %s", size.count(o), size.about, shape.about)
			f, err := measureMemory(o.withoutKeys(), name, copies(size.count(o), text))
			if err != nil {
				return fmt.Errorf("%s: %w", about, err)
			}
			textBytes := float64(size.count(o) * len(text))
			fmt.Printf("%-40s%10.1f%10.1f%8.2f%14.1f%8.2f\n", about, textBytes/1e6,
				f.used/1e6, f.used/textBytes, f.resident/1e6, f.resident/textBytes)
		}
	}
	return nil
}
