package disaster

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/bench/load"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// These tests print the figures in docs/reference/bucket.md. The store shares the machine with the nodes.

func runLoad(t *harness.T, p *harness.Node, o load.Options) float64 {
	t.Helper()
	o.Addrs = []string{p.Addr}
	o.Connections = 50
	o.Mix = []load.Share{{Command: load.Set, Weight: 1}}
	result, err := load.Run(o)
	if err != nil || len(result.Errors) > 0 {
		t.Fatalf("the load has failed: %v, %+v", err, result)
	}
	return result.Rate()
}

// TestCostOfUploads compares the workload W2 on two clusters, one of which uploads with encryption. Each run lasts for one backup-interval.
func TestCostOfUploads(t *testing.T) {
	redistest.SkipUnlessTimed(t)
	harness.Alone(t, func(t *harness.T) {
		t.NeedsRealTime("a measurement of throughput")
		s := newSite(t)
		s.start(s.newNodes(3)...)
		plain := t.StartCluster(3, harness.AvoidElections()...)
		leaders := []*harness.Node{plain[harness.Leader(t, plain)], s.RootLeader()}
		var ratios []float64
		for round := range 9 {
			var rates [2]float64
			for _, i := range []int{round % 2, 1 - round%2} {
				rates[i] = runLoad(t, leaders[i], load.Options{Pipeline: 1, Keys: 100_000, ValueSize: 64, Duration: 10 * time.Second})
			}
			t.Logf("%.0f writes per second without uploads, %.0f with them", rates[0], rates[1])
			ratios = append(ratios, rates[1]/rates[0])
		}
		s.awaitUploaded()
		slices.Sort(ratios)
		median := ratios[len(ratios)/2]
		t.Logf("the median ratio is %.2f; %d MB were uploaded", median, s.bucket.BytesReceived()/1e6)
		if median < 0.9 {
			t.Error("the uploads cost too much")
		}
	})
}

// TestCostOfBaseBackups checks that a base backup that is ten times as large takes about ten times as long, in about the same memory.
func TestCostOfBaseBackups(t *testing.T) {
	redistest.SkipUnlessTimed(t)
	harness.Alone(t, func(t *harness.T) {
		smallTime, smallMemory := measureBaseBackup(t, 100)
		largeTime, largeMemory := measureBaseBackup(t, 1000)
		if largeTime > 15*smallTime || largeMemory > smallMemory+32<<20 {
			t.Error("the cost grows too fast")
		}
	})
}

// measureBaseBackup returns how long a node with megabytes of data takes for its first base backup, and by how much its memory grows.
func measureBaseBackup(t *harness.T, megabytes int) (took time.Duration, grown int) {
	s := newSite(t)
	end := s.bucket.Inject(objectstest.Outage())
	s.start(s.newNodes(1)...)
	p := s.Nodes[0]
	runLoad(t, p, load.Options{Pipeline: 16, Keys: megabytes * 1000, ValueSize: 1000, Fill: true})
	p.MustAll("SET last write", "MEMORY PURGE")
	time.Sleep(10 * time.Second) // until the node has finished the snapshots that the load has triggered
	proc := "/proc/" + strconv.Itoa(p.Pid())
	if err := os.WriteFile(proc+"/clear_refs", []byte("5"), 0); err != nil { // resets VmHWM
		t.Fatal(err)
	}
	peak := func() int {
		status, _ := os.ReadFile(proc + "/status")
		kilobytes, _ := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+)`).FindSubmatch(status)[1]))
		return kilobytes << 10
	}
	before := peak()
	end()
	s.await("the base backup", func() error { // polling INFO would fill the node's heap with garbage
		if !strings.Contains(p.LogText(), "a base backup was uploaded") {
			return errors.New("the log does not mention it")
		}
		return nil
	})
	grown = peak() - before
	s.awaitUploaded()
	line := regexp.MustCompile(`a base backup was uploaded.* bytes=(\d+) took=(\S+)`).FindStringSubmatch(p.LogText())
	took, _ = time.ParseDuration(line[2])
	s.destroy()
	began := time.Now()
	t.ExpectRun(0, "check "+s.url+s.keyFlag(), fmt.Sprintf("Restored %d keys", megabytes*1000+1))
	t.Logf("a base backup of %s bytes took %v, and %.1f MB beyond the node's %d MB; check took %.1f s", line[1], took, float64(grown)/1e6,
		before/1e6, time.Since(began).Seconds())
	return took, grown
}
