//go:build linux

package deployed

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// release is the Helm release "redraft", in a namespace of its own.
type release struct {
	t         *harness.T
	namespace string
	version   version     // for the next installation or upgrade
	tls       *tls.Config // for clients; nil without TLS
	password  string

	writers *harness.Writers // nil before startWriters
}

// newRelease creates the namespace. It admits only pods that meet Kubernetes' strictest security standard.
func newRelease(t *harness.T) *release {
	r := &release{t: t, namespace: fmt.Sprint("test-", time.Now().Unix()), version: currentVersion(t)}
	run(t, "kubectl", "create", "namespace", r.namespace)
	run(t, "kubectl", "label", "namespace", r.namespace, "pod-security.kubernetes.io/enforce=restricted")
	t.Cleanup(func() {
		if t.Failed() {
			r.logState()
		}
		run(t, "kubectl", "delete", "namespace", r.namespace, "--wait=false")
		if !*released { // its last pods would take five minutes
			r.awaitNoPods()
		}
	})
	return r
}

func (r *release) logState() {
	for _, args := range []string{
		"get pods -o wide", "get events --field-selector type=Warning",
		"logs --selector app.kubernetes.io/name --all-containers --prefix --tail 40 --ignore-errors",
	} {
		out, _ := r.tryKubectl("", strings.Fields(args)...)
		r.t.Logf("kubectl %s:\n%s", args, out)
	}
}

func (r *release) tryKubectl(stdin string, args ...string) (string, error) {
	return try(stdin, append([]string{"kubectl", "--namespace", r.namespace}, args...)...)
}

// kubectl runs kubectl with the space-separated arguments. It must succeed.
func (r *release) kubectl(args string) string {
	r.t.Helper()
	out, err := r.tryKubectl("", strings.Fields(args)...)
	check(r.t, err)
	return out
}

// field returns a field of an object, such as .spec.nodeName of pod/redraft-0.
func (r *release) field(object, path string) string {
	r.t.Helper()
	return r.kubectl("get " + object + " --output jsonpath={" + path + "}")
}

// redraft runs a subcommand in a pod. It must succeed.
func (r *release) redraft(pod, args string) string {
	r.t.Helper()
	return r.pipe("", pod, args)
}

// pipe is like redraft, with a standard input.
func (r *release) pipe(stdin, pod, args string) string {
	r.t.Helper()
	out, err := r.tryKubectl(stdin, strings.Fields("exec -i "+pod+" -- /redraft "+args)...)
	check(r.t, err)
	return out
}

func (r *release) helm(args ...string) string {
	r.t.Helper()
	return run(r.t, append([]string{"helm", "--namespace", r.namespace}, args...)...)
}

// begin installs or upgrades the release, and does not wait for the pods. The values are arguments of --set.
func (r *release) begin(values ...string) { r.apply(nil, values) }

// deploy is like begin, but waits until Helm reports success, and the cluster is healthy.
func (r *release) deploy(values ...string) {
	r.t.Helper()
	r.apply([]string{"--wait", "--timeout", patience.String()}, values)
	r.awaitHealthy()
}

func (r *release) apply(flags, values []string) {
	r.t.Helper()
	args := slices.Concat([]string{"upgrade", "--install", "redraft", r.version.chart, "--reset-then-reuse-values", r.version.values()}, flags)
	for _, value := range values {
		args = append(args, "--set", value)
	}
	r.helm(args...)
	password, err := base64.StdEncoding.DecodeString(r.field("secret/redraft", ".data.password"))
	check(r.t, err)
	r.password = string(password)
}

// awaitHealthy waits until all pods are current and ready, and `redraft status` is content.
func (r *release) awaitHealthy() {
	r.t.Helper()
	r.kubectl("rollout status statefulset redraft --timeout " + patience.String())
	await(r.t, "a healthy cluster", func() error {
		args := []string{"exec", "redraft-0", "--", "/redraft", "status"}
		if r.tls != nil && r.version.tag == "0.2.0" {
			args = append(args, "--tls", "--cacert=/tls/ca.crt", "--cert=/tls/tls.crt", "--key=/tls/tls.key")
		}
		out, err := r.tryKubectl("", args...)
		warnings := "1 warning"
		if strings.Contains(out, "machine-name") {
			warnings = "2 warnings"
		}
		if strings.Contains(out, "Available, with "+warnings+"\nNodes up: 4 of 4") && strings.Contains(out, "the loss of zone") {
			return nil // four voters do not fit into three zones, or onto three machines
		}
		return err
	})
}

// awaitPods waits until `kubectl get pods` has n lines with a text.
func (r *release) awaitPods(n int, text string) {
	r.t.Helper()
	await(r.t, fmt.Sprint(n, " pods with ", text), func() error {
		if out := r.kubectl("get pods --selector app.kubernetes.io/name=redraft"); strings.Count(out, text) != n {
			return fmt.Errorf("the pods are:\n%s", out)
		}
		return nil
	})
}

func (r *release) awaitNoPods() {
	r.t.Helper()
	r.awaitPods(0, "redraft-")
}

// destroy removes the release, its volumes and its passwords.
func (r *release) destroy() {
	r.t.Helper()
	r.helm("uninstall", "redraft")
	r.awaitNoPods()
	r.kubectl("delete pvc,secret --selector app.kubernetes.io/name=redraft")
}

// leader returns the name of the leader's pod.
func (r *release) leader() string {
	r.t.Helper()
	answer := r.client("redraft-sentinel", "26379").Must("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")
	pod, _, _ := strings.Cut(strings.Trim(fmt.Sprint(answer), "[]"), ".")
	return pod
}
