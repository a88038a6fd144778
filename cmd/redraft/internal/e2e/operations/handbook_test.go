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

// handbookSteps returns all blocks of the handbook: the guides whose commands operate the cluster of the tutorial.
func handbookSteps(t *harness.T) (steps []pageStep) {
	for _, name := range []string{"operations", "load-balancer", "membership", "upgrading", "backups", "disk-space", "recovery"} {
		steps = append(steps, pageSteps(t, "docs/"+name+".md", "")...)
	}
	return steps
}

// withPassword is the line that the handbook assumes before each block.
const withPassword = "export REDISCLI_AUTH=PASSWORD\n"

// handbookReader follows the handbook on four hosts.
type handbookReader struct {
	t         *harness.T
	hosts     []*host
	clusterID string          // stands for CLUSTER-ID on the page
	followed  map[string]bool // by page and heading
}

// follow runs the commands of some sections.
func (r *handbookReader) follow(page string, headings ...string) {
	r.t.Helper()
	for _, s := range pageSteps(r.t, page, headings...) {
		r.followed[s.page+s.heading] = true
		s.script = withPassword + strings.ReplaceAll(s.script, "CLUSTER-ID", r.clusterID)
		s.runOn(r.t, r.hosts)
	}
}

// cli runs redis-cli on the first host.
func (r *handbookReader) cli(args string) string {
	r.t.Helper()
	return r.hosts[0].must("REDISCLI_AUTH=PASSWORD redis-cli " + args)
}

// awaitMembers waits until the cluster has the given number of members, and all of them are voters.
func (r *handbookReader) awaitMembers(n int) {
	r.t.Helper()
	redistest.Eventually(r.t, fmt.Sprint(n, " voters"), func() error {
		if out := r.cli("RAFT MEMBERS"); strings.Count(out, "\nvoter\n1\n") != n || strings.Contains(out, "\nvoter\n0\n") {
			return fmt.Errorf("the members are:\n%s", out)
		}
		return nil
	})
}

// TestOperationsHandbook runs every block of the handbook. Between the sections it causes the trouble that they are about.
func TestOperationsHandbook(t *testing.T) { harness.Processes(t, testOperationsHandbook) }

func testOperationsHandbook(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "make", "curl", "haproxy")
	r := &handbookReader{t: t, hosts: newHosts(t, 4), followed: map[string]bool{}}
	bin := t.TempDir()
	for _, h := range r.hosts { // they share bin/, so only the first `make` has work to do
		h.must("mkdir -p bin /var/lib/redraft; mount --bind " + bin + " bin; mount -t tmpfs -o size=160m,mode=755 disk /var/lib/redraft")
	}
	r.follow("docs/tutorial.md", "1.")
	for _, s := range pageSteps(t, "docs/tutorial.md", "2.", "3.", "4.") {
		s.runOn(t, r.hosts[:3])
	}
	r.follow("docs/operations.md", "Find the leader", "Change a parameter", "Restart", "Watch")
	r.follow("docs/load-balancer.md", "Use the leader")
	r.follow("docs/membership.md", "List the nodes", "Add a node")
	r.awaitMembers(4)
	r.follow("docs/membership.md", "Demote or promote a node", "Remove a node")
	r.awaitMembers(3)

	old := regexp.MustCompile(`raft_node_id:(\w+)`).FindStringSubmatch(r.cli("-h 192.0.2.3 INFO raft"))[1]
	r.replaceInPlace()
	r.awaitMembers(3)
	if members := r.cli("RAFT MEMBERS"); strings.Contains(members, old) {
		t.Errorf("the replaced node %s is still a member:\n%s", old, members)
	}
	r.follow("docs/upgrading.md", "Upgrade each node")
	r.follow("docs/backups.md", "Take a backup")
	r.cli("-e FLUSHALL")
	r.follow("docs/backups.md", "Restore a backup")

	r.fillDisks()
	r.follow("docs/disk-space.md", "What to do")
	r.loseMajority()
	r.follow("docs/recovery.md", "Too few voters are left")
	r.awaitMembers(3)
	r.hosts[3].must("find /var/lib/redraft/6379 -mindepth 1 -delete; systemctl start redraft@6379")
	r.follow("docs/membership.md", "Replace a node")
	r.awaitMembers(3)
	for _, s := range handbookSteps(t) {
		if !r.followed[s.page+s.heading] {
			t.Errorf("the test does not follow the section %q of %s", s.heading, s.page)
		}
	}
}

// replaceInPlace follows the section whose second block keeps running until the third has started the new node.
func (r *handbookReader) replaceInPlace() {
	steps := pageSteps(r.t, "docs/membership.md", "At the same address")
	stop, replace, start := steps[0], steps[1], steps[2]
	r.followed[stop.page+stop.heading] = true
	await := func(texts ...string) {
		redistest.Eventually(r.t, "the output of "+replace.script, func() error {
			return hasInOrder(r.hosts[0].must("cat /run/replace.log"), texts)
		})
	}
	stop.runOn(r.t, r.hosts)
	r.hosts[0].must("exec >/run/replace.log 2>&1; (" + withPassword + replace.script + "echo succeeded) &")
	await(replace.output...)
	start.runOn(r.t, r.hosts)
	await("succeeded")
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
	_, text, _ := strings.Cut(pageSteps(t, "docs/load-balancer.md", "Use the leader")[0].script, "<<'EOF'\n")
	text, _, _ = strings.Cut(text, "    server ")
	addr := "127.0.0.1:" + t.FreePort()
	file := filepath.Join(t.TempDir(), "haproxy.cfg")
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
