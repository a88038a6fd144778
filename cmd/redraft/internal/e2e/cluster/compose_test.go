package cluster

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestCompose runs docker-compose.yml with the commands of docs/containers.md. The cluster forms by itself. While clients write, each
// container in turn is killed, and then each is replaced by one with an empty volume. The cluster grows to five nodes, and shrinks again.
// Finally, all containers are removed, and new ones get their volumes. Every node must have all acknowledged writes.
func TestCompose(t *testing.T) { harness.Processes(t, testCompose) }

func testCompose(t *harness.T) {
	t.NeedsRealTime("Docker")
	if os.Getenv("REDRAFT_COMPOSE") != "1" {
		t.Skip("skipped without REDRAFT_COMPOSE=1; make test-compose sets it, and needs Docker")
	}
	for _, name := range []string{"docker", "docker-compose"} {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("skipped: %s is missing", name)
		}
	}
	if out, err := exec.Command("docker", "version").CombinedOutput(); err != nil {
		t.Skipf("skipped: Docker is not running: %s", out)
	}
	c := newComposition(t)
	c.step("formed", func() { c.compose("up", "-d") })
	if warnings := regexp.MustCompile(`.*level=(warning|error).*`).FindAllString(c.compose("logs", "--no-color"), -1); warnings != nil {
		t.Logf("the first start has logged:\n%s", strings.Join(warnings, "\n")) // an overloaded machine causes some
	}
	for _, url := range c.consoles {
		harness.ExpectConsolePage(t, url, 200, c.consoles...)
	}
	w := harness.StartWriters(c.nodes, 3)
	for i, p := range c.nodes {
		c.step(p.Name+" killed and started", func() { c.killAndStart(i, w) })
	}
	for i, p := range c.nodes {
		c.step(p.Name+" replaced", func() { c.replace(i, w) })
	}
	c.step("scaled to five and back", func() { c.scale(w) })
	w.Stop(t)
	t.Logf("%d writes acknowledged, %d unknown", w.Count(), w.Unknown.Load())
	c.verify(w)
	c.step("down and up", func() {
		c.compose("down")
		for _, p := range slices.Backward(c.nodes) { // so that they are likely to get each other's addresses
			c.compose("up", "-d", p.Name)
		}
	})
	c.verify(w)
}

// composition runs docker-compose.yml with its own project name and ports.
type composition struct {
	t         *harness.T
	project   string
	env       []string
	nodes     []*harness.Node // the test connects to these nodes, but does not start them
	consoles  []string        // their URLs
	clusterID string
}

func newComposition(t *harness.T) *composition {
	t.Helper()
	c := &composition{t: t, project: "redrafttest" + strconv.Itoa(os.Getpid())}
	image := c.project + ":test"
	c.env = append(os.Environ(), "COMPOSE_PROJECT_NAME="+c.project, "COMPOSE_HTTP_TIMEOUT=300", "REDRAFT_IMAGE="+image,
		"REDRAFT_CLUSTER_SECRET=", "REDRAFT_PASSWORD=", "REDRAFT_REPLACE_TIMEOUT=10000")
	for i, port := range t.FreePorts(3) {
		httpPort := t.FreePort()
		c.env = append(c.env, fmt.Sprintf("REDRAFT_PORT%d=%d", i+1, port), fmt.Sprintf("REDRAFT_HTTP_PORT%d=%s", i+1, httpPort))
		c.consoles = append(c.consoles, "http://127.0.0.1:"+httpPort+"/")
		c.nodes = append(c.nodes, &harness.Node{T: t, Name: "node" + strconv.Itoa(i+1), Addr: "127.0.0.1:" + strconv.Itoa(port)})
	}
	c.run("make", "image", "IMAGE="+image)
	t.Cleanup(func() {
		if t.Failed() {
			for _, p := range c.nodes {
				t.Log(p.Ask("RAFT", "MEMBERS"))
			}
			t.Log(c.try("docker-compose", "logs", "--no-color", "--tail", "40"))
		}
		_, _ = c.try("docker-compose", "down", "-v", "--timeout", "5")
		_, _ = c.try("docker", "rmi", image)
	})
	return c
}

