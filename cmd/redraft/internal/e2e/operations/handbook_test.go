//go:build linux

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

const handbook = "docs/operations.md"

// handbookReader follows docs/operations.md on four hosts.
type handbookReader struct {
	t         *harness.T
	hosts     []*host
	clusterID string          // stands for CLUSTER-ID on the page
	followed  map[string]bool // by heading
}

// follow runs the commands of some sections.
func (r *handbookReader) follow(headings ...string) {
	r.t.Helper()
	for _, s := range pageSteps(r.t, handbook, headings...) {
		r.followed[s.heading] = true
		s.script = "export REDISCLI_AUTH=PASSWORD\n" + strings.ReplaceAll(s.script, "CLUSTER-ID", r.clusterID)
		s.runOn(r.t, r.hosts)
	}
}

// cli runs redis-cli on the first host.
func (r *handbookReader) cli(args string) string {
	r.t.Helper()
	return r.hosts[0].must("REDISCLI_AUTH=PASSWORD redis-cli " + args)
}

// awaitMembers waits until the cluster has so many members, and all of them are voters.
func (r *handbookReader) awaitMembers(n int) {
	r.t.Helper()
	redistest.Eventually(r.t, fmt.Sprint(n, " voters"), func() error {
		if out := r.cli("RAFT MEMBERS"); strings.Count(out, "\nvoter\n1\n") != n || strings.Contains(out, "\nvoter\n0\n") {
			return fmt.Errorf("the members are:\n%s", out)
		}
		return nil
	})
}

// TestOperationsHandbook runs every block of docs/operations.md. Between the sections it causes the trouble that they are about.
func TestOperationsHandbook(t *testing.T) { harness.Processes(t, testOperationsHandbook) }

func testOperationsHandbook(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "make", "curl", "haproxy")
	r := &handbookReader{t: t, hosts: newHosts(t, 4), followed: map[string]bool{}}
	bin := t.TempDir()
	for _, h := range r.hosts { // they share bin/, so only the first `make` has work to do
		h.must("mkdir -p bin /var/lib/redraft; mount --bind " + bin + " bin; mount -t tmpfs -o size=160m,mode=755 disk /var/lib/redraft")
	}
	r.follow("Install")
	r.follow("Configure and secure", "Watch", "Find the leader", "Put HAProxy in front", "Add a node")
	r.awaitMembers(4)
	r.follow("Remove a node")
	r.awaitMembers(3)

	old := regexp.MustCompile(`raft_node_id:(\w+)`).FindStringSubmatch(r.cli("-h 10.0.0.3 INFO raft"))[1]
	r.follow("Replace a node")
	r.awaitMembers(3)
	if members := r.cli("RAFT MEMBERS"); strings.Contains(members, old) {
		t.Errorf("the replaced node %s is still a member:\n%s", old, members)
	}
	r.follow("Restart", "Upgrade", "Back up")
	r.cli("-e FLUSHALL")
	r.follow("Restore")

	r.fillDisks()
	r.follow("Survive a full disk")
	r.loseMajority()
	r.follow("Survive a lost majority")
	r.awaitMembers(3)
	for _, s := range pageSteps(t, handbook, "") {
		if !r.followed[s.heading] {
			t.Errorf("the test does not follow the section %q", s.heading)
		}
	}
}

// fillDisks writes keys of a megabyte until the cluster refuses them.
func (r *handbookReader) fillDisks() {
	r.hosts[0].must(`export REDISCLI_AUTH=PASSWORD
		for i in $(seq 200); do
			reply=$(head -c 1000000 /dev/urandom | redis-cli -x SET cache:$i)
			case $reply in MISCONF*) break ;; esac
		done
		echo "$reply"`, "MISCONF the disks of the nodes are nearly full")
}

// loseMajority destroys the second and the third node, once the first one has all writes.
func (r *handbookReader) loseMajority() {
	r.cli("-e GET greeting")
	r.clusterID = regexp.MustCompile(`raft_cluster_id:(\w+)`).FindStringSubmatch(r.cli("INFO raft"))[1]
	for _, h := range r.hosts[1:3] {
		h.must("systemctl kill --signal=KILL redraft@6379; find /var/lib/redraft/6379 -mindepth 1 -delete")
	}
}

// startHAProxy starts HAProxy with the configuration of the handbook, in front of three nodes on this machine.
func startHAProxy(t *harness.T, nodes []*harness.Node) *harness.Node {
	t.Helper()
	_, text, _ := strings.Cut(pageSteps(t, handbook, "Put HAProxy in front")[0].script, "<<'EOF'\n")
	text, _, _ = strings.Cut(text, "    server ")
	addr, file := "127.0.0.1:"+t.FreePort(), filepath.Join(t.TempDir(), "haproxy.cfg")
	text = strings.Replace(text, ":6380", addr, 1)
	for _, p := range nodes {
		text += "    server " + p.Name + " " + p.Addr + "\n"
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	p := &harness.Node{T: t, Name: "haproxy", Bin: "haproxy", Args: []string{"-db", "-f", file}, Addr: addr, Log: file + ".log"}
	return p.Start().Ready()
}
