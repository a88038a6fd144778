package harness

import (
	"crypto/tls"
	"slices"
	"time"

	"github.com/redraftdb/redraft/server/identity"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// SecureFlags returns the TLS flags of a node. The node's certificate is signed by issuerCA, and the node trusts certificates that are
// signed by trustedCA.
func SecureFlags(issuerCA, trustedCA *authority.Authority, name string) []string {
	cert, key := issuerCA.Issue(authority.Leaf{Name: name, Until: time.Now().AddDate(1, 0, 0)}) // far enough off to avoid an expiry warning
	return []string{"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", trustedCA.File,
		"--tls-cluster", "yes", "--tls-replication", "yes", "--cluster-secret", "the same on all nodes"}
}

// NewSecureNode is like NewNode, but the client port uses TLS. The test connects to it with config.
func (t *T) NewSecureNode(name string, config *tls.Config, args ...string) *Node {
	t.Helper()
	p := t.NewNode(name)
	p.TLS = config
	p.Args[slices.Index(p.Args, "--port")] = "--tls-port"
	p.Args = append(append(p.Args, "--port", "0"), args...)
	return p
}

// SecureClient returns the TLS configuration of a client whose certificate comes from ca, and which trusts ca.
func SecureClient(t *T, ca *authority.Authority) (config *tls.Config, cert, key string) {
	t.Helper()
	cert, key = ca.Issue(authority.Leaf{Name: "client"})
	i, err := identity.Load(identity.Options{Own: identity.Pair{Cert: cert, Key: key}, CAFile: ca.File})
	if err != nil {
		t.Fatal(err)
	}
	return i.ClientConfig("localhost"), cert, key
}
