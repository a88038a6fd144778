//go:build linux

package kubernetes

import (
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

var chart = harness.Repository + "/docs/deploy/chart"

const kubeconfig = `
clusters: [{name: test, cluster: {server: %q}}]
contexts: [{name: test, context: {cluster: test, namespace: %s}}]
current-context: test
`

// helm runs Helm against an apiServer of its own. Helm gets none of the developer's settings, so it cannot reach a real cluster.
type helm struct {
	t       *harness.T
	program string
	env     []string
}

func newHelm(t *harness.T) *helm {
	t.NeedsRealTime("Helm")
	program := os.Getenv("REDRAFT_HELM")
	if program == "" {
		t.Skip("skipped without REDRAFT_HELM; `make test-chart` builds Helm, and sets it")
	}
	server := httptest.NewServer(newAPIServer())
	t.Cleanup(server.Close)
	file := t.WriteFile("kubeconfig", fmt.Sprintf(kubeconfig, server.URL, namespace))
	return &helm{t, program, []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + file}}
}

// run runs Helm with values in YAML, which may be empty. It returns the standard output.
func (h *helm) run(values string, args ...string) (string, error) {
	if values != "" {
		args = append(args, "--values", h.t.WriteFile("values.yaml", values))
	}
	cmd := exec.Command(h.program, args...)
	cmd.Env = h.env
	return output(cmd)
}

// output runs a command, and returns its standard output. An error has both outputs.
func output(cmd *exec.Cmd) (string, error) {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, &stderr)
	}
	return string(out), err
}

func (h *helm) must(values string, args ...string) string {
	h.t.Helper()
	out, err := h.run(values, args...)
	check(h.t, err)
	return out
}

// tryApply installs or upgrades the release "db".
func (h *helm) tryApply(values string, flags ...string) error {
	_, err := h.run(values, append([]string{"upgrade", "--install", "--disable-openapi-validation", "db", chart}, flags...)...)
	return err
}

// apply is like tryApply, and returns the objects of the release.
func (h *helm) apply(values string, flags ...string) *objects {
	h.t.Helper()
	check(h.t, h.tryApply(values, flags...))
	return decodeObjects(h.t, h.must("", "get", "manifest", "db"))
}

// expectRefusal checks that tryApply fails with a text.
func (h *helm) expectRefusal(values, want string) {
	h.t.Helper()
	if err := h.tryApply(values); err == nil || !strings.Contains(err.Error(), want) {
		h.t.Errorf("%s: got %v, want an error with %q", values, err, want)
	}
}
