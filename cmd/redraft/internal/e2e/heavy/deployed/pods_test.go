//go:build linux

package deployed

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// maxPause is the longest write pause that a step may cause if it leaves a majority running.
const maxPause = 5 * time.Second

// quickStep is like step, for a step that leaves a majority running.
func (r *release) quickStep(name string, f func()) {
	r.t.Helper()
	if pause := r.step(name, f); pause > maxPause {
		r.t.Errorf("%s: writes have paused for more than %v", name, maxPause)
	}
}

// TestEverydayTasks installs the chart, and does what docs/kubernetes.md describes.
func TestEverydayTasks(t *testing.T) { onCluster(t, testEverydayTasks) }

func testEverydayTasks(t *harness.T) {
	r := newRelease(t)
	began := time.Now()
	r.deploy("networkPolicy.enabled=true", "serviceAccount.create=true")
	r.startWriters()
	t.Logf("install: took %v", time.Since(began).Round(time.Second))
	r.helm("test", "redraft")
	r.expectSpread()

	r.quickStep("delete the leader's pod", func() {
		r.kubectl("delete pod " + r.leader())
		r.awaitHealthy()
	})
	r.quickStep("delete two pods at once", func() {
		r.kubectl("delete pod redraft-0 redraft-1")
		r.awaitHealthy()
	})
	r.quickStep("evict a pod", r.evict)
	r.quickStep("restart all pods", func() {
		r.kubectl("rollout restart statefulset redraft")
		r.awaitHealthy()
	})
	r.quickStep("replace a volume", func() {
		r.kubectl("delete pvc data-redraft-1 --wait=false")
		r.kubectl("delete pod redraft-1")
		r.awaitHealthy()
	})
	r.quickStep("grow to five", func() {
		r.deploy("replicas=5")
		harness.AwaitVoters(t, r.service(), 5)
	})
	r.quickStep("shrink to three", func() {
		r.shrinkTo(4)
		r.shrinkTo(3)
		harness.AwaitVoters(t, r.service(), 3)
	})
	r.stopWriters()
}

// TestSharded: a cluster grows onto the volume of a former member, is sharded, restarts, and is drained again.
func TestSharded(t *testing.T) { onCluster(t, testSharded) }

func testSharded(t *harness.T) {
	r := newRelease(t)
	r.deploy()
	r.startWriters()
	r.deploy("replicas=4")
	r.shrinkTo(3)
	r.quickStep("grow and shard", func() {
		r.deploy("replicas=4")
		t.Log(r.redraft("redraft-0", "spread"))
	})
	r.quickStep("restart a sharded cluster", func() { r.deploy("config.maxclients=777") })
	r.quickStep("drain and shrink", func() {
		r.redraft("redraft-0", "drain redraft-3")
		r.shrinkTo(3)
	})
	r.stopWriters()
}

// expectSpread checks that the three pods are in three zones, and know where they are.
func (r *release) expectSpread() {
	seen := map[string]bool{}
	for ordinal := range 3 {
		pod := fmt.Sprint("redraft-", ordinal)
		machine := r.field("pod/"+pod, ".spec.nodeName")
		zone := strings.Replace(machine, "machine", "zone", 1)
		got := r.redraft(pod, "cli CONFIG GET machine-name availability-zone")
		if err := harness.ContainsEach(got, machine, zone); err != nil || seen[zone] {
			r.t.Errorf("%s runs in %s, the pods before it in %v, and it reports %q", pod, zone, seen, got)
		}
		seen[zone] = true
	}
}

// evict drains the leader's machine. Until its pod is back, Kubernetes must refuse to evict another one.
func (r *release) evict() {
	leader := r.leader()
	other := "redraft-0"
	if leader == other {
		other = "redraft-1"
	}
	const flags = " --pod-selector app.kubernetes.io/name=redraft"
	machine, second := r.field("pod/"+leader, ".spec.nodeName"), r.field("pod/"+other, ".spec.nodeName")
	uncordon, uncordonSecond := cordon(r.t, machine), cordon(r.t, second)
	r.kubectl("drain " + machine + flags)
	_, err := r.tryKubectl("", strings.Fields("drain --timeout 3s "+second+flags)...)
	check(r.t, harness.ContainsEach(fmt.Sprint(err), "disruption budget"))
	uncordonSecond()
	uncordon()
	r.awaitHealthy()
}

// shrinkTo removes the last pod, which has the ordinal n.
func (r *release) shrinkTo(n int) {
	last := fmt.Sprint("redraft-", n)
	r.begin(fmt.Sprint("replicas=", n))
	r.kubectl("wait --for delete pod/" + last + " --timeout " + patience.String())
	r.redraft("redraft-0", "member remove "+last)
	r.awaitHealthy()
}

// TestHungPod: Kubernetes restarts a node that hangs after about a minute.
func TestHungPod(t *testing.T) { onCluster(t, testHungPod) }

func testHungPod(t *harness.T) {
	r := newRelease(t)
	r.deploy()
	r.startWriters()
	r.step("the leader hangs", func() {
		pod := r.leader()
		began := time.Now()
		check(t, syscall.Kill(r.pidOf(pod), syscall.SIGSTOP))
		r.kubectl("wait pod/" + pod + " --for jsonpath={.status.containerStatuses[0].restartCount}=1 --timeout 10m")
		took := time.Since(began).Round(time.Second)
		t.Logf("the pod was restarted after %v", took)
		if took > 90*time.Second {
			t.Error("that is too late")
		}
		r.awaitHealthy()
	})
	r.stopWriters()
}

// pidOf returns the process ID of a pod's node. The tests see only the processes of their own cluster.
func (r *release) pidOf(pod string) int {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, file := range files {
		line, _ := os.ReadFile(file)
		if bytes.Contains(line, []byte("--announce-host="+pod+".redraft-nodes."+r.namespace+".")) {
			pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			check(r.t, err)
			return pid
		}
	}
	r.t.Fatalf("%s has no process", pod)
	return 0
}

// TestSentinelReplicas: with the value that the chart's notes recommend, the replicas that Sentinel lists report that role. Clients such as
// ioredis check this.
func TestSentinelReplicas(t *testing.T) { onCluster(t, testSentinelReplicas) }

func testSentinelReplicas(t *harness.T) {
	r := newRelease(t)
	replicas := func() (n int) {
		for ordinal := range 3 {
			info := r.pod(fmt.Sprint("redraft-", ordinal)).Must("INFO", "replication")
			n += strings.Count(fmt.Sprint(info), "role:slave")
		}
		return n
	}
	r.deploy()
	const advice = "--set config.replica-role=slave"
	if n := replicas(); n != 0 || !strings.Contains(r.helm("get", "notes", "redraft"), advice) {
		t.Errorf("by default, %d nodes report that they are replicas, or the notes lack the advice", n)
	}
	r.deploy(strings.Fields(advice)[1])
	if n := replicas(); n != 2 || strings.Contains(r.helm("get", "notes", "redraft"), advice) {
		t.Errorf("with the advice, %d nodes report that they are replicas, or the notes repeat it", n)
	}
}
