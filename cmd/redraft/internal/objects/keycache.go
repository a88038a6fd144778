package objects

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// rereadInterval is how often keys without an expiry time are looked up again, because their file may have changed.
	rereadInterval = time.Minute
	// renewMargin is how long before their expiry temporary keys are renewed.
	renewMargin = 5 * time.Minute
	// renewPause is the minimum time between two attempts to renew keys that are still valid.
	renewPause = 10 * time.Second
)

// keys are AWS credentials.
type keys struct {
	id, secret, token string
	expires           time.Time // zero if unknown
	source            string    // where they come from, for messages
}

// keyCache holds the current keys of a store. A request calls refresh, which may wait for the network, and the S3 client then takes
// the keys through the methods of credentials.Provider, which never wait. The client calls those with a mutex held, so waiting there
// would ignore the contexts of other requests.
type keyCache struct {
	finder     *keyFinder
	current    atomic.Pointer[keys] // never nil
	distrusted atomic.Bool          // the store has rejected the current keys

	turn    chan struct{} // a lock that guards renewAt
	renewAt time.Time
}

func newKeyCache(finder *keyFinder) *keyCache {
	c := &keyCache{finder: finder, turn: make(chan struct{}, 1)}
	c.current.Store(new(keys))
	return c
}

// refresh looks up the keys if that is due. If the lookup fails, temporary keys stay in use until they expire.
func (c *keyCache) refresh(ctx context.Context) error {
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	distrusted := c.distrusted.Swap(false)
	if !distrusted && time.Now().Before(c.renewAt) {
		return nil
	}
	found, err := c.finder.find(ctx)
	now := time.Now()
	switch {
	case err != nil && now.Before(c.current.Load().expires):
		c.renewAt = now.Add(renewPause)
		return nil
	case err != nil:
		c.renewAt = time.Time{}
		return err
	case found.expires.IsZero():
		c.renewAt = now.Add(rereadInterval)
	default:
		c.renewAt = now.Add(max(renewPause, found.expires.Sub(now)-renewMargin))
	}
	c.current.Store(&found)
	return nil
}

// distrust makes the next request look up the keys again.
func (c *keyCache) distrust() { c.distrusted.Store(true) }

func (c *keyCache) source() string { return c.current.Load().source }

// secrets returns what no message may contain. That includes the id, which may have been swapped with the secret by mistake.
func (c *keyCache) secrets() []string {
	k := c.current.Load()
	return []string{k.token, k.secret, k.id}
}

// Retrieve implements credentials.Provider.
func (c *keyCache) Retrieve() (credentials.Value, error) {
	k := c.current.Load()
	return credentials.Value{AccessKeyID: k.id, SecretAccessKey: k.secret, SessionToken: k.token, SignerType: credentials.SignatureV4}, nil
}

// RetrieveWithCredContext implements credentials.Provider.
func (c *keyCache) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return c.Retrieve()
}

// IsExpired implements credentials.Provider. It keeps the client from caching the keys a second time.
func (c *keyCache) IsExpired() bool { return true }
