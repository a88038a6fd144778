package objectstest

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// RealServerVariable names the environment variable with the endpoint of a real S3 server, which must accept AccessKey and SecretKey.
// `make test-object-store` starts such a server.
const RealServerVariable = "REDRAFT_TEST_S3"

// RequireIsolation skips a test unless the network has no other interface than loopback. A test whose S3 client uses sockets must call
// it, so that no mistake can reach a real bucket or a metadata service.
func RequireIsolation(t testing.TB) {
	t.Helper()
	all, err := net.Interfaces()
	leadsOutside := func(i net.Interface) bool { return i.Flags&net.FlagUp != 0 && i.Flags&net.FlagLoopback == 0 }
	if err != nil || slices.ContainsFunc(all, leadsOutside) {
		t.Skip("skipped: an S3 client with sockets needs a network namespace that has only loopback, as in `make test-object-store`")
	}
}

// NewProxy is like NewServer, but creates a new bucket in the real server that RealServerVariable names, and passes the requests on.
func NewProxy(l net.Listener) (*Server, error) {
	target, err := url.Parse(os.Getenv(RealServerVariable))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", RealServerVariable, err)
	}
	transport := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 32}
	client, err := minio.New(target.Host, &minio.Options{Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), Region: Region,
		Transport: transport})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", RealServerVariable, err)
	}
	bucket := "test-" + strings.ToLower(rand.Text())
	if err := client.MakeBucket(context.Background(), bucket, minio.MakeBucketOptions{}); err != nil {
		return nil, fmt.Errorf("creating a bucket at %s: %w", target, err)
	}
	proxy := &httputil.ReverseProxy{Transport: transport, ErrorLog: log.New(io.Discard, "", 0), Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host // the signature covers it
	}}
	return serve(l, bucket, proxy, transport.CloseIdleConnections), nil
}
