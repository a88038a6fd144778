package program

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// newDev returns the process of `redraft dev`, and its three nodes. The test connects to the nodes, but `redraft dev` starts
// them.
func newDev(t *harness.T, args ...string) (dev *harness.Node, nodes []*harness.Node) {
	t.Helper()
	t.NeedsRealTime("the processes that dev starts")
	first := t.FreePorts(3)[0]
	dir := t.TempDir()
	dev = &harness.Node{T: t, Name: "dev", Bin: t.Program(), Log: filepath.Join(dir, "dev.log"),
		Args: append([]string{"dev", "--nodes", "3", "--port", strconv.Itoa(first), "--dir", filepath.Join(dir, "nodes")}, args...)}
	for i := range 3 {
		name := "node" + strconv.Itoa(i+1)
		nodes = append(nodes, &harness.Node{T: t, Name: name, Parent: dev, Addr: "127.0.0.1:" + strconv.Itoa(first+i),
			Log: filepath.Join(dir, "nodes", name+".log")})
	}
	return dev, nodes
}

// TestDev: `redraft dev` must run three nodes, stop all of them after one signal, and start them again from the same directory.
// If one node is killed, the others must keep running. An emptied node must return to them.
func TestDev(t *testing.T) { harness.Processes(t, testDev) }

func testDev(t *harness.T) {
	dev, nodes := newDev(t)
	dev.Start()
	for _, p := range nodes {
		p.Ready()
	}
	harness.AwaitVoters(t, nodes[0], 3)
	redistest.Eventually(t, "dev to be ready", dev.Logs("try: redis-cli -p "+nodes[0].Port()+" SET greeting hello"))
	nodes[1].Must("SET", "key", "value")
	dev.Stop()
	for _, line := range []string{"node1 | ", "node3 | ", "dev   | " + t.Program() + " --port"} {
		if !strings.Contains(dev.LogText(), line) {
			t.Errorf("the output of dev lacks %q:\n%s", line, dev.LogText())
		}
	}

	dev.Start()
	for _, p := range nodes {
		p.Ready()
		p.Expect([]string{"key"}, []string{"value"})
	}
	lead := harness.Leader(t, nodes)
	killChild(t, dev, nodes[lead])
	rest := []*harness.Node{nodes[(lead+1)%3], nodes[(lead+2)%3]}
	harness.Leader(t, rest)
	rest[0].Expect([]string{"key"}, []string{"value"})
	redistest.Eventually(t, "the message of dev that a node has ended", func() error {
		if !strings.Contains(dev.LogText(), "start it again with: "+t.Program()+" --port "+nodes[lead].Port()) {
			return errors.New("it has not happened yet")
		}
		return nil
	})
	dev.Stop()
	emptyFirstOfDev(t, dev, nodes)
}

// emptyFirstOfDev empties the node that has no --join, and starts `redraft dev` again. Then it empties that node while the others run, and
// starts it with the line that dev has printed.
func emptyFirstOfDev(t *harness.T, dev *harness.Node, nodes []*harness.Node) {
	first := nodes[0]
	first.RemoveDir()
	dev.Args = append(dev.Args, "--http-port", "0") // another test may take the default port while the node is down
	dev.AsInProduction().Start()
	harness.ExpectNoWriteAlone(first, nodes[1])
	first.Expect([]string{"key"}, []string{"value"})
	harness.AwaitVoters(t, first, 3)
	if log := dev.LogText(); strings.Index(log, "node1 | ") < strings.Index(log, "is the leader") {
		t.Errorf("the emptied node has started before the others had a leader:\n%s", log)
	}

	const advice = "start it again with: "
	killChild(t, dev, first)
	redistest.Eventually(t, "the line for the first node", dev.Logs(advice))
	_, line, _ := strings.Cut(dev.LogText(), advice+t.Program())
	line, _, _ = strings.Cut(line, "\n")
	first.RemoveDir()
	first.Args = strings.Fields(line)
	harness.ExpectNoWriteAlone(first.AsInProduction().Start(), nodes[1])
	first.Expect([]string{"key"}, []string{"value"})
	harness.AwaitVoters(t, first, 3)
	dev.Stop()
}

