package rollout

import (
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
)

// fakeAPI serves a StatefulSet with six pods, of which only db-0 and db-5 are stuck.
type fakeAPI struct {
	observed int // the generation that the controller has seen; the current one is 2

	mu      sync.Mutex
	deleted []string
}

func (f *fakeAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	pods := map[string]struct{ revision, ready, deletion string }{
		"db-0": {"old", "False", ""},
		"db-1": {"old", "True", ""},
		"db-2": {"new", "False", ""},
		"db-3": {"old", "False", "2027-01-01T00:00:00Z"},
		"db-5": {"old", "Unknown", ""},
	}
	name := strings.TrimPrefix(r.URL.Path, "/api/v1/namespaces/shop/pods/")
	p, isPod := pods[name]
	switch {
	case r.Header.Get("Authorization") != "Bearer secret":
		http.Error(w, `{"message": "who are you"}`, http.StatusUnauthorized)
	case r.URL.Path == "/apis/apps/v1/namespaces/shop/statefulsets/db":
		_, _ = fmt.Fprintf(w, `{"metadata": {"generation": 2}, "spec": {"replicas": 6},
			"status": {"observedGeneration": %d, "updateRevision": "new"}}`, f.observed)
	case !isPod:
		http.NotFound(w, r)
	case r.Method == http.MethodDelete:
		options, _ := io.ReadAll(r.Body)
		f.mu.Lock()
		defer f.mu.Unlock()
		f.deleted = append(f.deleted, name+" "+string(options))
	default:
		_, _ = fmt.Fprintf(w, `{"metadata": {"name": %q, "resourceVersion": "7", "deletionTimestamp": %q, "labels": {"controller-revision-hash": %q}},
			"status": {"conditions": [{"type": "PodScheduled", "status": "True"}, {"type": "Ready", "status": %q}]}}`,
			name, p.deletion, p.revision, p.ready)
	}
}

// run runs the subcommand against f, with a token.
func (f *fakeAPI) run(t *testing.T, token string, args ...string) error {
	server := httptest.NewTLSServer(f)
	defer server.Close()
	account := t.TempDir()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, content := range map[string]string{"token": token + "\n", "namespace": "shop", "ca.crt": string(ca)} {
		if err := os.WriteFile(filepath.Join(account, name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	host, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	variables := map[string]string{"KUBERNETES_SERVICE_HOST": host, "KUBERNETES_SERVICE_PORT": port}
	env := &cli.Env{Context: t.Context(), Stdout: io.Discard, Getenv: func(name string) string { return variables[name] }}
	return Command(env).Execute(append(args, "--service-account", account), io.Discard)
}

func TestDeletesOnlyStuckPods(t *testing.T) {
	t.Parallel()
	f := &fakeAPI{observed: 2}
	if err := f.run(t, "secret", "db"); err != nil {
		t.Fatal(err)
	}
	const options = ` {"preconditions": {"resourceVersion": "7"}}`
	if want := []string{"db-0" + options, "db-5" + options}; !slices.Equal(f.deleted, want) {
		t.Errorf("deleted %q, want %q", f.deleted, want)
	}
}

func TestFailuresDeleteNothing(t *testing.T) {
	t.Parallel()
	for want, c := range map[string]struct {
		observed    int
		token, name string
	}{
		"has not yet seen": {1, "secret", "db"},
		"who are you":      {2, "wrong", "db"},
		"not found":        {2, "secret", "other"},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f := &fakeAPI{observed: c.observed}
			err := f.run(t, c.token, c.name, "--timeout=1ms")
			if err == nil || !strings.Contains(err.Error(), want) || len(f.deleted) > 0 {
				t.Errorf("got error %v, and deleted %q", err, f.deleted)
			}
		})
	}
}
