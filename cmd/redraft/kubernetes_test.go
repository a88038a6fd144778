//go:build operations

package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"sigs.k8s.io/yaml"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
)

// manifest has the objects of docs/deploy/kubernetes.yaml.
type manifest struct {
	nodes, clients corev1.Service
	budget         policyv1.PodDisruptionBudget
	set            appsv1.StatefulSet
}

// readManifest decodes the manifest strictly: a field that is unknown or is there twice is an error.
func readManifest(t *testing.T) *manifest {
	m := &manifest{}
	objects := []struct {
		head string
		into any
	}{{"v1\nkind: Service", &m.nodes}, {"v1\nkind: Service", &m.clients}, {"policy/v1\nkind: PodDisruptionBudget", &m.budget},
		{"apps/v1\nkind: StatefulSet", &m.set}}
	documents := strings.Split(readRepository(t, "docs/deploy/kubernetes.yaml"), "\n---\n")
	if len(documents) != len(objects) {
		t.Fatalf("the manifest has %d objects, want %d", len(documents), len(objects))
	}
	for i, o := range objects {
		if !strings.Contains(documents[i], "apiVersion: "+o.head+"\n") {
			t.Fatalf("object %d is not of apiVersion %s", i+1, o.head)
		}
		if err := yaml.UnmarshalStrict([]byte(documents[i]), o.into); err != nil {
			t.Fatalf("object %d: %v", i+1, err)
		}
		if yaml.UnmarshalStrict([]byte(documents[i]+"\nmisspelled: 1"), o.into) == nil {
			t.Fatal("an unknown field was accepted")
		}
	}
	return m
}

// commandLine returns the arguments with which the first pod runs: those of the image, and those of the manifest. The files of the
// secret and the data are in a temporary directory.
func (m *manifest) commandLine(t *testing.T) []string {
	var args []string
	entrypoint := regexp.MustCompile(`(?m)^ENTRYPOINT (.*)$`).FindStringSubmatch(readRepository(t, "Dockerfile"))
	if err := json.Unmarshal([]byte(entrypoint[1]), &args); err != nil {
		t.Fatal(err)
	}
	container := m.set.Spec.Template.Spec.Containers[0]
	var replace []string
	for _, e := range container.Env {
		fields := map[string]string{"metadata.name": m.set.Name + "-0", "metadata.namespace": "default"}
		replace = append(replace, "$("+e.Name+")", fields[e.ValueFrom.FieldRef.FieldPath])
	}
	dirs := map[string]string{}
	for _, mount := range container.VolumeMounts {
		dirs[mount.Name] = t.TempDir()
		replace = append(replace, mount.MountPath, dirs[mount.Name])
	}
	secret := filepath.Join(dirs[m.set.Spec.Template.Spec.Volumes[0].Name], "secret.conf")
	if err := os.WriteFile(secret, []byte("cluster-secret of-the-test\nrequirepass password\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args = slices.Concat(args[1:], container.Args)
	for i := range args {
		args[i] = strings.NewReplacer(replace...).Replace(args[i])
	}
	if !slices.Contains(args, dirs[m.set.Spec.VolumeClaimTemplates[0].Name]) {
		t.Errorf("the data directory is not the claimed volume: %q", args)
	}
	return args
}

// TestOperationsKubernetes: the manifest has only fields that Kubernetes knows, redraft accepts its arguments, and its objects fit
// together.
func TestOperationsKubernetes(t *testing.T) {
	m := readManifest(t)
	args := m.commandLine(t)
	if out, status := printed(t, append(args, "--check-config")...); status != 0 {
		t.Fatalf("%q: %s", args, out)
	}
	line, err := cmdline.Parse(args, func(string) string { return "" })
	if err != nil {
		t.Fatal(err)
	}
	spec, c := m.set.Spec, line.Node.Config
	container := spec.Template.Spec.Containers[0]
	ports := map[string]int64{}
	for _, p := range container.Ports {
		ports[p.Name] = int64(p.ContainerPort)
	}
	selects := func(selector map[string]string) bool {
		return len(selector) == 1 && selector["app.kubernetes.io/name"] == spec.Template.Labels["app.kubernetes.io/name"]
	}
	probes := func(p *corev1.Probe, path string) bool {
		return p.HTTPGet.Path == path && c.Int("http-port") != 0 && ports[p.HTTPGet.Port.StrVal] == c.Int("http-port")
	}
	for what, holds := range map[string]bool{
		"all selectors find the pods": selects(m.nodes.Spec.Selector) && selects(m.clients.Spec.Selector) &&
			selects(m.budget.Spec.Selector.MatchLabels) && selects(spec.Selector.MatchLabels),
		"the nodes' name shows all pods":      m.nodes.Spec.ClusterIP == corev1.ClusterIPNone && m.nodes.Spec.PublishNotReadyAddresses,
		"the clients' name shows ready pods":  !m.clients.Spec.PublishNotReadyAddresses,
		"the clients' name has their port":    ports[m.clients.Spec.Ports[0].TargetPort.StrVal] == c.Int("port"),
		"the nodes join by their name":        c.Get("join") == m.nodes.Name+":"+strconv.FormatInt(c.Int("port"), 10),
		"each pod announces its own name":     c.Get("announce-host") == "redraft-0."+m.nodes.Name+".default.svc" && spec.ServiceName == m.nodes.Name,
		"the expected pods start at once":     c.Int("bootstrap-expect") == int64(*spec.Replicas) && spec.PodManagementPolicy == appsv1.ParallelPodManagement,
		"the probes ask the HTTP port":        probes(container.LivenessProbe, "/healthz") && probes(container.ReadinessProbe, "/readyz"),
		"a pod waits until it can be stopped": slices.Contains(container.Lifecycle.PreStop.Exec.Command, "--safe-to-stop"),
		"a disruption leaves a majority":      2*m.budget.Spec.MaxUnavailable.IntValue() < int(*spec.Replicas),
		"there is a password and a secret":    c.Get("requirepass") != "" && c.Get("cluster-secret") != "",
		"there is time to hand over the lead": *spec.Template.Spec.TerminationGracePeriodSeconds > c.Int("shutdown-timeout"),
	} {
		if !holds {
			t.Errorf("it is not true that %s", what)
		}
	}
}

func readRepository(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
