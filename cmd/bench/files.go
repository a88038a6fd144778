package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
)

// fileSample is the result of one start from an RDB file, in seconds.
type fileSample struct {
	load   float64 // until the keys are in memory, as the server's log says
	serves float64 // from process start until a key is read, which includes redraft's first snapshot
	write  float64 // how long SAVE takes
}

// files measures how long each system takes to load an RDB file that redis-server has written, and to write the same keys again.
func files(o *options, names []string) error {
	writer, err := start(o, "redis-none")
	if err != nil {
		return fmt.Errorf("starting redis-server: %w", err)
	}
	_, err = writer.nodes[0].Ask(time.Minute, "SAVE")
	writer.stop()
	if err != nil {
		return err
	}
	path := filepath.Join(writer.nodes[0].Dir, rdbName)
	samples, err := inRounds(o, names, func(i int) (fileSample, error) { return measureFile(o, names[i], path) })
	if err != nil {
		return err
	}
	width := labelWidth(names)
	fmt.Printf("%-*s%12s%8s%12s%8s%12s%8s\n", width, fmt.Sprint(o.keys, " keys"),
		"loads in s", "ratio", "serves in s", "ratio", "writes in s", "ratio")
	for i, name := range names {
		own, baseline := samples[i], samples[0]
		column := func(metric func(fileSample) float64) string {
			return fmt.Sprintf("%12.3f%8.2f", median(o.rounds, func(i int) float64 { return metric(own[i]) }),
				median(o.rounds, func(i int) float64 { return metric(own[i]) / max(metric(baseline[i]), 0.001) }))
		}
		fmt.Printf("%-*s%s%s%s\n", width, name, column(func(s fileSample) float64 { return s.load }),
			column(func(s fileSample) float64 { return s.serves }), column(func(s fileSample) float64 { return s.write }))
	}
	return nil
}

// rdbName is the file that a new server loads from its directory.
const rdbName = "dump.rdb"

// measureFile starts one node of a system with the RDB file at path.
func measureFile(o *options, name, path string) (s fileSample, err error) {
	c, err := newCluster(o, name)
	if err != nil {
		return s, err
	}
	defer func() {
		c.stop()
		_ = os.RemoveAll(c.dir)
	}()
	n, err := c.prepare()
	if err == nil {
		err = os.Link(path, filepath.Join(n.Dir, rdbName))
	}
	if err != nil {
		return s, err
	}
	began := time.Now()
	if err := c.launch(n); err != nil {
		return s, err
	}
	err = await(time.Minute, func() error {
		value, err := n.Ask(time.Minute, "GET", load.Key(o.keys-1))
		if err == nil && value == nil {
			err = fmt.Errorf("the last key is missing; the log is %s", n.Log)
		}
		return err
	})
	s.serves = time.Since(began).Seconds()
	if err != nil {
		return s, err
	}
	began = time.Now()
	if _, err := n.Ask(time.Minute, "SAVE"); err != nil {
		return s, err
	}
	s.write = time.Since(began).Seconds()
	s.load, err = loggedLoadTime(n.Log)
	return s, err
}

// loggedLoadTime returns how many seconds a server took to load its file, according to its log.
func loggedLoadTime(path string) (float64, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	if m := regexp.MustCompile(`DB loaded from disk: ([0-9.]+) seconds`).FindSubmatch(text); m != nil {
		return strconv.ParseFloat(string(m[1]), 64)
	}
	if m := regexp.MustCompile(`the data are loaded.* took=(\S+)`).FindSubmatch(text); m != nil {
		took, err := time.ParseDuration(string(m[1]))
		return took.Seconds(), err
	}
	return 0, fmt.Errorf("the log does not say how long the loading took:\n%s", text)
}
