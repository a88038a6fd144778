//go:build linux

package kubernetes

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"path"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/version"
)

// apiServer implements as much of Kubernetes' API server as Helm needs to install, upgrade and uninstall the chart. It validates nothing,
// and a patch replaces the whole object.
type apiServer struct {
	mu      sync.Mutex
	objects map[string]json.RawMessage // by the path of their URL
}

func newAPIServer() http.Handler {
	s := &apiServer{objects: map[string]json.RawMessage{}}
	mux := http.NewServeMux()
	var groups metav1.APIGroupList
	for group, kinds := range map[string][]string{
		"": {"Secret", "Service", "ServiceAccount"}, "apps": {"StatefulSet"}, "policy": {"PodDisruptionBudget"},
		"monitoring.coreos.com": {"ServiceMonitor", "PrometheusRule"}, "networking.k8s.io": {"NetworkPolicy"},
	} {
		prefix := "/api/v1"
		list := metav1.APIResourceList{GroupVersion: path.Join(group, "v1")}
		if group != "" {
			prefix = "/apis/" + list.GroupVersion
			versions := []metav1.GroupVersionForDiscovery{{GroupVersion: list.GroupVersion, Version: "v1"}}
			groups.Groups = append(groups.Groups, metav1.APIGroup{Name: group, Versions: versions})
		}
		for _, kind := range kinds {
			plural := strings.Replace(strings.ToLower(kind)+"s", "ys", "ies", 1)
			list.APIResources = append(list.APIResources, metav1.APIResource{Name: plural, Kind: kind, Namespaced: true})
		}
		mux.Handle(prefix, constant(list))
		mux.HandleFunc(prefix+"/namespaces/{namespace}/{resource}/{name}", s.serveObject)
	}
	mux.Handle("/version", constant(version.Info{Major: "1", Minor: "35", GitVersion: "v1.35.0"}))
	mux.Handle("/api", constant(metav1.APIVersions{Versions: []string{"v1"}}))
	mux.Handle("/apis", constant(groups))
	mux.HandleFunc("GET /api/v1/namespaces/{namespace}/secrets", s.listSecrets)
	mux.HandleFunc("POST /api/v1/namespaces/{namespace}/secrets", s.storeSecret)
	mux.HandleFunc("PUT /api/v1/namespaces/{namespace}/secrets/{name}", s.storeSecret)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.mu.Lock()
		defer s.mu.Unlock()
		w.Header().Set("Content-Type", "application/json")
		mux.ServeHTTP(w, r)
	})
}

func constant[T any](reply T) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(reply) }
}

// serveObject reads, applies or deletes an object.
func (s *apiServer) serveObject(w http.ResponseWriter, r *http.Request) {
	if r.Method == http.MethodPatch {
		s.objects[r.URL.Path], _ = io.ReadAll(r.Body) // Helm fails on the reply if a part is missing
	}
	object, ok := s.objects[r.URL.Path]
	if !ok {
		http.NotFound(w, r)
		return
	}
	if r.Method == http.MethodDelete {
		delete(s.objects, r.URL.Path)
	}
	_, _ = w.Write(object)
}

// storeSecret stores a Secret in which Helm records a release. Helm sends these in Kubernetes' envelope for protocol buffers.
func (s *apiServer) storeSecret(w http.ResponseWriter, r *http.Request) {
	var envelope runtime.Unknown
	secret := corev1.Secret{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Secret"}}
	body, err := io.ReadAll(r.Body)
	if err != nil || envelope.Unmarshal(bytes.TrimPrefix(body, []byte("k8s\x00"))) != nil || secret.Unmarshal(envelope.Raw) != nil {
		http.Error(w, "not a Secret", http.StatusBadRequest)
		return
	}
	key := path.Join("/api/v1/namespaces", r.PathValue("namespace"), "secrets", secret.Name)
	s.objects[key], _ = json.Marshal(secret)
	_, _ = w.Write(s.objects[key])
}

// listSecrets lists the Secrets that have the requested labels.
func (s *apiServer) listSecrets(w http.ResponseWriter, r *http.Request) {
	selector, err := metav1.ParseToLabelSelector(r.FormValue("labelSelector"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var list corev1.SecretList
	for key, object := range s.objects {
		var secret corev1.Secret
		if path.Dir(key) == r.URL.Path && json.Unmarshal(object, &secret) == nil && selects(selector.MatchLabels, secret.Labels) {
			list.Items = append(list.Items, secret)
		}
	}
	_ = json.NewEncoder(w).Encode(list)
}
