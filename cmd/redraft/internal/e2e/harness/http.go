package harness

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// MonitoredNode is like NewNode, but with an HTTP port.
func (t *T) MonitoredNode(name string, args ...string) *Node {
	t.Helper()
	return t.NewNode(name, append([]string{"--http-port", t.FreePort()}, args...)...)
}

// MonitoredCluster starts three voters with HTTP ports, and returns the leader first.
func (t *T) MonitoredCluster(args ...string) []*Node {
	t.Helper()
	nodes := []*Node{t.MonitoredNode("node1", args...).Start()}
	for _, name := range []string{"node2", "node3"} {
		nodes = append(nodes, t.MonitoredNode(name, append([]string{"--join", nodes[0].Addr}, args...)...).Start())
	}
	for _, p := range nodes {
		p.Ready()
	}
	AwaitVoters(t, nodes[0], 3)
	at := Leader(t, nodes)
	nodes[0], nodes[at] = nodes[at], nodes[0]
	return nodes
}

// StartMonitoredSpread starts a sharded cluster of n nodes. The first one has an HTTP port.
func (t *T) StartMonitoredSpread(n int) *SpreadCluster {
	t.Helper()
	args := AvoidElections()
	c := &SpreadCluster{T: t, Args: args, Nodes: []*Node{t.MonitoredNode("node1", args...).Start().Ready()}, Added: 1}
	for range n - 1 {
		c.Add()
	}
	AwaitVoters(t, c.Nodes[0], n)
	c.Spread()
	return c
}

// MonitoredAt returns the address of the HTTP port.
func (p *Node) MonitoredAt() string {
	return "127.0.0.1:" + p.Args[slices.Index(p.Args, "--http-port")+1]
}

// GetPath requests a path from the HTTP port, over a new connection.
func (p *Node) GetPath(path string) (status int, body string, err error) {
	response, err := p.T.HTTP().Get("http://" + p.MonitoredAt() + path)
	if err != nil {
		return 0, "", err
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	return response.StatusCode, string(b), err
}

// AwaitPath waits until a request for path returns wantStatus, and a body that contains wantText.
func (p *Node) AwaitPath(path string, wantStatus int, wantText string) {
	p.T.Helper()
	redistest.Eventually(p.T, fmt.Sprintf("%s of %s to answer %d %q", path, p.Name, wantStatus, wantText), func() error {
		status, body, err := p.GetPath(path)
		if err == nil && (status != wantStatus || !strings.Contains(body, wantText)) {
			err = fmt.Errorf("the answer is %d %.200q", status, body)
		}
		return err
	})
}

// ExpectConsolePage waits until a request for url returns the given status, and a page that contains all of want. It returns the page.
func ExpectConsolePage(t *T, url string, status int, want ...string) (page string) {
	t.Helper()
	redistest.Eventually(t, url, func() error {
		response, err := t.HTTP().Get(url)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()
		body, err := io.ReadAll(response.Body)
		page = html.UnescapeString(string(body))
		if err != nil || response.StatusCode != status {
			return fmt.Errorf("got status %d, %v, want %d:\n%s", response.StatusCode, err, status, page)
		}
		return ContainsEach(page, want...)
	})
	return page
}

// Metrics holds the values of /metrics. A key is a metric's name with its labels but without the prefix "redraft_", such as `keys{db="0"}`.
type Metrics map[string]float64

// ScrapeText returns the text of /metrics.
func (p *Node) ScrapeText() string {
	p.T.Helper()
	status, text, err := p.GetPath("/metrics")
	if err != nil || status != http.StatusOK {
		p.T.Fatalf("/metrics of %s answers %d %q, %v", p.Name, status, text, err)
	}
	return text
}

// Scrape returns the values of /metrics.
func (p *Node) Scrape() Metrics {
	p.T.Helper()
	values := Metrics{}
	for line := range strings.Lines(p.ScrapeText()) {
		if line, isRedraft := strings.CutPrefix(line, "redraft_"); isRedraft {
			name, number, _ := strings.CutLast(line, " ")
			value, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
			if err != nil {
				p.T.Fatal(err)
			}
			values[name] = value
		}
	}
	return values
}

// AwaitMetrics waits until a single scrape has all the values in want, and returns that scrape.
func (p *Node) AwaitMetrics(want Metrics) (got Metrics) {
	p.T.Helper()
	redistest.Eventually(p.T, "the metrics of "+p.Name, func() error {
		got = p.Scrape()
		for name, value := range want {
			if has, ok := got[name]; !ok || has != value {
				return fmt.Errorf("%s is %v (present: %v), want %v", name, has, ok, value)
			}
		}
		return nil
	})
	return got
}
