//go:build linux

package kubernetes

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/server/config"
)

// namespace is where the tests install the chart.
const namespace = "shop"

// objects are the objects of one installation.
type objects struct {
	t        *harness.T
	set      appsv1.StatefulSet
	budget   policyv1.PodDisruptionBudget
	monitor  serviceMonitor // without a name if there is none
	rule     prometheusRule // likewise
	account  corev1.ServiceAccount
	policy   networkingv1.NetworkPolicy
	test     corev1.Pod // the pod of `helm test`; only `helm template` shows it
	services map[string]corev1.Service
	secrets  map[string]secretData // a test adds those that the operator creates
}

type secretData = map[string][]byte

// serviceMonitor has those fields of the Prometheus Operator's type that the chart uses.
type serviceMonitor struct {
	metav1.PartialObjectMetadata
	Spec struct {
		Selector  metav1.LabelSelector
		Endpoints []struct {
			Port, Path, Interval, Scheme string

			TLSConfig struct {
				ServerName string
				CA         struct{ Secret corev1.SecretKeySelector }
			}
			Relabelings []struct {
				TargetLabel, Replacement string
				SourceLabels             []string
			}
		}
	}
}

// prometheusRule is the Prometheus Operator's type. Its Spec has the format of a rule file.
type prometheusRule struct {
	metav1.PartialObjectMetadata
	Spec json.RawMessage
}

// decodeObjects decodes the documents of a manifest.
func decodeObjects(t *harness.T, manifest string) *objects {
	t.Helper()
	o := &objects{t: t, services: map[string]corev1.Service{}, secrets: map[string]secretData{}}
	for _, document := range regexp.MustCompile(`(?m)^---$`).Split(manifest, -1)[1:] {
		var head metav1.PartialObjectMetadata
		check(t, yaml.Unmarshal([]byte(document), &head))
		switch head.APIVersion + " " + head.Kind {
		case "apps/v1 StatefulSet":
			o.set = decode[appsv1.StatefulSet](t, document)
		case "policy/v1 PodDisruptionBudget":
			o.budget = decode[policyv1.PodDisruptionBudget](t, document)
		case "monitoring.coreos.com/v1 ServiceMonitor":
			o.monitor = decode[serviceMonitor](t, document)
		case "monitoring.coreos.com/v1 PrometheusRule":
			o.rule = decode[prometheusRule](t, document)
		case "networking.k8s.io/v1 NetworkPolicy":
			o.policy = decode[networkingv1.NetworkPolicy](t, document)
		case "v1 ServiceAccount":
			o.account = decode[corev1.ServiceAccount](t, document)
		case "v1 Pod":
			o.test = decode[corev1.Pod](t, document)
		case "v1 Service":
			o.services[head.Name] = decode[corev1.Service](t, document)
		case "v1 Secret":
			o.secrets[head.Name] = decode[corev1.Secret](t, document).Data
		default:
			t.Fatalf("unexpected object:\n%s", document)
		}
	}
	return o
}

// decode decodes an object strictly: a field that is unknown or appears twice is an error.
func decode[T any](t *harness.T, document string) (object T) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(document), &object); err != nil {
		t.Fatalf("%v\n%s", err, document)
	}
	if yaml.UnmarshalStrict([]byte(document+"\nmisspelled: 1"), new(T)) == nil {
		t.Fatal("an unknown field was accepted")
	}
	return object
}

