//go:build operations && linux

package kubernetes

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

var rewrite = flag.Bool("rewrite", false, "write "+manifestFile+" from the chart")

const (
	manifestFile   = "docs/deploy/kubernetes.yaml"
	manifestValues = "{auth: {existingSecret: redraft}, sentinel: {enabled: false}, config: {maxmemory: 700mb}}"
	manifestHead   = `# Three nodes that form a cluster by themselves, for those who do not use Helm. Copy this file, set "image" in the copy, and
# create the Secret as docs/kubernetes.md says.
#
# "make manifest" generates this file from the chart. Checksum of both: %.8x
`
)

// withHead returns the manifest that has the rendered objects. By its checksum, a test without Helm sees a change of either side.
func withHead(t *harness.T, rendered string) string {
	all, files := []byte(manifestValues+rendered), os.DirFS(chart)
	check(t, fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, name)
		all = append(all, content...)
		return err
	}))
	return fmt.Sprintf(manifestHead, sha256.Sum256(all)) + rendered
}

// ownSecret returns a Secret as an operator creates it.
func ownSecret() secretData {
	return secretData{"secret.conf": []byte("cluster-secret of-the-test\nrequirepass password\n")}
}

// TestOperationsKubernetes: the manifest is up to date, it has only fields that Kubernetes knows, redraft accepts its arguments, and its
// objects fit together.
func TestOperationsKubernetes(t *testing.T) { harness.Processes(t, testOperationsKubernetes) }

func testOperationsKubernetes(t *harness.T) {
	manifest := t.ReadRepository(manifestFile)
	if _, rest, _ := strings.Cut(manifest, "---\n"); manifest != withHead(t, "---\n"+rest) {
		t.Errorf("the chart or %s has changed: change only the chart, and run `make manifest test-chart`", manifestFile)
	}
	o := decodeObjects(t, manifest)
	o.secrets["redraft"] = ownSecret()
	o.verify()
	if got := o.set.Spec.Selector.MatchLabels; !maps.Equal(got, map[string]string{"app.kubernetes.io/name": "redraft"}) {
		t.Errorf("the selector has changed to %v, so the manifest cannot be applied to existing clusters", got)
	}
}

// TestChartManifest: the manifest is what Helm renders.
func TestChartManifest(t *testing.T) { harness.Processes(t, testChartManifest) }

func testChartManifest(t *harness.T) {
	want := withHead(t, newHelm(t).must(manifestValues, "template", "redraft", chart))
	if *rewrite {
		check(t, os.WriteFile(filepath.Join(harness.Repository, manifestFile), []byte(want), 0o644))
	}
	if t.ReadRepository(manifestFile) != want {
		t.Errorf("%s is out of date: run `make manifest`", manifestFile)
	}
}
