package harness

import (
	"os"

	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption/encryptiontest"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects/objectstest"
)

// A Bucket is an empty bucket in an S3 server. The embedded Server has its URLs, counts requests and injects errors.
type Bucket struct {
	*objectstest.Server
	t *T
}

// StartBucket starts an S3 server in the network of the test. The nodes and subcommands that the test starts from now on find its
// endpoint and its credentials in their environment, so they need only a URL.
//
// In real time, the test is skipped outside a network namespace that has only loopback. There, the bucket is in a real server if
// objectstest.RealServerVariable is set.
func (t *T) StartBucket() *Bucket {
	t.Helper()
	if t.simulation == nil {
		objectstest.RequireIsolation(t)
	}
	b := &Bucket{t: t}
	if t.simulation == nil && os.Getenv(objectstest.RealServerVariable) != "" {
		var err error
		b.Server, err = objectstest.NewProxy(t.Listen())
		if err != nil {
			t.Fatal(err)
		}
	} else {
		b.Server = objectstest.NewServer(t.Listen())
	}
	t.Cleanup(b.Close)
	for name, value := range b.Environment() {
		t.Setenv(name, value)
	}
	return b
}

// Store returns a client for a prefix of the bucket, which may be empty. Its requests are counted, and get the injected errors.
func (b *Bucket) Store(prefix string) objects.Store {
	b.t.Helper()
	store, err := objects.Connect(b.URL(prefix), objects.Config{Getenv: b.Getenv, Dial: b.t.DialContext})
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(store.Close)
	return store
}

// NewKey generates an age key. It returns the value for backup-recipients, and the path of a file for backup-identity.
func (t *T) NewKey() (recipient, identityFile string) {
	t.Helper()
	return encryptiontest.NewKey(t)
}
