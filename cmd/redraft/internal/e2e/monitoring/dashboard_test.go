package monitoring

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// promtool runs Prometheus' tool, and fails the test if that finds a problem.
func promtool(t *harness.T, stdin string, args ...string) {
	t.Helper()
	harness.RequirePrograms(t, "promtool")
	out, errs, status := t.Inspect([]byte(stdin), "promtool", args...)
	if status != 0 {
		t.Errorf("promtool %s:\n%s%s", strings.Join(args, " "), out, errs)
	}
}

// TestMetricNames: a leader must serve every metric that the alerts, the dashboard and the docs name. The names must follow the
// conventions of Prometheus.
func TestMetricNames(t *testing.T) { harness.Simulated(t, testMetricNames) }

func testMetricNames(t *harness.T) {
	lead := t.MonitoredCluster("--heartbeat-timeout", "1000", "--backup-dir", t.TempDir(), "--archive-dir", t.TempDir(),
		"--availability-zone", "a", "--machine-name", "m", "--backup-url", "s3://backups/prod",
		"--backup-endpoint", "http://127.0.0.1:"+t.FreePort())[0]
	cert, key := authority.New(t).Issue(authority.Leaf{Name: "node"})
	lead.Must("CONFIG", "SET", "tls-cert-file", cert, "tls-key-file", key, "tls-auth-clients", "no", "tls-port", t.FreePort())
	lead.Must("SET", "key", "value")
	single := awaitReports(lead)
	spread := t.StartMonitoredSpread(1).Nodes[0].ScrapeText()
	if strings.Contains(single, "redraft_group_") {
		t.Error("a cluster that is not spread has metrics of data groups")
	}
	lead.MustAll("FLUSHALL", "REPLICAOF 127.0.0.1 "+t.FreePort())
	migrating := lead.ScrapeText()
	text := single + spread + migrating
	names := regexp.MustCompile(`\b(redraft|process|go)_[a-z_]+`)
	for file, least := range map[string]int{
		"docs/deploy/alerts.yml": 15, "docs/deploy/grafana.json": 40, "docs/reference/metrics.md": 60, "docs/monitoring.md": 1,
		"docs/alerts.md": 1,
	} {
		found := names.FindAllString(t.ReadRepository(file), -1)
		if len(found) < least {
			t.Errorf("%s names only %d metrics", file, len(found))
		}
		for _, name := range found {
			isSeries := strings.Contains(text, "\n"+name+" ") || strings.Contains(text, "\n"+name+"{")
			if !isSeries && !(strings.HasSuffix(file, ".md") && strings.Contains(text, "# TYPE "+name+" histogram")) {
				t.Errorf("%s names %s, which /metrics does not have", file, name)
			}
		}
	}
	promtool(t, single, "check", "metrics")
	promtool(t, spread, "check", "metrics")
	promtool(t, migrating, "check", "metrics")
}

// awaitReports returns the text of a leader's /metrics when a follower has reported its status.
func awaitReports(p *harness.Node) (text string) {
	redistest.Eventually(p.T, "a report of a follower", func() error {
		text = p.ScrapeText()
		if !strings.Contains(text, "redraft_raft_follower_lag_entries{") {
			return errors.New("it has not happened yet")
		}
		return nil
	})
	return text
}

// TestAlertRules: the example configuration and its rules must be valid, and each alert must have a test that passes and a line in the
// docs.
func TestAlertRules(t *testing.T) { harness.Simulated(t, testAlertRules) }

func testAlertRules(t *harness.T) {
	deploy := harness.Repository + "/docs/deploy/"
	tests, page := t.ReadRepository("docs/deploy/alerts_test.yml"), t.ReadRepository("docs/alerts.md")
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(t.ReadRepository("docs/deploy/alerts.yml"), -1) {
		if !strings.Contains(tests, `alertname="`+m[1]+`"`) || !strings.Contains(page, "\n| "+m[1]+" |") {
			t.Errorf("the alert %s needs a test in alerts_test.yml and a line in alerts.md", m[1])
		}
	}
	promtool(t, "", "check", "config", deploy+"prometheus.yml")
	promtool(t, "", "check", "rules", deploy+"alerts.yml")
	promtool(t, "", "test", "rules", deploy+"alerts_test.yml")
}

// TestDashboard: the panels must fill Grafana's grid without overlapping, and their queries must be valid.
func TestDashboard(t *testing.T) { harness.Simulated(t, testDashboard) }

func testDashboard(t *harness.T) {
	const columns = 24
	var dashboard struct {
		Panels []struct {
			Type, Title string
			GridPos     struct{ X, Y, W, H int }
			Targets     []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(t.ReadRepository("docs/deploy/grafana.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	variables := strings.NewReplacer("$__rate_interval", "1m", "$job", "redraft", "$instance", ".*")
	rules := "groups:\n- name: dashboard\n  rules:\n"
	x, y := 0, 0
	for _, p := range dashboard.Panels {
		if at := p.GridPos; at.X != x || at.Y != y || x+at.W > columns {
			t.Fatalf("the panel %q is at %+v, but the next free place is at %d, %d", p.Title, at, x, y)
		}
		x += p.GridPos.W
		if x == columns {
			x = 0
			y += p.GridPos.H
		}
		if p.Type != "row" && len(p.Targets) == 0 {
			t.Errorf("the panel %q has no query", p.Title)
		}
		for _, target := range p.Targets {
			query := variables.Replace(target.Expr)
			if strings.Contains(query, "$") {
				t.Errorf("the panel %q uses an unknown variable: %s", p.Title, query)
			}
			rules += fmt.Sprintf("  - record: query%d\n    expr: %q\n", len(rules), query)
		}
	}
	promtool(t, "", "check", "rules", t.WriteFile("queries.yml", rules))
}
