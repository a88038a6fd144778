package monitoring

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/fsm/redistest"
)

func overviewAt(p *harness.Node) overview.Cluster {
	p.T.Helper()
	c, err := overview.Parse(p.Must("INFO", "overview").(string))
	if err != nil {
		p.T.Fatal(err)
	}
	return c
}

// awaitOverview waits until the headline at a node begins with a text.
func awaitOverview(p *harness.Node, headline string) (c overview.Cluster) {
	p.T.Helper()
	redistest.Eventually(p.T, "the headline "+headline, func() error {
		c = overviewAt(p)
		if !strings.HasPrefix(c.Headline, headline) {
			return fmt.Errorf("got %+v", c)
		}
		return nil
	})
	return c
}

// TestOverviewOfFailures: a follower describes all nodes within a second, even if they hang, and serves other clients meanwhile.
func TestOverviewOfFailures(t *testing.T) { harness.AlwaysSimulated(t, testOverviewOfFailures) }

func testOverviewOfFailures(t *harness.T) {
	nodes := t.MonitoredCluster()
	lead, asked, other := nodes[0], nodes[1], nodes[2]
	c := awaitOverview(asked, "Healthy")
	if n := c.Node(c.Groups[0].Leader); c.MayFail != 1 || n.Addr != lead.Addr || n.ConsoleURL != "http://"+lead.MonitoredAt()+"/" ||
		n.DiskFree == 0 {
		t.Errorf("got %+v", c)
	}
	if strings.Contains(asked.Must("INFO", "everything").(string), "overview_") {
		t.Error("INFO everything asks all nodes")
	}
	other.Kill()
	if c := overviewAt(asked); c.Headline != "Available, with 1 of 3 nodes down" || c.MayFail != 0 || c.Settled {
		t.Errorf("just after a crash, got %+v", c)
	}

	viewer, err := asked.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = viewer.Close() }()
	talk := asked.Talk()
	talk("PING", "PONG") // the first command of a connection waits for the leader
	if _, err := viewer.Do("PING"); err != nil {
		t.Fatal(err)
	}
	resume := lead.Stall()
	began := time.Now()
	if err := viewer.Send("INFO", "overview"); err != nil {
		t.Fatal(err)
	}
	time.Sleep(100 * time.Millisecond)
	talk("PING", "PONG")
	if time.Since(began) > 150*time.Millisecond {
		t.Errorf("PING has waited until %v", time.Since(began))
	}
	info, err := viewer.Receive()
	c, _ = overview.Parse(fmt.Sprint(info))
	if took := time.Since(began); !strings.HasPrefix(c.Headline, "No leader: writes are refused") || took > 1050*time.Millisecond {
		t.Errorf("without a majority, got after %v: %+v, %v", took, c, err)
	}
	resume()
	other.Start().Ready()
	awaitOverview(asked, "Healthy")
}

// TestOverviewOfRefusals: the headline at a follower says that writes are refused when they are.
func TestOverviewOfRefusals(t *testing.T) { harness.Simulated(t, testOverviewOfRefusals) }

func testOverviewOfRefusals(t *harness.T) {
	asked := t.MonitoredCluster()[1]
	for _, test := range []struct{ begin, end, reply, headline string }{
		{"CONFIG SET min-replicas-to-write 3", "CONFIG SET min-replicas-to-write 0", "NOREPLICAS", "too few replicas"},
		{"CONFIG SET maxmemory 1", "CONFIG SET maxmemory 0", "OOM", "maxmemory"},
		{"CONFIG SET maxmemory 1 maxmemory-policy volatile-lru", "CONFIG SET maxmemory 0", "OOM", "maxmemory"},
	} {
		asked.MustAll("SET key value", test.begin)
		awaitOverview(asked, "Writes are refused: "+test.headline)
		asked.ExpectError(test.reply, "SET", "key", "value")
		asked.MustAll(test.end)
		awaitOverview(asked, "Healthy")
	}
}

// TestOverviewOfBackup: a backup counts as work in progress until its client has all of it.
func TestOverviewOfBackup(t *testing.T) { harness.Simulated(t, testOverviewOfBackup) }

