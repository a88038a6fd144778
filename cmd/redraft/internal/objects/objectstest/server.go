package objectstest

import (
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// The credentials and the region of all servers in tests.
const (
	AccessKey = "REDRAFTTESTACCESSKEY"
	SecretKey = "redraft/test+secret/key"
	Region    = "us-east-1"
)

// Server is an S3 server with one bucket. It counts requests and injects errors. Its methods may be called from any goroutine.
type Server struct {
	Endpoint string // http://host:port
	Bucket   string

	http    *http.Server
	backend http.Handler
	release func() // closes what the backend holds; may be nil
	serving sync.WaitGroup

	mu         sync.Mutex
	behaviors  []*Behavior // the first one sees a request first
	requests   map[string]int
	bytesTaken int64
}

// NewServer serves an empty bucket with gofakes3 until Close is called. The server honors conditional writes, and checks checksums and
// the id of the access key, but not signatures. With a listener of package memnet, it works in simulated time.
func NewServer(l net.Listener) *Server {
	const bucket = "backups"
	storage := s3mem.New()
	_ = storage.CreateBucket(bucket) // it fails only if the bucket exists
	fake := gofakes3.New(storage, gofakes3.WithoutVersioning()).Server()
	return serve(l, bucket, checkAccessKey(wholeBodies(fake)), nil)
}

func serve(l net.Listener, bucket string, backend http.Handler, release func()) *Server {
	s := &Server{Endpoint: "http://" + l.Addr().String(), Bucket: bucket, backend: backend, release: release, requests: map[string]int{}}
	s.http = &http.Server{Handler: http.HandlerFunc(s.handle), ErrorLog: log.New(io.Discard, "", 0)}
	s.serving.Go(func() { _ = s.http.Serve(l) })
	return s
}

func checkAccessKey(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.Header.Get("Authorization"), "Credential="+AccessKey+"/") {
			next.ServeHTTP(w, r)
		} else {
			Reply(http.StatusForbidden, "InvalidAccessKeyId")(w, r, next)
		}
	})
}

// wholeBodies receives the body of a request before it calls next. Otherwise gofakes3 might wait for the network with a mutex held,
// which would stop simulated time.
func wholeBodies(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body strings.Builder
		body.Grow(int(max(0, r.ContentLength)))
		if _, err := io.Copy(&body, r.Body); err != nil {
			hangUp()
		}
		r.Body = io.NopCloser(strings.NewReader(body.String()))
		next.ServeHTTP(w, r)
	})
}

func (s *Server) handle(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.requests[kindOf(r)]++
	s.bytesTaken += max(0, r.ContentLength)
	behaviors := slices.Clone(s.behaviors)
	s.mu.Unlock()
	handler := s.backend
	for _, b := range slices.Backward(behaviors) {
		next := handler
		handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*b)(w, r, next) })
	}
	handler.ServeHTTP(w, r)
}

// kindOf returns the method of a request, or LIST for a listing.
func kindOf(r *http.Request) string {
	query := r.URL.Query()
	if r.Method == http.MethodGet && (query.Has("list-type") || query.Has("uploads")) {
		return "LIST"
	}
	return r.Method
}

// URL returns the URL of a prefix or an object in the bucket. It does not name the endpoint, which Environment does.
func (s *Server) URL(name string) string { return strings.TrimSuffix("s3://"+s.Bucket+"/"+name, "/") }

// Environment returns the environment variables of a client. Empty values hide the settings of the developer's own account.
func (s *Server) Environment() map[string]string {
	return map[string]string{
		"AWS_ENDPOINT_URL_S3": s.Endpoint, "AWS_ENDPOINT_URL": s.Endpoint, "AWS_REGION": Region,
		"AWS_ACCESS_KEY_ID": AccessKey, "AWS_SECRET_ACCESS_KEY": SecretKey,
		"AWS_SESSION_TOKEN": "", "AWS_PROFILE": "", "AWS_WEB_IDENTITY_TOKEN_FILE": "", "AWS_CA_BUNDLE": "",
		"AWS_CONFIG_FILE": "/dev/null", "AWS_SHARED_CREDENTIALS_FILE": "/dev/null",
	}
}

// Getenv looks up a variable in Environment.
func (s *Server) Getenv(name string) string { return s.Environment()[name] }

// Inject applies a behavior to all requests that arrive until end is called. Behaviors that overlap apply in the order of injection.
func (s *Server) Inject(b Behavior) (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.behaviors = append(s.behaviors, &b)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.behaviors = slices.DeleteFunc(s.behaviors, func(other *Behavior) bool { return other == &b })
	}
}

// Requests returns how many requests of each kind have arrived, including those that failed. The kinds are GET, PUT, POST, DELETE and
// LIST.
func (s *Server) Requests() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.requests)
}

// BytesReceived returns the total size of the bodies of all requests.
func (s *Server) BytesReceived() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bytesTaken
}

// Close closes the listener and all connections.
func (s *Server) Close() {
	_ = s.http.Close()
	s.serving.Wait()
	if s.release != nil {
		s.release()
	}
}
