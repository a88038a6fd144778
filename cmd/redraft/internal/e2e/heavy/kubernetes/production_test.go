//go:build linux

package kubernetes

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestChartProductionValues: the values for backups, placement, policies and alerts arrive where they belong.
func TestChartProductionValues(t *testing.T) { harness.Processes(t, testChartProductionValues) }

func testChartProductionValues(t *harness.T) {
	recipient, identity := t.NewKey()
	o := newHelm(t).apply(string(readFile(t, "testdata/production-values.yaml")), "--set", "backup.recipients={"+recipient+"}")
	o.secrets["key"] = secretData{"key.txt": readFile(t, identity)}
	c := o.verify()
	pod, container, env := o.set.Spec.Template.Spec, o.container(), o.environment("db-redraft-0")
	expectAll(t, map[string]bool{
		"the digest replaces the tag": container.Image == "registry.example/redraft@sha256:"+strings.Repeat("0", 64),
		"backups go to the bucket":    c.Get("backup-url") == "s3://my-bucket/prod" && c.Get("backup-recipients") == recipient,
		"the store is named":          env["AWS_ENDPOINT_URL_S3"] == "https://192.0.2.9:9000" && env["AWS_REGION"] == "eu-1",
		"the restore is set":          c.Get("backup-restore") == "if-present" && c.Get("backup-restore-time") == "2026-12-17T10:00:00Z",
		"the key is mounted":          string(readFile(t, c.Get("backup-identity"))) == string(readFile(t, identity)),
		"the environment is extended": env["GOGC"] == "50" && len(container.EnvFrom) == 2 && container.EnvFrom[0].SecretRef.Name == "s3",
		"the account is used":         pod.ServiceAccountName == o.account.Name && o.account.Annotations["role"] == "backups",
		"the pods get no token":       !*pod.AutomountServiceAccountToken,
		"the zones are enforced":      pod.TopologySpreadConstraints[0].WhenUnsatisfiable == corev1.DoNotSchedule,
		"the affinities are merged": pod.Affinity.NodeAffinity != nil &&
			len(pod.Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution) == 2,
		"the init container runs":  len(pod.InitContainers) == 1,
		"a volume at /tmp is used": env["TMPDIR"] == "",
	})
	verifyPolicy(t, o)
	verifyRule(t, o)
}

// verifyPolicy checks who may reach which port.
func verifyPolicy(t *harness.T, o *objects) {
	for _, c := range []struct {
		labels map[string]string
		want   []string
	}{
		{o.set.Spec.Template.Labels, []string{"redis", "sentinel", "http", "cluster"}},
		{map[string]string{"app": "shop"}, []string{"redis", "sentinel"}},
		{map[string]string{"app.kubernetes.io/name": "db-redraft-test"}, []string{"redis", "sentinel"}},
		{map[string]string{"app": "prometheus"}, []string{"http"}},
		{map[string]string{"app": "other"}, nil},
	} {
		open := slices.DeleteFunc([]string{"redis", "sentinel", "http", "cluster"}, func(name string) bool {
			return !slices.ContainsFunc(o.policy.Spec.Ingress, func(r networkingv1.NetworkPolicyIngressRule) bool {
				return admits(r, c.labels, o.port(name))
			})
		})
		if !slices.Equal(open, c.want) {
			t.Errorf("a pod with %v reaches %v, want %v", c.labels, open, c.want)
		}
	}
	expectAll(t, map[string]bool{"the policy finds the pods": selects(o.policy.Spec.PodSelector.MatchLabels, o.set.Spec.Template.Labels)})
}

// admits reports whether a rule lets a pod reach a port. An empty list in a rule matches everything.
func admits(r networkingv1.NetworkPolicyIngressRule, labels map[string]string, port string) bool {
	hasPort := slices.ContainsFunc(r.Ports, func(p networkingv1.NetworkPolicyPort) bool { return p.Port.String() == port })
	hasPod := slices.ContainsFunc(r.From, func(p networkingv1.NetworkPolicyPeer) bool { return selects(p.PodSelector.MatchLabels, labels) })
	return (hasPort || len(r.Ports) == 0) && (hasPod || len(r.From) == 0)
}

// verifyRule checks that the PrometheusRule has all alerts, and that they concern only this release.
func verifyRule(t *harness.T, o *objects) {
	harness.RequirePrograms(t, "promtool")
	rules := string(o.rule.Spec)
	if got, want := strings.Count(rules, `"alert":`), strings.Count(t.ReadRepository("docs/deploy/alerts.yml"), "- alert:"); got != want {
		t.Errorf("the rule has %d alerts, want %d", got, want)
	}
	rest := regexp.MustCompile(`\w+\{job=\\"redraft/shop/db-redraft\\"`).ReplaceAllString(rules, "")
	if bare := regexp.MustCompile(`"expr":"(?:[^"\\]|\\.)*?\b(up|redraft_\w+|process_\w+)\b`).FindString(rest); bare != "" {
		t.Errorf("a metric is not restricted to the release: %s", bare)
	}
	test := t.WriteFile("test.yml", string(readFile(t, "testdata/rule_test.yml")))
	check(t, os.WriteFile(filepath.Join(filepath.Dir(test), "rules.yml"), o.rule.Spec, 0o644))
	if out, stderr, status := t.Execute(nil, "promtool", "test", "rules", test); status != 0 || o.rule.Labels["release"] != "prometheus" {
		t.Errorf("the rule has the labels %v, and promtool says:\n%s%s", o.rule.Labels, out, stderr)
	}
}
