package objects

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"golang.org/x/net/http/httpproxy"
)

const (
	dialTimeout = 5 * time.Second
	// idleTimeout is below the 20 seconds after which Amazon S3 closes an idle connection.
	idleTimeout = 15 * time.Second
	// stallTimeout is how long a request may make no progress.
	stallTimeout = 10 * time.Second
	// A request gets another second of stallTimeout for each drainRate bytes of its body, up to maxDrain bytes. Those bytes may wait in
	// the socket's buffer, where their progress is not visible.
	drainRate = 256 << 10
	maxDrain  = 8 << 20
	// assembleTimeout replaces stallTimeout while the store joins the parts of an upload.
	assembleTimeout = 5 * time.Minute
)

var errStalled = errors.New("the connection has stalled")

// transport sends HTTP requests, and fails those that stall. There is no limit on the total time, because objects can have any size.
type transport struct {
	http *http.Transport
}

// The keys of context values that change how transport sends a request.
type (
	directKey   struct{} // if present, no proxy is used
	bareETagKey struct{} // the value of an If-Match header without quotes, which the S3 client cannot send
)

func newTransport(c Config) (*transport, error) {
	roots, err := trustedCAs(c.Getenv("AWS_CA_BUNDLE"))
	if err != nil {
		return nil, err
	}
	return &transport{&http.Transport{
		Proxy: proxyFrom(c.Getenv),
		DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, dialTimeout)
			defer cancel()
			return c.Dial(ctx, network, addr)
		},
		TLSClientConfig:     &tls.Config{RootCAs: roots},
		TLSHandshakeTimeout: stallTimeout,
		IdleConnTimeout:     idleTimeout,
		MaxIdleConnsPerHost: 8,
		DisableCompression:  true,
	}}, nil
}

// proxyFrom is like http.ProxyFromEnvironment, for the given environment.
func proxyFrom(getenv func(string) string) func(*http.Request) (*url.URL, error) {
	either := func(upper, lower string) string {
		if value := getenv(upper); value != "" {
			return value
		}
		return getenv(lower)
	}
	config := httpproxy.Config{
		HTTPProxy:  either("HTTP_PROXY", "http_proxy"),
		HTTPSProxy: either("HTTPS_PROXY", "https_proxy"),
		NoProxy:    either("NO_PROXY", "no_proxy"),
	}
	choose := config.ProxyFunc()
	return func(r *http.Request) (*url.URL, error) {
		if r.Context().Value(directKey{}) != nil {
			return nil, nil
		}
		return choose(r.URL)
	}
}

func (t *transport) close() { t.http.CloseIdleConnections() }

// client returns an HTTP client that follows no redirects.
func (t *transport) client() *http.Client {
	return &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// patience returns how long a request may make no progress.
func patience(r *http.Request) time.Duration {
	if r.Method == http.MethodPost && r.URL.Query().Has("uploadId") {
		return assembleTimeout
	}
	return stallTimeout + time.Duration(min(r.ContentLength, maxDrain)/drainRate)*time.Second
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(r.Context())
	e := &exchange{cancel: cancel, patience: patience(r), sending: true}
	e.watchdog = time.AfterFunc(e.patience, func() { cancel(errStalled) })
	r = r.Clone(ctx)
	if etag, ok := ctx.Value(bareETagKey{}).(string); ok && r.Method == http.MethodPut {
		r.Header.Set("If-Match", etag)
	}
	if r.Body != nil && r.Body != http.NoBody {
		r.Body = requestBody{r.Body, e}
	}
	response, err := t.http.RoundTrip(r)
	e.endSending()
	if err != nil {
		e.end()
		return nil, err
	}
	response.Body = responseBody{response.Body, e}
	return response, nil
}

// exchange is one request and its response.
type exchange struct {
	cancel   context.CancelCauseFunc
	patience time.Duration
	watchdog *time.Timer // cancels the exchange; it runs only while the exchange waits for the network

	mu      sync.Mutex
	sending bool // no response has arrived yet
	ended   bool
}

func (e *exchange) endSending() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.sending = false
	e.watchdog.Stop()
}

func (e *exchange) end() {
	e.cancel(nil)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.ended = true
}

// requestBody counts each read as progress. Package http may still read a body after an early response, so requestBody refuses reads
// once the exchange has ended and the caller may reuse its buffer.
type requestBody struct {
	io.ReadCloser
	*exchange
}

func (b requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended {
		return 0, http.ErrBodyReadAfterClose
	}
	if b.sending {
		b.watchdog.Reset(b.patience)
	}
	return b.ReadCloser.Read(p)
}

// responseBody limits the time of each read. The time between reads does not count.
type responseBody struct {
	io.ReadCloser
	*exchange
}

func (b responseBody) Read(p []byte) (int, error) {
	b.watchdog.Reset(b.patience)
	defer b.watchdog.Stop()
	return b.ReadCloser.Read(p)
}

func (b responseBody) Close() error {
	defer b.end()
	return b.ReadCloser.Close()
}
