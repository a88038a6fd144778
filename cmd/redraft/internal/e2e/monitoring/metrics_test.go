package monitoring

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestMetricsOfWork: the metrics of commands, keys and the log must count known work, even after CONFIG RESETSTAT and a restart.
func TestMetricsOfWork(t *testing.T) { harness.Loopback(t, testMetricsOfWork) }

func testMetricsOfWork(t *harness.T) {
	t.NeedsRealTime("the duration of fsync")
	p := t.MonitoredNode("node").Start().Ready()
	before := p.Scrape()
	for i := range 20 {
		p.Must("SET", "key"+strconv.Itoa(i), strings.Repeat("v", 5000))
	}
	growth := harness.Metrics{
		"raft_commit_duration_seconds_count": 20, "raft_batch_size_commands_sum": 20, "raft_applied_index": 20,
		"raft_fsync_duration_seconds_count": 20,
		"raft_commit_duration_seconds_sum":  1e-6, "raft_fsync_duration_seconds_sum": 1e-6, "connections_received_total": 20,
		"raft_batch_size_bytes_sum": 1e5, "memory_dataset_bytes": 1e5, "network_received_bytes_total": 1e5,
	}
	redistest.Eventually(t, "the work to be counted", func() error { // a client may get its reply before the work is counted
		after := p.Scrape()
		for name, want := range growth {
			if grown := after[name] - before[name]; grown < want || want > 1 && grown > 2*want {
				return fmt.Errorf("%s has grown by %v, want about %v", name, grown, want)
			}
		}
		return nil
	})
	p.MustAll("GET key1", "GET key2", "GET none", "EXPIRE key1 1000", "PSETEX brief 1 v", "SELECT 3", "SET other v", "RAFT SNAPSHOT")
	for _, wrong := range [][]string{{"INCR", "key1"}, {"GET"}, {"EVAL", "return {err = 'SECRET of a client'}", "0"}} {
		if _, err := p.Ask(wrong...); err == nil {
			t.Fatalf("%q has not failed", wrong)
		}
	}
	got := p.AwaitMetrics(harness.Metrics{
		`commands_total{command="set"}`: 21, `commands_total{command="get"}`: 3, `commands_rejected_total{command="get"}`: 1,
		`commands_failed_total{command="incr"}`: 1, `error_replies_total{error="other"}`: 3, `error_replies_total{error="OOM"}`: 0,
		`command_duration_seconds_count{command="set"}`: 21, `command_duration_seconds_bucket{command="get",le="+Inf"}`: 3,
		`keys{db="0"}`: 20, `keys{db="3"}`: 1, `keys_expiring{db="0"}`: 1, "keys_expired_total": 1,
		"keyspace_hits_total": 2, "keyspace_misses_total": 1, "snapshots_total": 1, "snapshot_failing": 0, "clients_connected": 0,
		"snapshot_size_bytes": float64(p.Figure("raft", "raft_snapshot_bytes")), "raft_leader_changes_total": 1,
	})
	if free := got["disk_free_bytes"]; free <= 0 || free > got["disk_size_bytes"] || got["raft_log_size_bytes"] < 1e5 {
		t.Errorf("the disk has %v of %v bytes free, and the log has %v", free, got["disk_size_bytes"], got["raft_log_size_bytes"])
	}
	if strings.Contains(p.ScrapeText(), "SECRET") {
		t.Error("the metrics contain a text that a client chose")
	}

	p.MustAll("CONFIG RESETSTAT", "GET key1")
	p.AwaitMetrics(harness.Metrics{`commands_total{command="get"}`: 1, `command_duration_seconds_count{command="get"}`: 1,
		"keyspace_hits_total": 1, "keys_expired_total": 0, "snapshots_total": 1, `keys{db="0"}`: 20})
	p.Kill()
	p.Start().Ready().AwaitMetrics(harness.Metrics{"ready": 1, "keys_expired_total": 0, `keys{db="0"}`: 20})
}

// TestMetricsOfLimits: the metrics must show a slow command, a blocked client, evictions, and full memory.
func TestMetricsOfLimits(t *testing.T) { harness.Simulated(t, testMetricsOfLimits) }

