package policy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// heavyModule is the directory of the module with the tests that need large libraries.
const heavyModule = "cmd/redraft/internal/e2e/heavy"

func readRepository(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestManifestIsCurrent: neither the Helm chart nor the manifest may have changed since the manifest was generated.
func TestManifestIsCurrent(t *testing.T) {
	have := readRepository(t, ManifestFile)
	_, objects, _ := strings.Cut(have, "---\n")
	want, err := Manifest(repository, "---\n"+objects)
	if err != nil {
		t.Fatal(err)
	}
	if have != want {
		t.Errorf("the chart or %s has changed: change only the chart, and run `make manifest test-chart`", ManifestFile)
	}
}

// TestHeavyLibraries: the libraries for browsers and Kubernetes must stay out of the main module.
func TestHeavyLibraries(t *testing.T) {
	requirements := readRepository(t, "go.mod")
	for _, library := range []string{"chromedp", "k8s.io", "helm.sh"} {
		if strings.Contains(requirements, library) {
			t.Errorf("go.mod requires %s, which belongs into the module in %s", library, heavyModule)
		}
	}
}

// TestHeavyModuleIsCurrent: CI does not build the heavy module, so it would not notice that the module's go.mod has fallen behind.
func TestHeavyModuleIsCurrent(t *testing.T) {
	requirement := regexp.MustCompile(`(?m)^\t(\S+) (v\S+)`)
	versions := map[string]string{}
	for _, m := range requirement.FindAllStringSubmatch(readRepository(t, heavyModule+"/go.mod"), -1) {
		versions[m[1]] = m[2]
	}
	for _, m := range requirement.FindAllStringSubmatch(readRepository(t, "go.mod"), -1) {
		library, want := m[1], m[2]
		have, used := versions[library]
		if used && have != want {
			t.Errorf("go.mod has %s %s, and the heavy module has %s: require the same version in both, and run `make tidy`", library, want, have)
		}
	}
}

// TestChartIsCurrent: Helm reads only files inside the chart, so the chart has copies of the alerts and of the version.
func TestChartIsCurrent(t *testing.T) {
	if readRepository(t, "docs/deploy/chart/alerts.yml") != readRepository(t, "docs/deploy/alerts.yml") {
		t.Error("the chart's alerts are out of date: change only docs/deploy/alerts.yml, and run `make manifest`")
	}
	version := regexp.MustCompile(`const Version = "(.*)"`).FindStringSubmatch(readRepository(t, "server/node/options.go"))[1]
	if !strings.Contains(readRepository(t, "docs/deploy/chart/Chart.yaml"), "\nappVersion: "+version+"\n") {
		t.Errorf("set appVersion in Chart.yaml to %s, and run `make manifest`", version)
	}
}
