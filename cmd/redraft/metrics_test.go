package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// scraped are the values of /metrics by their names with labels, without "redraft_", such as `keys{db="0"}`.
type scraped map[string]float64

// scrapeText returns the text of /metrics.
func (p *process) scrapeText() string {
	p.t.Helper()
	status, text, err := p.getPath("/metrics")
	if err != nil || status != http.StatusOK {
		p.t.Fatalf("/metrics of %s answers %d %q, %v", p.name, status, text, err)
	}
	return text
}

// scrape returns the values of /metrics.
func (p *process) scrape() scraped {
	p.t.Helper()
	values := scraped{}
	for line := range strings.Lines(p.scrapeText()) {
		if line, own := strings.CutPrefix(line, "redraft_"); own {
			at := strings.LastIndex(line, " ")
			value, err := strconv.ParseFloat(strings.TrimSpace(line[at:]), 64)
			if err != nil {
				p.t.Fatal(err)
			}
			values[line[:at]] = value
		}
	}
	return values
}

// awaitMetrics waits until one scrape has all these values, and returns that scrape.
func (p *process) awaitMetrics(want scraped) (got scraped) {
	p.t.Helper()
	eventually(p.t, "the metrics of "+p.name, func() error {
		got = p.scrape()
		for name, value := range want {
			if has, ok := got[name]; !ok || has != value {
				return fmt.Errorf("%s is %v (present: %v), want %v", name, has, ok, value)
			}
		}
		return nil
	})
	return got
}

// TestMetricsOfWork: the metrics of commands, keys and the log must count known work, also after CONFIG RESETSTAT and a restart.
func TestMetricsOfWork(t *testing.T) {
	p := monitoredNode(t, "node").start().ready()
	before := p.scrape()
	for i := range 20 {
		p.must("SET", "key"+strconv.Itoa(i), strings.Repeat("v", 5000))
	}
	growth := scraped{
		"raft_commit_duration_seconds_count": 20, "raft_batch_size_commands_sum": 20, "raft_applied_index": 20, "raft_fsync_duration_seconds_count": 20,
		"raft_commit_duration_seconds_sum": 1e-6, "raft_fsync_duration_seconds_sum": 1e-6, "connections_received_total": 20,
		"raft_batch_size_bytes_sum": 1e5, "memory_dataset_bytes": 1e5, "network_received_bytes_total": 1e5,
	}
	eventually(t, "the work to be counted", func() error { // a client may have its reply before that
		after := p.scrape()
		for name, want := range growth {
			if grown := after[name] - before[name]; grown < want || want > 1 && grown > 2*want {
				return fmt.Errorf("%s has grown by %v, want about %v", name, grown, want)
			}
		}
		return nil
	})
	p.mustAll("GET key1", "GET key2", "GET none", "EXPIRE key1 1000", "PSETEX brief 1 v", "SELECT 3", "SET other v", "RAFT SNAPSHOT")
	for _, wrong := range [][]string{{"INCR", "key1"}, {"GET"}, {"EVAL", "return {err = 'SECRET of a client'}", "0"}} {
		if _, err := p.ask(wrong...); err == nil {
			t.Fatalf("%q has not failed", wrong)
		}
	}
	got := p.awaitMetrics(scraped{
		`commands_total{command="set"}`: 21, `commands_total{command="get"}`: 3, `commands_rejected_total{command="get"}`: 1,
		`commands_failed_total{command="incr"}`: 1, `error_replies_total{error="other"}`: 3, `error_replies_total{error="OOM"}`: 0,
		`command_duration_seconds_count{command="set"}`: 21, `command_duration_seconds_bucket{command="get",le="+Inf"}`: 3,
		`keys{db="0"}`: 20, `keys{db="3"}`: 1, `keys_expiring{db="0"}`: 1, "keys_expired_total": 1,
		"keyspace_hits_total": 2, "keyspace_misses_total": 1, "snapshots_total": 1, "snapshot_failing": 0, "clients_connected": 0,
		"snapshot_size_bytes": float64(p.figure("raft", "raft_snapshot_bytes")), "raft_leader_changes_total": 1,
	})
	if free := got["disk_free_bytes"]; free <= 0 || free > got["disk_size_bytes"] || got["raft_log_size_bytes"] < 1e5 {
		t.Errorf("the disk has %v of %v bytes free, and the log has %v", free, got["disk_size_bytes"], got["raft_log_size_bytes"])
	}
	if strings.Contains(p.scrapeText(), "SECRET") {
		t.Error("the metrics contain a text that a client chose")
	}

	p.mustAll("CONFIG RESETSTAT", "GET key1")
	p.awaitMetrics(scraped{`commands_total{command="get"}`: 1, `command_duration_seconds_count{command="get"}`: 1,
		"keyspace_hits_total": 1, "keys_expired_total": 0, "snapshots_total": 1, `keys{db="0"}`: 20})
	p.kill()
	p.start().ready().awaitMetrics(scraped{"ready": 1, "keys_expired_total": 0, `keys{db="0"}`: 20})
}