// try runs a program in the top directory of the repository.
func (c *composition) try(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = harness.Repository, c.env
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (c *composition) run(name string, args ...string) string {
	c.t.Helper()
	out, err := c.try(name, args...)
	if err != nil {
		c.t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return out
}

func (c *composition) compose(args ...string) string { return c.run("docker-compose", args...) }

func (c *composition) container(i int) string { return c.compose("ps", "-a", "-q", c.nodes[i].Name) }

// step does something, and waits until the three nodes are healthy, and are the only members of the cluster that they created.
func (c *composition) step(name string, do func()) {
	began := time.Now()
	do()
	for i, p := range c.nodes {
		c.awaitHealthy(c.container(i))
		c.awaitMembers(p.Ready(), len(c.nodes))
		id, err := p.Status("cluster_id")
		if c.clusterID == "" {
			c.clusterID = id
		}
		if err != nil || id != c.clusterID {
			c.t.Fatalf("%s: %s belongs to the cluster %s, not to %s (%v)", name, p.Name, id, c.clusterID, err)
		}
	}
	c.t.Logf("%s: %v", name, time.Since(began).Round(time.Second))
}

// await is like Eventually, for things that take as long as replace-timeout.
func (c *composition) await(what string, f func() error) {
	c.t.Helper()
	if err := redistest.Poll(4*redistest.Timeout, f); err != nil {
		c.t.Fatalf("timed out waiting for %s: %v", what, err)
	}
}

func (c *composition) awaitHealthy(container string) {
	c.await("a container to be healthy", func() error {
		if state := c.run("docker", "inspect", "--format", "{{.State.Health.Status}}", container); state != "healthy" {
			return errors.New(state)
		}
		return nil
	})
}

// awaitMembers waits until a node knows n members, all of them voters.
func (c *composition) awaitMembers(p *harness.Node, n int) {
	c.await(fmt.Sprintf("%s to know %d members", p.Name, n), func() error {
		ids, voters, err := p.MemberIDs()
		if err == nil && (len(ids) != n || voters != n) {
			err = fmt.Errorf("there are %d, and %d voters", len(ids), voters)
		}
		return err
	})
}

func (c *composition) nodeID(i int) string {
	id, err := c.nodes[i].Status("node_id")
	if err != nil {
		c.t.Fatal(err)
	}
	return id
}

// killAndStart kills a container, and starts it again when the others have acknowledged writes. It must be the same member as before.
func (c *composition) killAndStart(i int, w *harness.Writers) {
	id := c.nodeID(i)
	container := c.container(i)
	w.Await(c.t, w.Count()+200)
	c.run("docker", "kill", container)
	w.Await(c.t, w.Count()+200)
	c.run("docker", "start", container)
	c.awaitHealthy(container)
	if c.nodeID(i) != id {
		c.t.Errorf("%s is another member after a restart", c.nodes[i].Name)
	}
}

// replace kills a container, and starts one with an empty volume. The cluster must never have more than three voters.
func (c *composition) replace(i int, w *harness.Writers) {
	name := c.nodes[i].Name
	old := c.nodeID(i)
	other := c.nodes[(i+1)%len(c.nodes)]
	c.run("docker", "kill", c.container(i))
	c.compose("rm", "--stop", "--force", name)
	c.run("docker", "volume", "rm", c.project+"_"+name)
	w.Await(c.t, w.Count()+200)
	c.compose("up", "-d", name)
	c.await("the old member to be removed", func() error {
		ids, voters, err := other.MemberIDs()
		if voters > len(c.nodes) {
			c.t.Fatalf("there are %d voters while %s is replaced", voters, name)
		}
		if err == nil && slices.Contains(ids, old) {
			err = errors.New("it is still there")
		}
		return err
	})
}

// scale adds two nodes, and removes their containers again.
func (c *composition) scale(w *harness.Writers) {
	c.compose("up", "-d", "--scale", "extra=2")
	c.awaitMembers(c.nodes[0], len(c.nodes)+2)
	w.Await(c.t, w.Count()+200)
	c.compose("rm", "--stop", "--force", "-v", "extra")
	w.Await(c.t, w.Count()+200)
}

// verify checks that all nodes have the acknowledged writes.
func (c *composition) verify(w *harness.Writers) {
	for _, p := range c.nodes {
		w.Verify(c.t, p)
	}
}