func check(t *harness.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectAll reports each statement that is false.
func expectAll(t *harness.T, statements map[string]bool) {
	t.Helper()
	for what, holds := range statements {
		if !holds {
			t.Errorf("it is not true that %s", what)
		}
	}
}

func (o *objects) container() corev1.Container { return o.set.Spec.Template.Spec.Containers[0] }

// password returns the password in the chart's Secret.
func (o *objects) password() string { return string(o.secrets[o.set.Name]["password"]) }

// port returns the number of a named port of the container.
func (o *objects) port(name string) string {
	o.t.Helper()
	ports := o.container().Ports
	i := slices.IndexFunc(ports, func(p corev1.ContainerPort) bool { return p.Name == name })
	if i < 0 {
		o.t.Fatalf("the container has no port %q", name)
	}
	return strconv.Itoa(int(ports[i].ContainerPort))
}

// target returns the port of the container to which a named port of a Service leads, or "0" if there is no such port.
func (o *objects) target(service, name string) string {
	for _, p := range o.services[service].Spec.Ports {
		if p.Name == name {
			return o.port(p.TargetPort.StrVal)
		}
	}
	return "0"
}

// environment returns the variables of a pod.
func (o *objects) environment(pod string) map[string]string {
	env := map[string]string{}
	fields := map[string]string{"metadata.name": pod, "metadata.namespace": namespace, "spec.nodeName": "machine-of-" + pod}
	for _, e := range o.container().Env {
		if e.ValueFrom == nil {
			env[e.Name] = e.Value
		} else if ref := e.ValueFrom.SecretKeyRef; ref == nil {
			env[e.Name] = fields[e.ValueFrom.FieldRef.FieldPath]
		} else if value, ok := o.secrets[ref.Name][ref.Key]; ok {
			env[e.Name] = string(value)
		} else if ref.Optional == nil || !*ref.Optional {
			o.t.Fatalf("the Secret %s has no key %s", ref.Name, ref.Key)
		}
	}
	return env
}

// arguments returns the arguments of a pod, expanded as Kubernetes would.
func (o *objects) arguments(pod string) []string {
	pairs := []string{"$$", "$"}
	for name, value := range o.environment(pod) {
		pairs = append(pairs, "$("+name+")", value)
	}
	return replaceEach(o.container().Args, pairs)
}

func replaceEach(texts, pairs []string) (replaced []string) {
	replacer := strings.NewReplacer(pairs...)
	for _, text := range texts {
		replaced = append(replaced, replacer.Replace(text))
	}
	return replaced
}

// volumes returns a new directory for each volume of a pod, by name, with the files of its Secret. claim is the directory of the claimed
// volume.
func (o *objects) volumes(claim string) map[string]string {
	dirs := map[string]string{o.set.Spec.VolumeClaimTemplates[0].Name: claim}
	for _, v := range o.set.Spec.Template.Spec.Volumes {
		dirs[v.Name] = o.t.TempDir()
		if v.Secret != nil {
			for key, value := range o.secrets[v.Secret.SecretName] {
				check(o.t, os.WriteFile(filepath.Join(dirs[v.Name], key), value, os.FileMode(*v.Secret.DefaultMode)))
			}
		}
	}
	return dirs
}

// configuration returns the parameters of the first pod, from the arguments of the image and its own. They must pass --check-config.
func (o *objects) configuration() *config.Config {
	t := o.t
	t.Helper()
	var entrypoint, paths []string
	instruction := regexp.MustCompile(`(?m)^ENTRYPOINT (.*)$`).FindStringSubmatch(t.ReadRepository("Dockerfile"))
	check(t, json.Unmarshal([]byte(instruction[1]), &entrypoint))
	claim := t.TempDir()
	dirs := o.volumes(claim)
	for _, mount := range o.container().VolumeMounts {
		paths = append(paths, mount.MountPath+"/", dirs[mount.Name]+"/")
	}
	entrypoint[slices.Index(entrypoint, "--dir")+1] += "/"
	args := replaceEach(slices.Concat(entrypoint[1:], o.arguments(o.set.Name+"-0")), paths)
	if !slices.Contains(args, claim+"/") {
		t.Fatalf("the data directory is not the claimed volume: %q", args)
	}
	t.MustRun(append(args, "--check-config")...)
	line, err := cmdline.Parse(args, func(string) string { return "" })
	check(t, err)
	return line.Node.Config
}

// selects reports whether a selector is not empty, and matches the labels.
func selects(selector, labels map[string]string) bool {
	for name, value := range selector {
		if labels[name] != value {
			return false
		}
	}
	return len(selector) > 0
}

// verify checks that the objects of a new installation fit together, and returns the parameters of its first pod.
func (o *objects) verify() *config.Config {
	o.t.Helper()
	c := o.configuration()
	name := o.set.Name
	spec := o.set.Spec
	container := o.container()
	nodes, labels := o.services[spec.ServiceName], spec.Template.Labels
	port := strconv.FormatInt(max(c.Int("port"), c.Int("tls-port")), 10)
	probes := func(p *corev1.Probe, path string) bool {
		get := p.HTTPGet
		return get.Path == path && o.port(get.Port.StrVal) == c.Get("http-port") && (get.Scheme == "HTTPS") == c.Bool("http-tls")
	}
	for _, s := range o.services {
		expectAll(o.t, map[string]bool{s.Name + " finds the pods": selects(s.Spec.Selector, labels)})
	}
	expectAll(o.t, map[string]bool{
		"all selectors find the pods":         selects(o.budget.Spec.Selector.MatchLabels, labels) && selects(spec.Selector.MatchLabels, labels),
		"the nodes' name shows all pods":      nodes.Spec.ClusterIP == corev1.ClusterIPNone && nodes.Spec.PublishNotReadyAddresses,
		"the clients' name shows ready pods":  !o.services[name].Spec.PublishNotReadyAddresses,
		"the clients' name has their port":    o.target(name, "redis") == port,
		"Sentinel's name has its port":        o.target(name+"-sentinel", "sentinel") == c.Get("sentinel-port"),
		"the nodes join by their name":        c.Get("join") == nodes.Name+":"+port,
		"each pod announces its own name":     c.Get("announce-host") == name+"-0."+nodes.Name+"."+namespace+".svc",
		"the expected pods start":             c.Int("bootstrap-expect") == int64(*spec.Replicas),
		"the pods start at once":              spec.PodManagementPolicy == appsv1.ParallelPodManagement,
		"the probes ask the HTTP port":        probes(container.LivenessProbe, "/healthz") && probes(container.ReadinessProbe, "/readyz"),
		"a pod waits until it can be stopped": c.Int("shutdown-safe-timeout") > 0,
		"a pod that hangs does not wait":      *container.LivenessProbe.TerminationGracePeriodSeconds < 30,
		"each node knows its machine":         c.Get("machine-name") == "machine-of-"+name+"-0",
		"a disruption leaves a majority":      o.budget.Spec.MaxUnavailable.IntValue() == 1 && *spec.Replicas >= 3,
		"there is a password and a secret":    c.Get("requirepass") != "" && c.Get("cluster-secret") != "",
		"there is time to hand over the lead": *spec.Template.Spec.TerminationGracePeriodSeconds > c.Int("shutdown-safe-timeout")+c.Int("shutdown-timeout"),
		"the data fit into the container":     c.Int("maxmemory") > 0 && c.Int("maxmemory") <= container.Resources.Limits.Memory().Value()*7/10,
	})
	return c
}
