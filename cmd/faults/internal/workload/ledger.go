package workload

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// This file defines the keys of the workload Types, and what they must hold.

// A ledger is a set of keys in one slot: a value of each module type, and a list. Items are positive numbers. A transaction adds an item
// to all values, or removes it from those that allow that, and appends the item or its negative to the list. So the list says what each
// value must hold.
type ledger int

const (
	itemClasses = 5  // the sketches count items by their remainder
	bucketItems = 10 // the bucket duration of the compaction rule; an item is its own timestamp
	maxItems    = "100000"
)

// key returns one of the ledger's keys. It has newerPrefix, because Redis 7.0 cannot hold most of them.
func (g ledger) key(name string) string {
	return fmt.Sprintf("%sledger%d:%s{%s}", newerPrefix, g, name, testbed.BusyTag(3*int(g)))
}

// commands turns lines into commands. A word with @ is a key of the ledger, $n is an item, and $class is its class.
func (g ledger) commands(item int, lines ...string) (commands [][]string) {
	fill := strings.NewReplacer("$n", strconv.Itoa(item), "$class", strconv.Itoa(item%itemClasses))
	for _, line := range lines {
		words := strings.Fields(fill.Replace(line))
		for i, word := range words {
			if name, isKey := strings.CutPrefix(word, "@"); isKey {
				words[i] = g.key(name)
			}
		}
		commands = append(commands, words)
	}
	return commands
}

// creation returns the commands that create the keys. The values are small, so that they have to grow, compress and begin new chunks.
func (g ledger) creation() [][]string {
	return g.commands(0, "CF.RESERVE @cuckoo 64 BUCKETSIZE 4 EXPANSION 2", "CMS.INITBYDIM @cms 200 4", "TOPK.RESERVE @topk 8 200 4 0.9",
		"TDIGEST.CREATE @tdigest COMPRESSION 10", "TS.CREATE @samples CHUNK_SIZE 64 DUPLICATE_POLICY SUM LABELS ledger samples",
		"TS.CREATE @sums CHUNK_SIZE 64 LABELS ledger sums", "TS.CREATERULE @samples @sums AGGREGATION sum "+strconv.Itoa(bucketItems))
}

func (g ledger) addition(item int) [][]string {
	return g.commands(item, "RPUSH @list $n", "CF.ADD @cuckoo $n", "CMS.INCRBY @cms $class $n", "TOPK.ADD @topk $class",
		"TDIGEST.ADD @tdigest $n", "TS.ADD @samples $n $n", `VADD @vectors VALUES 2 $n 100 $n SETATTR {"n":$n}`,
		"FT.SUGADD @suggestions item$n 1 INCR")
}

func (g ledger) removal(item int) [][]string {
	return g.commands(item, "RPUSH @list -$n", "CF.DEL @cuckoo $n", "TS.DEL @samples $n $n", "VREM @vectors $n",
		"FT.SUGDEL @suggestions item$n")
}

// A tally is the content of a ledger according to its list.
type tally struct {
	added []int // in ascending order, including the items that were removed
	live  []int // in ascending order
}

func tallyOf(list []string) (t tally) {
	removed := map[int]bool{}
	for _, text := range list {
		if item, _ := strconv.Atoi(text); item > 0 {
			t.added = append(t.added, item)
		} else {
			removed[-item] = true
		}
	}
	slices.Sort(t.added)
	t.live = slices.DeleteFunc(slices.Clone(t.added), func(item int) bool { return removed[item] })
	return t
}

// A probe is a read of a ledger, and the answer that it must have.
type probe struct {
	line string
	got  func(answer any) []string // extracts the facts from the answer
	want func(t tally) []string
}

