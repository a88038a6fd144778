//go:build linux

package operations

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestBenchOnOtherHosts runs cmd/bench on one machine, against a cluster with a password on three others.
func TestBenchOnOtherHosts(t *testing.T) { harness.Processes(t, testBenchOnOtherHosts) }

func testBenchOnOtherHosts(t *harness.T) {
	machines := newMachines(t, 4)
	program := filepath.Join(t.TempDir(), "bench")
	build := t.Command("go", "build", "-buildvcs=false", "-o", program, "./cmd/bench")
	build.Dir = harness.Repository
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	nodes := startOnMachines(t, machines[:3])
	redistest.Eventually(t, "the leader to count both followers", func() bool { // it asks for their status once a second
		info, _ := nodes[0].Authorized("INFO", "replication")
		return strings.Contains(fmt.Sprint(info), "connected_slaves:2")
	})
	system := fmt.Sprintf("redraft@%s+%s+%s", nodes[2].Addr, nodes[1].Addr, nodes[0].Addr) // the leader need not come first
	bench := func(password string, args ...string) (output string, err error) {
		var out strings.Builder
		cmd := t.Command(program, append([]string{"-rounds", "1", "-for", "500ms", "-keys", "1000", "-threads", "2"}, args...)...)
		cmd.Env = append(cmd.Env, "REDISCLI_AUTH="+password)
		cmd.Stdout, cmd.Stderr = &out, &out
		if err := machines[3].Start(cmd); err != nil {
			t.Fatal(err)
		}
		err = cmd.Wait()
		return out.String(), err
	}
	expectRefusal := func(want, password string, args ...string) {
		if out, err := bench(password, args...); err == nil || !strings.Contains(out, want) {
			t.Errorf("bench %q ended with %v, want an error with %q:\n%s", args, err, want, out)
		}
	}

	expectRefusal("WRONGPASS", "wrong", "throughput", system, "R1")
	expectRefusal("only with throughput", "PASSWORD", "failover", system)
	expectRefusal("set REDISCLI_AUTH", "", "throughput", system, "R1")
	expectRefusal("are the same server", "PASSWORD", "throughput", system+"+"+nodes[0].Addr, "R1")
	expectRefusal("list all nodes", "PASSWORD", "throughput", system+",redraft@"+nodes[0].Addr, "R1") // and the first system stays empty
	out, err := bench("PASSWORD", "throughput", system, "W2", "R3")
	for _, workload := range []string{"W2", "R3"} {
		// The columns: a rate above 0, two latencies, CPU time above 0 on all nodes and on the first, and no errors.
		row := regexp.MustCompile(`(?m)^` + workload + ` +redraft@\S+ +[1-9]\d* +\S+ +\S+( +0*[1-9]\d*\.\d){2} +0 +1\.00$`)
		if err != nil || !row.MatchString(out) {
			t.Errorf("bench ended with %v, want a row for %s:\n%s", err, workload, out)
		}
	}
	for _, p := range nodes {
		if stats, _ := p.Authorized("INFO", "commandstats"); !strings.Contains(fmt.Sprint(stats), "cmdstat_get:") {
			t.Errorf("%s has served no GET:\n%v", p.Name, stats)
		}
	}
	expectRefusal("is not empty", "PASSWORD", "throughput", system, "R1")
}