// killChild kills a node that `redraft dev` runs.
func killChild(t *harness.T, dev, node *harness.Node) {
	t.Helper()
	if err := syscall.Kill(childPid(t, dev, node), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

// childPid asks a node that `redraft dev` runs for its process id.
func childPid(t *harness.T, dev, node *harness.Node) int {
	t.Helper()
	for line := range strings.SplitSeq(node.Must("INFO", "server").(string), "\r\n") {
		if text, ok := strings.CutPrefix(line, "process_id:"); ok {
			pid, err := strconv.Atoi(text)
			if err != nil || pid == dev.Pid() {
				t.Fatalf("INFO has the process_id %s, want that of a child of dev", text)
			}
			return pid
		}
	}
	t.Fatal("INFO has no process_id")
	return 0
}

// TestDevQuotesCommands: a shell must read the command that dev prints as the arguments that the node has.
func TestDevQuotesCommands(t *testing.T) { harness.Processes(t, testDevQuotesCommands) }

func testDevQuotesCommands(t *harness.T) {
	dir := filepath.Join(t.TempDir(), "today's $data")
	dev, nodes := newDev(t, "--nodes", "1", "--dir", dir, "--", "--logfile", "")
	dev.Start()
	nodes[0].Ready()
	dev.Stop()
	_, line, _ := strings.Cut(dev.LogText(), "dev   | "+t.Program())
	line, _, _ = strings.Cut(line, "\n")
	words, errs, _ := t.Execute(nil, "sh", "-c", "printf '<%s>'"+line)
	if err := harness.ContainsEach(words, "<--dir><"+dir+"/node1>", "<--logfile><>"); err != nil {
		t.Errorf("%v\n%s", err, errs)
	}
}

// TestDevRefused: if one node cannot start, `redraft dev` must stop all nodes and exit.
func TestDevRefused(t *testing.T) { harness.Processes(t, testDevRefused) }

func testDevRefused(t *harness.T) {
	dev, nodes := newDev(t)
	port, _ := strconv.Atoi(nodes[2].Port())
	l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port+config.ClusterPortOffset))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dev.Start()
	status := dev.Wait()
	if said := dev.LogText(); status == 0 || !strings.Contains(said, "node3 | redraft: ") || !strings.Contains(said, "\nredraft: dev: node3") {
		t.Errorf("dev must exit with an error that names node3, got %v\n%s", status, said)
	}
	for _, p := range nodes[:2] {
		if c, err := p.Connect(); err == nil {
			c.Close()
			t.Errorf("%s is still running", p.Name)
		}
	}
	for _, args := range [][]string{{"dev", "--nodes", "0"}, {"dev", "extra"}, {"dev", "--no-such"}} {
		_, errs, status := t.Redraft(args...)
		if status != 1 || strings.Count(errs, "\n") != 1 {
			t.Errorf("%q: status %d\n%s", args, status, errs)
		}
	}
}

// TestDevOnForeignPort: if another cluster has one of its ports, `redraft dev` must start no node, because the node could join the cluster.
func TestDevOnForeignPort(t *testing.T) { harness.Processes(t, testDevOnForeignPort) }

func testDevOnForeignPort(t *harness.T) {
	for _, taken := range []int{0, 2} {
		dev, nodes := newDev(t, "--spread")
		other, _ := newDev(t, "--nodes", "1", "--port", nodes[taken].Port())
		other.Start()
		redistest.Eventually(t, "the other cluster", other.Logs("| ready"))
		dev.Start()
		status := dev.Wait()
		said := dev.LogText()
		if status != 1 || strings.Count(said, "\n") != 1 || !strings.Contains(said, nodes[taken].Addr+" is in use") {
			t.Errorf("dev must only say that %s is in use, got status %d and\n%s", nodes[taken].Addr, status, said)
		}
		other.Stop()
	}
}

// TestPing: `redraft ping` must succeed only for a node that is running and belongs to a cluster.
func TestPing(t *testing.T) { harness.Simulated(t, testPing) }

