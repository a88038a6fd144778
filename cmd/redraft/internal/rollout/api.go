package rollout

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
)

const (
	requestTimeout = 10 * time.Second
	maxObjectBytes = 8 << 20 // more than Kubernetes can store
)

var errNotFound = errors.New("not found")

// api is a client of the API server of the Kubernetes cluster in which the process runs.
type api struct {
	http      *http.Client
	host      string // with the port
	namespace string
	token     string
}

// newAPI returns a client that uses the service account in the directory account.
func newAPI(env *cli.Env, account string) (*api, error) {
	host, port := env.Getenv("KUBERNETES_SERVICE_HOST"), env.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("this subcommand runs only in a pod; from outside, delete the pods that are not ready with kubectl")
	}
	files := map[string]string{}
	for _, name := range []string{"token", "namespace", "ca.crt"} {
		content, err := os.ReadFile(filepath.Join(account, name))
		if err != nil {
			return nil, fmt.Errorf("the pod has no service account: %w", err)
		}
		files[name] = strings.TrimSpace(string(content))
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(files["ca.crt"])) {
		return nil, fmt.Errorf("%s has no certificate", filepath.Join(account, "ca.crt"))
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	if env.Network != nil {
		transport.DialContext = env.Network.DialContext
	}
	client := &http.Client{Transport: transport, Timeout: requestTimeout}
	return &api{client, net.JoinHostPort(host, port), files["namespace"], files["token"]}, nil
}

func (a *api) statefulSet(ctx context.Context, name string) (*statefulSet, error) {
	return get[statefulSet](ctx, a, "/apis/apps/v1/namespaces/"+a.namespace+"/statefulsets/"+name)
}

func (a *api) pod(ctx context.Context, name string) (*pod, error) {
	return get[pod](ctx, a, a.podPath(name))
}

// deletePod deletes a pod gracefully. It fails if the pod has changed since it was read: it may be ready now, or be a new pod.
func (a *api) deletePod(ctx context.Context, p *pod) error {
	options := fmt.Sprintf(`{"preconditions": {"resourceVersion": %q}}`, p.Metadata.ResourceVersion)
	_, err := a.request(ctx, http.MethodDelete, a.podPath(p.Metadata.Name), options)
	return err
}

func (a *api) podPath(name string) string {
	return "/api/v1/namespaces/" + a.namespace + "/pods/" + name
}

func get[Object statefulSet | pod](ctx context.Context, a *api, path string) (*Object, error) {
	body, err := a.request(ctx, http.MethodGet, path, "")
	if err != nil {
		return nil, err
	}
	object := new(Object)
	if err := json.Unmarshal(body, object); err != nil {
		return nil, fmt.Errorf("GET %s: %w", path, err)
	}
	return object, nil
}

// request returns the body of a successful response. If the object does not exist, the error wraps errNotFound.
func (a *api) request(ctx context.Context, method, path, body string) ([]byte, error) {
	target := url.URL{Scheme: "https", Host: a.host, Path: path}
	request, err := http.NewRequestWithContext(ctx, method, target.String(), strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+a.token)
	request.Header.Set("Content-Type", "application/json")
	response, err := a.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	content, err := io.ReadAll(io.LimitReader(response.Body, maxObjectBytes))
	switch {
	case response.StatusCode == http.StatusNotFound:
		return nil, fmt.Errorf("%s %s: %w", method, path, errNotFound)
	case response.StatusCode >= http.StatusMultipleChoices:
		var status struct{ Message string }
		_ = json.Unmarshal(content, &status) // the message is optional
		return nil, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, status.Message)
	}
	return content, err
}
