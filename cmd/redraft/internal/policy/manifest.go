package policy

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// The manifest for Kubernetes is generated from the Helm chart.
const (
	ManifestFile   = "docs/deploy/kubernetes.yaml"
	ManifestValues = "{auth: {existingSecret: redraft}, sentinel: {enabled: false}, config: {maxmemory: 700mb}}"
)

const manifestHead = `# Three nodes that form a cluster by themselves, for those who do not use Helm. Copy this file, set "image" in the copy, and
# create the Secret as docs/kubernetes.md says.
#
# "make manifest" generates this file from the chart. Checksum of both: %.8x
`

// Manifest returns the contents of ManifestFile, given the objects that Helm has rendered. The header contains a checksum of those objects
// and of the chart under the directory repository, so a test can detect a change to either without running Helm.
func Manifest(repository, rendered string) (string, error) {
	all := []byte(ManifestValues + rendered)
	chart := os.DirFS(filepath.Join(repository, "docs/deploy/chart"))
	err := fs.WalkDir(chart, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(chart, name)
		all = append(all, content...)
		return err
	})
	return fmt.Sprintf(manifestHead, sha256.Sum256(all)) + rendered, err
}
