package backup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"

	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

// errIdentity starts the error of a file with private keys that cannot be used.
var errIdentity = errors.New("backup-identity")

// Access holds the settings for reaching object stores, and the keys for encrypting and decrypting backups. The fields correspond to
// the parameters backup-endpoint, backup-region, backup-instance-metadata, backup-recipients and backup-identity. A nil *Access is like
// the zero value, which uses the AWS environment variables and does not encrypt.
type Access struct {
	Endpoint, Region string
	// InstanceMetadata allows requests for credentials to the instance metadata service and to the endpoints of container platforms.
	InstanceMetadata bool
	// Recipients are the age public keys for which backups are encrypted, separated by spaces or commas.
	Recipients string
	// IdentityFile is the path of a file with age private keys. It is read once, when it is first needed, so it may be a pipe.
	IdentityFile string
	// Getenv reads the environment variables with the credentials; nil means os.Getenv.
	Getenv func(string) string
	// Dial opens all connections; nil means TCP.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)

	keys atomic.Pointer[encryption.Identities] // from IdentityFile; nil until it has been read
}

// Check returns an error if a setting or url is malformed. url may be empty. Check sends no request, and does not read IdentityFile. The
// error does not quote the value, which may be a secret by mistake.
func (a *Access) Check(url string) error {
	s := a.settings()
	if err := (objects.Config{Endpoint: s.Endpoint}).Check(); err != nil {
		return fmt.Errorf("backup-endpoint: %w", err)
	}
	if err := (objects.Config{Region: s.Region}).Check(); err != nil {
		return fmt.Errorf("backup-region: %w", err)
	}
	if _, err := a.recipients(); err != nil {
		return err
	}
	if err := encryption.CheckIdentityPath(s.IdentityFile); err != nil {
		return fmt.Errorf("%w: %w", errIdentity, err)
	}
	if url == "" {
		return nil
	}
	store, err := a.connect(url)
	if err != nil {
		return err
	}
	store.Close()
	return nil
}

// settings returns a, or the zero value if a is nil.
func (a *Access) settings() *Access {
	if a == nil {
		return new(Access)
	}
	return a
}

// connect returns the store at url. It sends no request. The caller has to close the store.
func (a *Access) connect(url string) (objects.Store, error) {
	s := a.settings()
	return objects.Connect(url, objects.Config{Endpoint: s.Endpoint, Region: s.Region, InstanceMetadata: s.InstanceMetadata,
		Getenv: s.Getenv, Dial: s.Dial})
}

func (a *Access) recipients() (encryption.Recipients, error) {
	r, err := encryption.ParseRecipients(a.settings().Recipients)
	if err != nil {
		return r, fmt.Errorf("backup-recipients: %w", err)
	}
	return r, nil
}

// identities reads IdentityFile. Without such a file, the result has no keys.
func (a *Access) identities() (encryption.Identities, error) {
	s := a.settings()
	if loaded := s.keys.Load(); loaded != nil {
		return *loaded, nil
	}
	ids, err := encryption.LoadIdentities(s.IdentityFile)
	if err != nil {
		return ids, fmt.Errorf("%w: %v", errIdentity, err) // err is not wrapped: a missing key file must not pass for a missing backup
	}
	s.keys.Store(&ids)
	return ids, nil
}
