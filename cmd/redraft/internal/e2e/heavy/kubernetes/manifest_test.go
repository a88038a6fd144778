//go:build linux

package kubernetes

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/cmd/redraft/internal/policy"
)

var rewrite = flag.Bool("rewrite", false, "write "+policy.ManifestFile+" from the chart")

// ownSecret returns a Secret as an operator creates it.
func ownSecret() secretData {
	return secretData{"secret.conf": []byte("cluster-secret of-the-test\nrequirepass password\n")}
}

// TestManifestObjects: the manifest has only fields that Kubernetes knows, redraft accepts its arguments, and its objects fit
// together.
func TestManifestObjects(t *testing.T) { harness.Simulated(t, testManifestObjects) }

func testManifestObjects(t *harness.T) {
	manifest := t.ReadRepository(policy.ManifestFile)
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
	rendered := newHelm(t).must(policy.ManifestValues, "template", "--skip-tests", "redraft", chart)
	want, err := policy.Manifest(harness.Repository, rendered)
	check(t, err)
	if *rewrite {
		check(t, os.WriteFile(filepath.Join(harness.Repository, policy.ManifestFile), []byte(want), 0o644))
	}
	if t.ReadRepository(policy.ManifestFile) != want {
		t.Errorf("%s is out of date: run `make manifest`", policy.ManifestFile)
	}
}