func testOverviewOfBackup(t *harness.T) {
	p := t.NewNode("node").Start().Ready()
	talk := p.Talk()
	talk("RAFT BACKUP BEGIN", "")
	if work := overviewAt(p).Work; len(work) != 1 || work[0].Kind != overview.Backup || work[0].Total == 0 {
		t.Errorf("during a backup, got %+v", work)
	}
	talk("RAFT BACKUP NEXT", "REDIS")
	talk("RAFT BACKUP NEXT", "")
	if work := overviewAt(p).Work; len(work) != 0 {
		t.Errorf("after a backup, got %+v", work)
	}
}

// TestOverviewOfSpreadCluster: "Healthy" means that the work is done, and a node without copies knows the state of all groups.
func TestOverviewOfSpreadCluster(t *testing.T) { harness.Simulated(t, testOverviewOfSpreadCluster) }

func testOverviewOfSpreadCluster(t *harness.T) {
	size := harness.Size(4, 6)
	cluster := t.StartUnspread(size)
	asked := cluster.Nodes[size-1]
	cluster.Fill(100)
	cluster.Admin("RAFT", "SPREAD")
	if c := awaitOverview(asked, "Healthy"); len(c.Groups) != size+1 || c.Groups[0].SlotCount != 0 || c.MayFail != 1 {
		t.Fatalf("after RAFT SPREAD, got %+v", c)
	}
	cluster.Admin("RAFT", "DRAIN", asked.Addr)
	c := awaitOverview(asked, "Healthy")
	keys := int64(0)
	for _, g := range c.Groups {
		keys += g.Keys
	}
	if keys != 100 || len(c.Groups) != size {
		t.Fatalf("after RAFT DRAIN, got %+v", c)
	}
	for _, m := range c.Groups[1].Members[:2] {
		cluster.Node(c.Name(m.ID)).Kill()
	}
	c = overviewAt(asked)
	if c.Groups[1].Leader != "" || !slices.ContainsFunc(c.Problems, func(p overview.Problem) bool { return p.Kind == "no-majority" }) {
		t.Errorf("without the majority of a group, got %+v", c)
	}
}

// TestStatusOfMigration: `redraft status` and the metrics follow a migration through its stages.
func TestStatusOfMigration(t *testing.T) { harness.Loopback(t, testStatusOfMigration) }

func testStatusOfMigration(t *harness.T) {
	source := t.NewRedis("--repl-diskless-sync-delay", "0")
	nodes := t.MonitoredCluster(harness.AvoidElections()...)
	lead, asked := nodes[0], nodes[1]
	status := "status -p " + asked.Port()
	lead.Must("REPLICAOF", "127.0.0.1", source.Port())
	awaitOverview(asked, "Migrating from "+source.Addr+": reads and writes are refused, and the link is down")
	lead.AwaitMetrics(harness.Metrics{"migration_running": 1, `migration_stage{stage="waiting"}`: 1, "migration_link_up": 0})

	source.Start().Loaded()
	awaitOverview(asked, "Migrating from "+source.Addr+": writes are refused until the cut-over")
	lead.AwaitMetrics(harness.Metrics{`migration_stage{stage="streaming"}`: 1, "migration_link_up": 1, "migration_lag_seconds": 0})
	t.ExpectRun(3, status, "applying its writes", lead.Addr)
	t.ExpectRun(4, status+" --wait 1ms", "gave up after 1ms")
	t.ExpectRun(1, "status --wait 1m -p "+source.Port(), "not a redraft node")

	lead.Must("REPLICAOF", "NO", "ONE")
	lead.AwaitMetrics(harness.Metrics{"migration_running": 0})
	var c overview.Cluster
	if err := json.Unmarshal([]byte(t.MustRun(strings.Fields(status+" --json --wait 30s")...)), &c); err != nil || !c.Settled {
		t.Errorf("got %+v, %v", c, err)
	}
	asked.Must("CONFIG", "SET", "requirepass", "right")
	t.ExpectRun(0, status+" --wait 30s -a right", "Nodes up: 3 of 3")
	t.ExpectRun(1, status+" --wait 1m -a wrong", "WRONGPASS")
}