func testMetricsOfLimits(t *harness.T) {
	p := t.MonitoredNode("node", "--enable-debug-command", "yes").Start().Ready()
	p.MustAll("DEBUG SLEEP 0.03", "SET a v", "SET b v", "CONFIG SET maxmemory 1")
	if _, err := p.Ask("SET", "c", "v"); err == nil {
		t.Fatal("SET has succeeded above maxmemory")
	}
	p.Must("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
	go func() { _, _ = p.Ask("BLPOP", "list", "0") }() // it ends with the node
	got := p.AwaitMetrics(harness.Metrics{"memory_max_bytes": 1, `error_replies_total{error="OOM"}`: 1, "keys_evicted_total": 2,
		`keys{db="0"}`:      0,
		"clients_connected": 1, "clients_blocked": 1,
		`command_duration_seconds_bucket{command="debug",le="0.025"}`: 0, `command_duration_seconds_count{command="debug"}`: 1})
	if took := got[`command_duration_seconds_sum{command="debug"}`]; took < 0.03 || took > redistest.Timeout.Seconds() {
		t.Errorf("a command of 0.03 s has taken %v s", took)
	}
}

// TestMetricsOfCluster: the leader's metrics must show a follower that is down and its lag, and all nodes must count an election.
func TestMetricsOfCluster(t *testing.T) { harness.Simulated(t, testMetricsOfCluster) }

func testMetricsOfCluster(t *harness.T) {
	nodes := t.MonitoredCluster("--heartbeat-timeout", "1000") // so that a busy machine causes no election
	lead, other, away := nodes[0], nodes[1], nodes[2]
	of := func(name string, p *harness.Node) string {
		return fmt.Sprintf("raft_follower_%s{follower=%q}", name, p.Addr)
	}
	healthy := harness.Metrics{"raft_leader": 1, "raft_voters": 3, "raft_voters_reachable": 3, of("up", away): 1, of("lag_entries", away): 0}
	lead.AwaitMetrics(healthy)
	before := other.AwaitMetrics(harness.Metrics{"raft_leader": 0, "raft_has_leader": 1, "raft_voters": 3, "ready": 1})
	if _, ok := before["raft_voters_reachable"]; ok {
		t.Error("a follower reports how many voters are reachable, which it does not know")
	}

	away.Kill()
	for range 30 {
		other.Must("INCR", "counter")
	}
	redistest.Eventually(t, "the lag of the follower that is down", func() error {
		if lag := lead.Scrape()[of("lag_entries", away)]; lag < 30 || lag > 40 {
			return fmt.Errorf("it is %v after 30 writes", lag)
		}
		return nil
	})
	lead.AwaitMetrics(harness.Metrics{"raft_voters_reachable": 2, of("up", away): 0, of("up", other): 1, of("lag_entries", other): 0})
	away.Start().Ready()
	lead.AwaitMetrics(healthy)

	lead.Stop()
	harness.Leader(t, nodes[1:])
	redistest.Eventually(t, "a follower to count the election", func() error {
		after := other.Scrape()
		elections := after["raft_leader_changes_total"] - before["raft_leader_changes_total"]
		terms := after["raft_term"] - before["raft_term"]
		if elections < 1 || elections > terms {
			return fmt.Errorf("it has counted %v elections in %v terms", elections, terms)
		}
		return nil
	})
}

// TestMetricsDuringLongScript: while a script has the machine's lock, a scrape must have the last figures, and /healthz must succeed.
func TestMetricsDuringLongScript(t *testing.T) { harness.Processes(t, testMetricsDuringLongScript) }

func testMetricsDuringLongScript(t *harness.T) {
	t.NeedsRealTime("a script that never waits")
	p := t.MonitoredNode("node", "--lua-max-steps", "1000000000000").Start().Ready()
	p.Must("SET", "key", "value")
	p.AwaitMetrics(harness.Metrics{"keyspace_locked": 0, `keys{db="0"}`: 1})
	runEndlessWrite(p)
	p.AwaitMetrics(harness.Metrics{"keyspace_locked": 1, `keys{db="0"}`: 1, "raft_leader": 1, "ready": 0})
	p.AwaitPath("/healthz", http.StatusOK, "ok")
}

// TestMetricsOfBackups: the metrics must show backups that fail, and one that succeeds. They must need no password, and show none.
func TestMetricsOfBackups(t *testing.T) { harness.Simulated(t, testMetricsOfBackups) }

func testMetricsOfBackups(t *harness.T) {
	obstacle := t.WriteFile("file", "")
	p := t.MonitoredNode("node", "--backup-dir", filepath.Join(obstacle, "backups"), "--requirepass", "hidden-word").Start().Ready()
	p.AwaitMetrics(harness.Metrics{"backup_failing": 1, "backup_last_timestamp_seconds": 0})
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	got := p.AwaitMetrics(harness.Metrics{"backup_failing": 0, "backup_in_progress": 0})
	if age := time.Since(time.Unix(int64(got["backup_last_timestamp_seconds"]), 0)); age.Abs() > 2*redistest.Timeout {
		t.Errorf("the new backup is %v old", age)
	}
	if strings.Contains(p.ScrapeText(), "hidden-word") {
		t.Error("the metrics contain the password")
	}
}
