//go:build linux

package deployed

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

var downFor = flag.Duration("down-for", 6*time.Minute, "how long a pod stays down during a rollout")

// TestRolloutWithPodDown: a rollout must not stop a second pod, however long the first one is down.
func TestRolloutWithPodDown(t *testing.T) { onCluster(t, testRolloutWithPodDown) }

func testRolloutWithPodDown(t *harness.T) {
	r := newRelease(t)
	r.deploy()
	r.startWriters()
	r.quickStep("roll out with one pod down", func() {
		uncordon := cordon(t, r.field("pod/redraft-0", ".spec.nodeName"))
		r.kubectl("delete pod redraft-0")
		r.awaitPods(1, "Pending")
		survivors := func() string {
			return r.kubectl("get pods redraft-1 redraft-2 --ignore-not-found --output jsonpath={..metadata.uid}")
		}
		before := survivors()
		r.begin("config.maxclients=777")
		time.Sleep(20 * time.Second)
		pods := r.kubectl("get pods")
		t.Logf("during the rollout:\n%s", pods)
		if strings.Contains(pods, "Terminating") {
			time.Sleep(*downFor)
		}
		if survivors() != before {
			t.Errorf("a second pod was stopped:\n%s", r.kubectl("get pods"))
		}
		uncordon()
		r.awaitHealthy()
	})
	r.stopWriters()
	for _, pod := range []string{"redraft-0", "redraft-1", "redraft-2"} {
		r.pod(pod).AwaitInfo("maxclients", "777")
	}
}

// TestRolloutRightAfterStart: a mistake breaks only one pod, even if the others have only just become ready.
func TestRolloutRightAfterStart(t *testing.T) { onCluster(t, testRolloutRightAfterStart) }

func testRolloutRightAfterStart(t *harness.T) {
	r := newRelease(t)
	r.begin()
	r.kubectl("rollout status statefulset redraft --timeout " + patience.String())
	r.begin("config.no-such-parameter=1")
	time.Sleep(25 * time.Second)
	if pods := r.kubectl("get pods"); strings.Count(pods, "1/1     Running") != 2 {
		t.Errorf("two pods should be ready:\n%s", pods)
	}
}

// TestRolloutAfterMistake: a corrected upgrade must finish by itself, whether the mistake has broken one pod or all of them.
func TestRolloutAfterMistake(t *testing.T) { onCluster(t, testRolloutAfterMistake) }

func testRolloutAfterMistake(t *harness.T) {
	r := newRelease(t)
	r.begin("config.no-such-parameter=1")
	await(t, "the pods to crash", func() error {
		_, err := r.tryKubectl("", "wait", "--for=jsonpath={.status.containerStatuses[0].lastState.terminated.exitCode}=1", "--timeout=1s",
			"pod/redraft-0", "pod/redraft-1", "pod/redraft-2")
		return err
	})
	r.begin("config.no-such-parameter=null") // with --wait, Helm would give up at the sight of the old pods
	r.awaitHealthy()
	r.startWriters()

	breakImage := func() {
		r.begin("image.tag=missing", "image.pullPolicy=Never")
		r.awaitPods(1, "ErrImageNeverPull")
	}
	r.quickStep("recover from a bad image in one pod", func() {
		breakImage()
		r.deploy()
	})
	r.step("recover from a bad image in all pods", func() {
		breakImage()
		r.kubectl("delete pod redraft-0 redraft-1 --wait=false")
		r.awaitPods(3, "ErrImageNeverPull")
		began := time.Now()
		r.begin()
		r.awaitWrites()
		t.Logf("writes resumed %v after the corrected upgrade had begun", time.Since(began).Round(time.Second))
		r.awaitHealthy()
	})
	r.stopWriters()
	r.deploy()
	if out := r.kubectl("get roles,jobs --output name"); out != "" {
		t.Errorf("an upgrade of healthy pods has left these objects:\n%s", out)
	}
}
