//go:build linux

package kubernetes

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestChartPods runs the pods of the chart as containers. While clients write, an upgrade restarts them all, one loses its volume, and
// the cluster grows and shrinks. Then the password changes. The steps are those of docs/kubernetes.md. No acknowledged write may be lost.
func TestChartPods(t *testing.T) {
	harness.Alone(t, func(t *harness.T) { newRelease(t, "").run() })
}

// TestChartPodsWithTLS does the same with TLS, and with a password that has odd characters.
func TestChartPodsWithTLS(t *testing.T) {
	harness.Alone(t, func(t *harness.T) {
		r := newRelease(t, fmt.Sprintf("tls: {enabled: true, existingSecret: certificate}\nauth: {password: %q}\n", oddPassword))
		ca := authority.New(t)
		r.certificate = tlsSecret(t, ca)
		r.tls, _, _ = harness.SecureClient(t, ca)
		r.run()
	})
}

// release is an installation of the chart whose pods run.
type release struct {
	t           *harness.T
	helm        *helm
	kubelet     *kubelet
	values      string      // of the installation
	certificate secretData  // nil without TLS
	tls         *tls.Config // for clients; nil without TLS
	objects     *objects    // of the latest upgrade
	pods        []*pod
	nodes       []*harness.Node // a client of each pod
}

func newRelease(t *harness.T, values string) *release {
	subnet := netip.MustParsePrefix(fmt.Sprintf("198.51.100.%d/28", os.Getpid()%16*16)) // a concurrent run probably gets a different network
	return &release{t: t, helm: newHelm(t), kubelet: newKubelet(t, subnet), values: "serviceMonitor: {enabled: true}\n" + values}
}

func (r *release) run() {
	t := r.t
	r.upgrade(r.values)
	w := harness.StartWriters(r.nodes, 3)
	awaitWrites := func() { w.Await(t, w.Count()+100) }
	awaitWrites()
	r.upgrade("config: {maxclients: 777}")
	r.restartAll(awaitWrites)
	r.emptyFirstPod()
	r.growAndShrink()
	awaitWrites()
	w.Stop(t)
	t.Logf("%d writes acknowledged, %d unknown", w.Count(), w.Unknown.Load())
	r.changePassword()
	for i, node := range r.nodes {
		w.Verify(t, node)
		node.AwaitInfo("maxclients", "777")
		r.checkPorts(r.pods[i])
	}
	r.redraft("status", "--wait=1m")
}

// restartAll replaces the pods in the order of a rolling update. It calls the function meanwhile while a pod is away.
func (r *release) restartAll(meanwhile func()) {
	for _, p := range slices.Backward(r.pods) {
		p.stop()
		meanwhile()
		p.start(r.objects)
		p.awaitReady()
	}
}

// growAndShrink spreads the cluster over a fourth pod, and removes the pod again.
func (r *release) growAndShrink() {
	r.upgrade("replicas: 4")
	r.redraft("spread")
	last := r.pods[3]
	r.redraft("drain", last.name)
	last.stop()
	r.pods, r.nodes = r.pods[:3], r.nodes[:3]
	r.redraft("member", "remove", last.name)
	r.upgrade("replicas: 3")
}

func (r *release) changePassword() {
	old := r.objects.password()
	r.nodes[0].MustEventually("CONFIG", "SET", "requirepass", old+"new")
	for _, node := range r.nodes {
		node.Auth = old + "new"
	}
	r.upgrade(fmt.Sprintf("auth: {password: %q, previousPassword: %q}", old+"new", old))
	r.restartAll(func() {})
}

// upgrade adds values, and installs or upgrades the release. It starts the pods that are missing, and waits until all are voters.
func (r *release) upgrade(values string) {
	o := r.helm.apply(values, "--reset-then-reuse-values")
	r.objects, o.secrets["certificate"] = o, r.certificate
	for len(r.pods) < int(*o.set.Spec.Replicas) {
		p := r.kubelet.newPod(o, len(r.pods))
		r.pods, r.nodes = append(r.pods, p), append(r.nodes, r.client(p, o.set.Name, "redis"))
	}
	for _, p := range r.pods {
		p.awaitReady()
	}
	harness.AwaitVoters(r.t, r.nodes[0], len(r.pods))
}

// client returns a client that a port of a Service has led to a pod.
func (r *release) client(p *pod, service, port string) *harness.Node {
	addr := p.name + ":" + r.objects.target(service, port)
	return &harness.Node{T: r.t, Name: p.name, On: p, Addr: addr, TLS: r.tls, Auth: r.objects.password()}
}

// emptyFirstPod gives a pod a new volume. While it is away, another pod must not be safe to stop.
func (r *release) emptyFirstPod() {
	first, second := r.pods[0], r.pods[1]
	first.stop()
	if _, err := second.exec("/redraft", "ping", "--safe-to-stop"); !strings.Contains(fmt.Sprint(err), "not safe to stop") {
		r.t.Errorf("the check of a pod that the majority needs has returned %v", err)
	}
	first.claim = r.t.TempDir()
	first.start(r.objects)
	first.awaitReady()
}

// checkPorts checks that a pod demands the password, names a leader to Sentinel clients, and has metrics where Prometheus looks for them.
func (r *release) checkPorts(p *pod) {
	o := r.objects
	sentinel := r.client(p, o.set.Name+"-sentinel", "sentinel")
	redistest.Eventually(r.t, "Sentinel to name a pod", func() error {
		answer, err := sentinel.Ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
		if !slices.ContainsFunc(r.pods, func(p *pod) bool { return fmt.Sprint(answer) == "["+p.hostname()+" 6379]" }) {
			return fmt.Errorf("got %v and error %v", answer, err)
		}
		return nil
	})
	for _, stranger := range []*harness.Node{sentinel, r.client(p, o.set.Name, "redis")} {
		stranger.Auth = ""
		stranger.ExpectError("NOAUTH", "ROLE")
	}
	e := o.monitor.Spec.Endpoints[0]
	metrics, err := p.get(cmp.Or(e.Scheme, "http"), o.target(o.set.Spec.ServiceName, e.Port), e.Path, redistest.Timeout)
	if err != nil || !strings.Contains(metrics, "redraft_raft_has_leader") {
		r.t.Errorf("%s has no metrics: %v", p.name, err)
	}
}

// redraft runs a subcommand in the first pod. It must succeed.
func (r *release) redraft(args ...string) {
	r.t.Helper()
	out, err := r.pods[0].exec(append([]string{"/redraft"}, args...)...)
	check(r.t, err)
	r.t.Logf("redraft %s:\n%s", strings.Join(args, " "), out)
}