func probes() []probe {
	live := func(t tally) []string { return formatEach("%d", t.live) }
	return []probe{
		{"CF.INFO @cuckoo", field("Number of items inserted"), func(t tally) []string { return formatEach("%d", []int{len(t.live)}) }},
		{"CMS.QUERY @cms 0 1 2 3 4", leaves, tally.classSums},
		{"TOPK.LIST @topk WITHCOUNT", pairs, tally.classCounts},
		{"TDIGEST.INFO @tdigest", field("Observations"), func(t tally) []string { return formatEach("%d", []int{len(t.added)}) }},
		{"TS.RANGE @samples - +", pairs, func(t tally) []string { return formatEach("%[1]d=%[1]d", t.live) }},
		{"TS.RANGE @sums - + LATEST", pairs, tally.bucketSums},
		{"VRANGE @vectors - + " + maxItems, leaves, live},
		{"VSIM @vectors VALUES 2 1 1 COUNT " + maxItems + " TRUTH FILTER .n>0", leaves, live},
		{"FT.SUGGET @suggestions item MAX " + maxItems, leaves, func(t tally) []string { return formatEach("item%d", t.live) }},
	}
}

// audit returns the commands of a transaction that reads the list, and then all values.
func (g ledger) audit() [][]string {
	lines := []string{"LRANGE @list 0 -1"}
	for _, p := range probes() {
		lines = append(lines, p.line)
	}
	return g.commands(0, lines...)
}

// check returns an error if the answers to audit contradict the list. The order within an answer does not matter.
func (g ledger) check(answers []any) (err error) {
	t := tallyOf(leaves(answers[0]))
	for i, p := range probes() {
		got, want := p.got(answers[1+i]), p.want(t)
		missing, extra := without(want, got), without(got, want)
		if len(missing) > 0 || len(extra) > 0 {
			err = errors.Join(err, fmt.Errorf("ledger %d after %d additions: %s lacks %.200s, and has %.200s",
				g, len(t.added), p.line, fmt.Sprint(missing), fmt.Sprint(extra)))
		}
	}
	return err
}

func (t tally) classSums() []string {
	sums := make([]int, itemClasses)
	for _, item := range t.added {
		sums[item%itemClasses] += item
	}
	return formatEach("%d", sums)
}

func (t tally) classCounts() []string {
	counts := map[int]int{}
	for _, item := range t.added {
		counts[item%itemClasses]++
	}
	return formatPairs(counts)
}

func (t tally) bucketSums() []string {
	sums := map[int]int{}
	for _, item := range t.live {
		sums[item-item%bucketItems] += item
	}
	return formatPairs(sums)
}

func formatEach(format string, numbers []int) (texts []string) {
	for _, n := range numbers {
		texts = append(texts, fmt.Sprintf(format, n))
	}
	return texts
}

func formatPairs(m map[int]int) (texts []string) {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		texts = append(texts, fmt.Sprintf("%d=%d", key, m[key]))
	}
	return texts
}

// without returns the elements of a that remain if one is removed for each equal element of b.
func without(a, b []string) (rest []string) {
	counts := map[string]int{}
	for _, text := range b {
		counts[text]++
	}
	for _, text := range a {
		counts[text]--
		if counts[text] < 0 {
			rest = append(rest, text)
		}
	}
	return rest
}

// leaves returns the strings and integers in an answer, at any depth.
func leaves(answer any) (texts []string) {
	list, isList := answer.([]any)
	if !isList && answer != nil {
		return []string{fmt.Sprint(answer)}
	}
	for _, element := range list {
		texts = append(texts, leaves(element)...)
	}
	return texts
}

// pairs joins the leaves of an answer two by two, as name=value. It writes numbers without an exponent.
func pairs(answer any) (texts []string) {
	for pair := range slices.Chunk(leaves(answer), 2) {
		if f, err := strconv.ParseFloat(pair[len(pair)-1], 64); err == nil {
			pair[len(pair)-1] = strconv.FormatFloat(f, 'f', -1, 64)
		}
		texts = append(texts, strings.Join(pair, "="))
	}
	return texts
}

// field returns a function that extracts one value from an answer with names and values.
func field(name string) func(answer any) []string {
	return func(answer any) []string { return leaves(node.Field(answer, name)) }
}
