// Fsmdigest shows whether two versions of package fsm behave alike. It applies seeded random entries, and prints digests of everything
// that the machines return or report. `make compare-fsm` builds it against two versions, and compares the outputs.
//
// The entries of each feature level are divided into episodes. An episode starts with an empty cluster and has its own random numbers,
// so it can be repeated without the episodes before it. The program prints a line of digests for each episode, and a total for each
// level. With -show it prints the observations themselves:
//
//	fsmdigest -entries 100000
//	fsmdigest -entries 100000 -levels 11 -show 20001-20500
//
// With -record it also writes the entries and their digests to files, which later versions replay in TestReleasedEntries.
//
// The program must compile against earlier commits, so it uses only exported names of released packages. Its output must depend on
// nothing but its flags and the behaviour of fsm, so it has one goroutine, reads no clock, and never iterates over a map.
//
// Start reading at episode.go, which lists everything that can happen.
package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
)

// episodeEntries is the length of an episode. Only the last episode of a level may be shorter.
const episodeEntries = 10_000

// options are the values of the flags.
type options struct {
	entries int
	seed    uint64
	levels  []uint64
	shown   span
	record  string
}

// A span is a range of entries, including both ends. Entries are numbered from 1, so the zero span contains no entry.
type span struct{ first, last int }

func (s span) contains(entry int) bool { return s.first <= entry && entry <= s.last }

func (s span) overlaps(other span) bool { return s.first <= other.last && other.first <= s.last }

func main() {
	o := options{levels: []uint64{0, 5, 11, 12, fsm.NewestLevel}}
	flag.IntVar(&o.entries, "entries", 100_000, "number of entries at each feature level")
	flag.Uint64Var(&o.seed, "seed", 1, "seed of all random choices")
	flag.Func("levels", "comma-separated `list` of feature levels (default 0,5,11,12,newest)", o.parseLevels)
	flag.Func("show", "print every observation of the entries `first-last`, and skip the other episodes", o.parseShown)
	flag.StringVar(&o.record, "record", "", "write the entries to `name`"+entriesExtension+", and their digests to name"+digestsExtension)
	flag.Parse()
	if flag.NArg() > 0 || o.entries < 1 {
		flag.Usage()
		os.Exit(2)
	}
	debug.SetGCPercent(200) // the heap is small, so with the default the collector would run all the time

	err := run(o, os.Stdout)
	if err != nil {
		fmt.Fprintln(os.Stderr, "fsmdigest:", err)
		os.Exit(1)
	}
}

func (o *options) parseLevels(list string) error {
	o.levels = nil
	for word := range strings.SplitSeq(list, ",") {
		if word == "newest" {
			word = strconv.Itoa(fsm.NewestLevel)
		}
		level, err := strconv.ParseUint(word, 10, 64)
		if err != nil || level > fsm.NewestLevel {
			return fmt.Errorf("a level is a number from 0 to %d, or newest", fsm.NewestLevel)
		}
		o.levels = append(o.levels, level)
	}
	return nil
}

func (o *options) parseShown(text string) error {
	_, err := fmt.Sscanf(text, "%d-%d", &o.shown.first, &o.shown.last)
	if err != nil || o.shown.first < 1 || o.shown.last < o.shown.first {
		return errors.New("expected a range such as 1-500")
	}
	return nil
}

// run runs the episodes of all levels, and writes their digests to w.
func run(o options, w io.Writer) error {
	out := bufio.NewWriter(w)
	table, err := newCommandTable()
	if err != nil {
		return err
	}
	showing := o.shown != span{}
	var log *entryLog
	if o.record != "" {
		log = new(entryLog)
	}
	for _, level := range o.levels {
		var total digests
		for first := 1; first <= o.entries; first += episodeEntries {
			entries := span{first, min(o.entries, first+episodeEntries-1)}
			if showing && !o.shown.overlaps(entries) {
				continue
			}
			r := newRecorder(entries, o.shown, out)
			d := newDice(o.seed, level<<48|uint64(first))
			newEpisode(newWorld(r, d, table, log), level).run()
			log.endCluster()
			total.add(r.digests())
			_, _ = fmt.Fprintf(out, "level %d entries %d-%d %v\n", level, entries.first, entries.last, r.digests()) // Flush reports an error
			err = out.Flush()
			if err != nil {
				return err
			}
		}
		if !showing {
			_, _ = fmt.Fprintf(out, "level %d total %v\n", level, total) // Flush reports an error
		}
	}
	err = out.Flush()
	if err != nil || log == nil {
		return err
	}
	return saveRecording(o.record, log.entries, table)
}

// must panics on an error from a call that cannot fail on a correct machine.
func must(err error) {
	if err != nil {
		panic(err)
	}
}
