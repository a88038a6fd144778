//go:build linux

package kubernetes

import (
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// oddPassword contains the characters that are special in YAML, in a template, in an argument of a pod, in a shell, and in a configuration
// file.
const oddPassword = " -a\"b'c\\x41 \\ #d: $(POD_NAME) $$ ${0} {{ .e }} %s `f`,\tü\u00a0🔑\r\nport 1\n"

func readFile(t *harness.T, name string) []byte {
	content, err := os.ReadFile(name)
	check(t, err)
	return content
}

// tlsSecret returns a Secret with a certificate from ca.
func tlsSecret(t *harness.T, ca *authority.Authority) secretData {
	cert, key := ca.Issue(authority.Leaf{Name: "nodes"})
	return secretData{"tls.crt": readFile(t, cert), "tls.key": readFile(t, key), "ca.crt": readFile(t, ca.File)}
}

// TestChartDefaults: without values, the chart gives a protected cluster that shares nothing with another release.
func TestChartDefaults(t *testing.T) { harness.Processes(t, testChartDefaults) }

func testChartDefaults(t *harness.T) {
	h := newHelm(t)
	h.must("", "lint", "--strict", chart)
	h.must("{enabled: true, resources: {limits: {memory: 0.5Gi}}}", "lint", "--strict", chart)
	o := h.apply("")
	other := decodeObjects(t, h.must("", "template", "other", chart))
	c := o.verify()
	expectAll(t, map[string]bool{
		"the Secret shows the password":     len(o.password()) == 32 && c.Get("requirepass") == o.password(),
		"Sentinel has the password":         c.Int("sentinel-port") == 26379 && c.Get("sentinel-password") == o.password(),
		"there is no ServiceMonitor":        o.monitor.Name == "",
		"there are no optional objects":     o.rule.Name+o.policy.Name+o.account.Name+o.set.Spec.Template.Spec.ServiceAccountName == "",
		"the pods spread over zones":        o.set.Spec.Template.Spec.TopologySpreadConstraints[0].TopologyKey == corev1.LabelTopologyZone,
		"no Service leads to the test":      other.test.Name != "" && !selects(other.set.Spec.Selector.MatchLabels, other.test.Labels),
		"each release has its own password": other.password() != o.password(),
		"each release has its own secret":   other.verify().Get("cluster-secret") != c.Get("cluster-secret"),
		"each release has its own pods":     !selects(other.set.Spec.Selector.MatchLabels, o.set.Spec.Template.Labels),
	})
}

// TestChartValues: each value arrives where it belongs.
func TestChartValues(t *testing.T) { harness.Processes(t, testChartValues) }

func testChartValues(t *harness.T) {
	o := newHelm(t).apply(string(readFile(t, "testdata/all-values.yaml")))
	if len(o.secrets) > 0 {
		t.Error("the chart has created a Secret beside the operator's")
	}
	o.secrets["own"] = ownSecret()
	o.secrets["certificate"] = tlsSecret(t, authority.New(t))
	c := o.verify()
	for name, want := range map[string]string{
		"port": "0", "tls-cluster": "yes", "http-tls": "yes", "tls-auth-clients": "no", "sentinel-master-name": "orders",
		"snapshot-entries": "20000000", "latency-tracking": "no", "availability-zone": "$(POD_NAME)", "save": "900 1 60 1000",
		"replica-role": "slave", "maxmemory": fmt.Sprint(1792 << 20), "bootstrap-expect": "5", "shutdown-safe-timeout": "900",
	} {
		if got := c.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	pod := o.set.Spec.Template
	container := o.container()
	claim := o.set.Spec.VolumeClaimTemplates[0].Spec
	service := o.services["cache"]
	expectAll(t, map[string]bool{
		"the image is set":        container.Image == "registry.example/redraft:1.0" && container.ImagePullPolicy == "Always",
		"the image can be pulled": len(pod.Spec.ImagePullSecrets) == 1,
		"the claim is set":        *claim.StorageClassName == "fast" && claim.Resources.Requests.Storage().String() == "50Gi",
		"the Service is set":      service.Spec.Type == "LoadBalancer" && service.Annotations["team"] == "shop",
		"the node has time":       *pod.Spec.TerminationGracePeriodSeconds == 930,
		"the pods are marked":     pod.Labels["team"] == "shop" && pod.Annotations["team"] == "shop",
		"the pods are apart":      len(pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) == 1,
		"the pods are placed":     pod.Spec.NodeSelector["disk"] == "ssd" && len(pod.Spec.Tolerations) == 1,
		"the pods are scheduled":  len(pod.Spec.TopologySpreadConstraints) == 1 && pod.Spec.PriorityClassName == "high",
		"the user is set":         *pod.Spec.SecurityContext.RunAsUser == 1000660000,
		"backups go to a volume":  strings.HasPrefix(c.Get("backup-dir"), os.TempDir()),
	})
	verifyMonitor(t, o)
}

// verifyMonitor checks the ServiceMonitor of TestChartValues.
func verifyMonitor(t *harness.T, o *objects) {
	var scraped []string
	for name, s := range o.services {
		if selects(o.monitor.Spec.Selector.MatchLabels, s.Labels) {
			scraped = append(scraped, name)
		}
	}
	e := o.monitor.Spec.Endpoints[0]
	ca, job := e.TLSConfig.CA.Secret, e.Relabelings[0]
	expectAll(t, map[string]bool{
		"each pod is scraped once":       slices.Equal(scraped, []string{o.set.Spec.ServiceName}),
		"Prometheus finds the monitor":   o.monitor.Labels["release"] == "prometheus" && e.Interval == "1m",
		"Prometheus can verify the pods": e.Scheme == "https" && o.secrets[ca.Name][ca.Key] != nil && e.TLSConfig.ServerName == "cache.shop.svc",
		"the alerts know the job":        job.TargetLabel == "job" && job.Replacement == "redraft/shop/cache",
	})
}

// TestChartRefusals: Helm refuses values with which the cluster would not work, and names them.
func TestChartRefusals(t *testing.T) { harness.Processes(t, testChartRefusals) }

func testChartRefusals(t *harness.T) {
	h := newHelm(t)
	for values, want := range map[string]string{
		"image: {digest: abc}":                                               "/image/digest",
		"backup: {url: my-bucket}":                                           "/backup/url",
		"restore: {fromBucket: true}":                                        "needs backup.url",
		"restore: {time: '2026-12-17T10:00:00Z'}":                            "need restore.fromBucket",
		"restore: {file: dump.rdb}":                                          "/restore/file",
		"prometheusRule: {enabled: true}":                                    "needs serviceMonitor.enabled",
		"serviceAccount: {annotations: {a: b}}":                              "needs serviceAccount.create",
		"config: {maintenance: true}":                                        "config.maintenance is not allowed",
		"{backup: {url: 's3://a/b'}, config: {backup-url: 's3://a/c'}}":      "config.backup-url repeats",
		"{backup: {url: 's3://a/b'}, restore: {fromBucket: true, file: /a}}": "not both",
		"replicas: 2":                            "/replicas",
		"replicaCount: 3":                        "'replicaCount' not allowed",
		"bootstrapExpect: 5":                     "higher than replicas",
		"fullnameOverride: my.cache":             "cannot name the objects",
		`fullnameOverride: "no"`:                 "cannot name the objects",
		"config: {slaveof: a 1}":                 "config.slaveof is not allowed",
		"auth: {password: 1234}":                 "/auth/password",
		"auth: {password: a, existingSecret: b}": "not both",
		"tls: {enabled: true}":                   "TLS needs both",
		"tls: {existingSecret: certificate}":     "TLS needs both",
		"config: {requirepass: visible}":         "config.requirepass is not allowed",
		"config: {redis-version: 7.0}":           "/config/redis-version",
		"resources: {limits: {memory: 512m}}":    "/resources/limits/memory",
	} {
		h.expectRefusal(values, want)
	}
	h.apply("auth: {existingSecret: own}")
	h.expectRefusal("replicas: 3", "new secrets would lock the nodes out")

	const secure = "{auth: {existingSecret: own}, tls: {enabled: true, existingSecret: certificate}}"
	h.expectRefusal(secure, "cannot switch TLS")
	h.must("", "uninstall", "db")
	h.apply(secure)
	h.apply(secure)
	h.expectRefusal("auth: {existingSecret: own}", "cannot switch TLS")
}

// TestChartUpgrade: the secrets survive upgrades and a new installation, and growing restarts no pod.
func TestChartUpgrade(t *testing.T) { harness.Processes(t, testChartUpgrade) }

func testChartUpgrade(t *harness.T) {
	h := newHelm(t)
	first, grown := h.apply("replicas: 4"), h.apply("replicas: 5")
	h.expectRefusal("replicas: 3", "one pod at a time")
	h.expectRefusal("{replicas: 4, image: {tag: next}}", "restart no other pod")
	h.apply("replicas: 4")
	h.expectRefusal("replicas: 3", "first upgrade with bootstrapExpect=3")
	prepared, shrunk := h.apply("{replicas: 4, bootstrapExpect: 3}"), h.apply("replicas: 3")
	h.must("", "uninstall", "db")
	again := h.apply("")
	expectAll(t, map[string]bool{
		"an upgrade keeps the secrets":         reflect.DeepEqual(grown.secrets, first.secrets),
		"a new installation keeps the secrets": reflect.DeepEqual(again.secrets, first.secrets),
		"growing restarts no pod":              reflect.DeepEqual(grown.set.Spec.Template, first.set.Spec.Template),
		"shrinking restarts no pod":            reflect.DeepEqual(shrunk.set.Spec.Template, prepared.set.Spec.Template),
		"the cluster can shrink":               shrunk.configuration().Int("bootstrap-expect") == 3,
	})

	h.expectRefusal("auth: {password: another}", "CONFIG SET requirepass first")
	h.apply(fmt.Sprintf("auth: {password: %q, previousPassword: %q}", oddPassword, first.password()))
	c := h.apply("replicas: 3").configuration()
	expectAll(t, map[string]bool{
		"the new password stays":   c.Get("requirepass") == oddPassword && c.Get("sentinel-password") == oddPassword,
		"the cluster secret stays": c.Get("cluster-secret") == first.configuration().Get("cluster-secret"),
	})
}