func testPing(t *harness.T) {
	port := t.FreePorts(1)[0]
	_, errs, status := t.Redraft("ping", "--port", strconv.Itoa(port))
	if status != 1 || strings.Count(errs, "\n") != 1 {
		t.Errorf("ping without a node: status %d\n%s", status, errs)
	}
	lonely := t.NewNode("lonely", "--join", "127.0.0.1:"+strconv.Itoa(port)).Start()
	redistest.Eventually(t, "the node to start", func() error {
		_, err := lonely.Ask("ECHO", "x")
		if err != nil && strings.HasPrefix(err.Error(), "LOADING") {
			return nil
		}
		return err
	})
	_, errs, status = t.Redraft("ping", "--port", lonely.Port())
	if status != 1 || !strings.Contains(errs, "LOADING") {
		t.Errorf("ping of a node that has not joined: status %d\n%s", status, errs)
	}
	t.ExpectRun(1, "ping -p "+lonely.Port(), "another node cannot be reached")
	if role, err := lonely.Ask("INFO", "replication"); err != nil || strings.Contains(role.(string), "role:master") ||
		strings.Contains(role.(string), "master_link_status:up") {
		t.Errorf("INFO replication of a node that has not joined: %v, %v", role, err)
	}
	lonely.Stop() // the node is still trying to join
	p := t.NewNode("node", "--requirepass", "pass").Start().Ready()
	out, errs, status := t.Redraft("ping", "--port", p.Port())
	if status != 0 || out != "PONG\n" {
		t.Errorf("ping of a node with a password: status %d\n%s", status, errs)
	}
	// -p and -a are the flags of redis-cli.
	t.ExpectRun(0, "ping -p "+p.Port()+" -a pass --ready", "READY")
	t.ExpectRun(1, "ping -p "+p.Port()+" -a wrong", "WRONGPASS")
	t.ExpectRun(0, "ping --ready -u redis://default:pass@"+p.Addr, "READY")
	t.ExpectRun(1, "ping -u redis://wrong@"+p.Addr, "WRONGPASS")
	t.ExpectRun(1, "top -p "+p.Port()+" -a pass", "not a terminal")
}

func TestDevSpread(t *testing.T) { harness.Processes(t, testDevSpread) }

func testDevSpread(t *harness.T) {
	harness.SkipIfShort(t)
	dev, nodes := newDev(t, append([]string{"--spread", "--"}, harness.AvoidElections()...)...)
	dev.Start()
	redistest.Eventually(t, "RAFT SPREAD", dev.Logs("the slots are being spread"))
	c := &harness.SpreadCluster{T: t, Nodes: nodes}
	c.Settle()
	if groups := c.Groups(); len(groups) != 4 {
		t.Errorf("the groups are %v", groups)
	}
	dev.Stop()
}

// TestDevHTTP: `redraft dev` must give its nodes HTTP ports and list their consoles in its table. A node whose port is taken must run
// without one.
func TestDevHTTP(t *testing.T) { harness.Processes(t, testDevHTTP) }

func testDevHTTP(t *harness.T) {
	first := t.FreePorts(3)[0]
	taken, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(first+1))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	dev, nodes := newDev(t, "--http-port", strconv.Itoa(first))
	dev.Start()
	for i, p := range nodes {
		p.Args = []string{"--http-port", strconv.Itoa(first + i)}
		p.Ready()
	}
	nodes[0].AwaitPath("/readyz", http.StatusOK, "ready")
	nodes[2].AwaitPath("/readyz", http.StatusOK, "ready")
	redistest.Eventually(t, "dev to be ready", dev.Logs("dev   | ready. "))
	beforeReady, _, _ := strings.Cut(dev.LogText(), "dev   | ready. ")
	rows := []string{"dev | NODE PORT PID CONSOLE\n"}
	for i, console := range []string{"http://" + nodes[0].MonitoredAt() + "/", "-", "http://" + nodes[2].MonitoredAt() + "/"} {
		rows = append(rows, fmt.Sprintf("dev | %s %s %d %s\n", nodes[i].Name, nodes[i].Port(), childPid(t, dev, nodes[i]), console))
	}
	if err := harness.ContainsEach(regexp.MustCompile(" +").ReplaceAllString(beforeReady, " "), rows...); err != nil {
		t.Errorf("the table of nodes: %v", err)
	}
	dev.Stop()
	for _, line := range []string{"node3 serves http://" + nodes[2].MonitoredAt() + "/", "node2 runs without an HTTP port"} {
		if !strings.Contains(dev.LogText(), line) {
			t.Errorf("the output of dev lacks %q:\n%s", line, dev.LogText())
		}
	}
}

// TestDevTLS: `redraft dev --tls-port` must give each node a TLS port.
func TestDevTLS(t *testing.T) { harness.Processes(t, testDevTLS) }

func testDevTLS(t *harness.T) {
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "dev"})
	dev, nodes := newDev(t, "--tls-port", fmt.Sprint(t.FreePorts(3)[0]), "--",
		"--tls-cert-file", cert, "--tls-key-file", key, "--tls-auth-clients", "no")
	dev.Start()
	for _, p := range nodes {
		p.Ready()
		words := strings.Fields(fmt.Sprint(p.Must("CONFIG", "GET", "tls-port")))
		port := strings.TrimRight(words[len(words)-1], "]")
		out, errs, status := t.Redraft("ping", "--tls", "--cacert", ca.File, "--port", port)
		if status != 0 {
			t.Errorf("redraft ping of %s at the TLS port %s failed: %q %q", p.Name, port, out, errs)
		}
	}
	dev.Stop()
}
