package cmdline

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/server/config"
)

// TestGeneratedSecret: nodes that start together get the same private secret, unless they are given one.
func TestGeneratedSecret(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "secret")
	secretWith := func(given string) string {
		line, err := Parse(nil, func(name string) string {
			return map[string]string{GeneratedSecretVariable: path, config.SecretVariable: given}[name]
		})
		if err != nil {
			t.Error(err)
			return ""
		}
		content, _ := os.ReadFile(line.Node.Config.Get("cluster-secret-file")) // fails if a secret is given
		return line.Node.Config.Get("cluster-secret") + string(content)
	}
	secrets := make([]string, 5)
	var nodes sync.WaitGroup
	for i := range secrets {
		nodes.Go(func() { secrets[i] = secretWith("") })
	}
	nodes.Wait()
	if len(secrets[0]) < 26 || slices.Min(secrets) != slices.Max(secrets) {
		t.Errorf("the nodes have the secrets %q", secrets)
	}
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file is not private: %v, %v", info, err)
	}
	if got := secretWith("given"); got != "given" {
		t.Errorf("got the secret %q, want the given one", got)
	}
}
