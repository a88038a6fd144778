package objects_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

// partSize is the size of the parts of an upload without a large hint.
const partSize = 8 << 20

// A world is an S3 server on a network in memory, and the environment of its clients.
type world struct {
	*testing.T
	*objectstest.Server
	network *memnet.Network
	env     map[string]string
}

// simulate runs a test in simulated time.
func simulate(t *testing.T, test func(*world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &world{T: t, network: memnet.New()}
		w.Server = objectstest.NewServer(w.listen("127.0.0.1:0"))
		t.Cleanup(w.Close)
		w.env = w.Environment()
		test(w)
	})
}

func (w *world) listen(addr string) net.Listener {
	l, err := w.network.Host("store").Listen(context.Background(), "tcp", addr)
	must(w.T, err)
	return l
}

func (w *world) config() objects.Config {
	return objects.Config{Getenv: func(name string) string { return w.env[name] }, Dial: w.network.Host("client").DialContext}
}

// store returns a new client for the prefix "prod".
func (w *world) store() objects.Store { return connect(w.T, w.URL("prod"), w.config()) }

func connect(t *testing.T, url string, c objects.Config) objects.Store {
	t.Helper()
	s, err := objects.Connect(url, c)
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got the error %v, want %v", err, want)
	}
}

// wantError checks that err contains want, has no secret, and cannot be mistaken for an answer of the store.
func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Fatalf("got the error %v, want %q", err, want)
	}
	for _, secret := range []string{objectstest.SecretKey, "hunter2"} {
		if strings.Contains(err.Error(), secret) {
			t.Errorf("the error has a secret: %v", err)
		}
	}
	for _, other := range []error{io.EOF, io.ErrUnexpectedEOF, objects.ErrNotFound, objects.ErrConflict} {
		if errors.Is(err, other) {
			t.Errorf("the error %q matches %q", err, other)
		}
	}
}

func read(t *testing.T, s objects.Store, name string) (string, objects.Object) {
	t.Helper()
	r, o, err := s.Open(t.Context(), name)
	must(t, err)
	defer r.Close()
	var content strings.Builder
	_, err = io.Copy(&content, r)
	must(t, err)
	return content.String(), o
}

func wantContent(t *testing.T, s objects.Store, name, want string) objects.Object {
	t.Helper()
	got, o := read(t, s, name)
	if got != want || o.Size != int64(len(want)) || o.Name != name {
		t.Fatalf("%s has %d bytes (%.20q) and is described as %+v, want %d bytes (%.20q)", name, len(got), got, o, len(want), want)
	}
	return o
}

func wantMissing(t *testing.T, s objects.Store, name string) {
	t.Helper()
	_, _, err := s.Open(t.Context(), name)
	wantIs(t, err, objects.ErrNotFound)
}

func randomText(size int) string {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	return string(content)
}