// TestMetricsOfLimits: the metrics must show a slow command, a blocked client, evictions, and a full memory.
func TestMetricsOfLimits(t *testing.T) {
	p := monitoredNode(t, "node", "--enable-debug-command", "yes").start().ready()
	p.mustAll("DEBUG SLEEP 0.03", "SET a v", "SET b v", "CONFIG SET maxmemory 1")
	if _, err := p.ask("SET", "c", "v"); err == nil {
		t.Fatal("SET has succeeded above maxmemory")
	}
	p.must("CONFIG", "SET", "maxmemory-policy", "allkeys-random")
	go func() { _, _ = p.ask("BLPOP", "list", "0") }() // it ends with the node
	got := p.awaitMetrics(scraped{"memory_max_bytes": 1, `error_replies_total{error="OOM"}`: 1, "keys_evicted_total": 2, `keys{db="0"}`: 0,
		"clients_connected": 1, "clients_blocked": 1,
		`command_duration_seconds_bucket{command="debug",le="0.025"}`: 0, `command_duration_seconds_count{command="debug"}`: 1})
	if took := got[`command_duration_seconds_sum{command="debug"}`]; took < 0.03 || took > testTimeout.Seconds() {
		t.Errorf("a command of 0.03 s has taken %v s", took)
	}
}

// TestMetricsOfCluster: the leader's metrics must show a follower that is down and its lag, and all nodes must count an election.
func TestMetricsOfCluster(t *testing.T) {
	nodes := monitoredCluster(t, "--heartbeat-timeout", "1000") // so that a busy machine causes no election
	lead, other, away := nodes[0], nodes[1], nodes[2]
	of := func(name string, p *process) string {
		return fmt.Sprintf("raft_follower_%s{follower=%q}", name, p.addr)
	}
	healthy := scraped{"raft_leader": 1, "raft_voters": 3, "raft_voters_reachable": 3, of("up", away): 1, of("lag_entries", away): 0}
	lead.awaitMetrics(healthy)
	before := other.awaitMetrics(scraped{"raft_leader": 0, "raft_has_leader": 1, "raft_voters": 3, "ready": 1})
	if _, ok := before["raft_voters_reachable"]; ok {
		t.Error("a follower reports how many voters are reachable, which it does not know")
	}

	away.kill()
	for range 30 {
		other.must("INCR", "counter")
	}
	eventually(t, "the lag of the follower that is down", func() error {
		if lag := lead.scrape()[of("lag_entries", away)]; lag < 30 || lag > 40 {
			return fmt.Errorf("it is %v after 30 writes", lag)
		}
		return nil
	})
	lead.awaitMetrics(scraped{"raft_voters_reachable": 2, of("up", away): 0, of("up", other): 1, of("lag_entries", other): 0})
	away.start().ready()
	lead.awaitMetrics(healthy)

	lead.stop()
	leader(t, nodes[1:])
	eventually(t, "a follower to count the election", func() error {
		after := other.scrape()
		elections, terms := after["raft_leader_changes_total"]-before["raft_leader_changes_total"], after["raft_term"]-before["raft_term"]
		if elections < 1 || elections > terms {
			return fmt.Errorf("it has counted %v elections in %v terms", elections, terms)
		}
		return nil
	})
}

// TestMetricsDuringLongScript: while a script has the machine's lock, a scrape must have the last figures, and /healthz must succeed.
func TestMetricsDuringLongScript(t *testing.T) {
	p := monitoredNode(t, "node", "--lua-max-steps", "1000000000000").start().ready()
	p.must("SET", "key", "value")
	p.awaitMetrics(scraped{"keyspace_locked": 0, `keys{db="0"}`: 1})
	runEndlessWrite(p)
	p.awaitMetrics(scraped{"keyspace_locked": 1, `keys{db="0"}`: 1, "raft_leader": 1, "ready": 0})
	p.awaitPath("/healthz", http.StatusOK, "ok")
}

// TestMetricsOfBackups: the metrics must show backups that fail, and one that succeeds. They must need no password, and show none.
func TestMetricsOfBackups(t *testing.T) {
	obstacle := writeFile(t, "file", "")
	p := monitoredNode(t, "node", "--backup-dir", filepath.Join(obstacle, "backups"), "--requirepass", "hidden-word").start().ready()
	p.awaitMetrics(scraped{"backup_failing": 1, "backup_last_timestamp_seconds": 0})
	if err := os.Remove(obstacle); err != nil {
		t.Fatal(err)
	}
	got := p.awaitMetrics(scraped{"backup_failing": 0, "backup_in_progress": 0})
	if age := time.Since(time.Unix(int64(got["backup_last_timestamp_seconds"]), 0)); age.Abs() > 2*testTimeout {
		t.Errorf("the new backup is %v old", age)
	}
	if strings.Contains(p.scrapeText(), "hidden-word") {
		t.Error("the metrics contain the password")
	}
}
