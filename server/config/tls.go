package config

import (
	"crypto/tls"
	"errors"
	"math"
	"time"

	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/identity"
)

// tlsParameters lists Redis' directives for TLS. The files are read again whenever CONFIG SET sets any of these directives except
// tls-auto-reload-interval, even to its current value. That is how a renewed certificate takes effect for new connections.
func tlsParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "tls-cert-file", Usage: "path",
			Help: "this node's certificate for clients and other nodes, followed by its chain, in PEM format"},
		{Name: "tls-key-file", Usage: "path",
			Help: "private key for tls-cert-file, in PEM format"},
		{Name: "tls-key-file-pass", Flags: parameter.Sensitive, Usage: "password",
			Help: "password for tls-key-file; empty if the file is not encrypted"},
		{Name: "tls-client-cert-file", Usage: "path",
			Help: "certificate that this node presents when it connects to other nodes; if empty, tls-cert-file is used"},
		{Name: "tls-client-key-file", Usage: "path",
			Help: "private key for tls-client-cert-file, in PEM format"},
		{Name: "tls-client-key-file-pass", Flags: parameter.Sensitive, Usage: "password",
			Help: "password for tls-client-key-file; empty if the file is not encrypted"},
		{Name: "tls-ca-cert-file", Usage: "path",
			Help: "certificates of the trusted CAs, in PEM format"},
		{Name: "tls-ca-cert-dir", Usage: "path",
			Help: "directory of trusted CA certificates, in the same format as tls-ca-cert-file"},
		{Name: "tls-auto-reload-interval", Kind: parameter.Int, Default: "0", Max: math.MaxInt32, Usage: "seconds",
			Help: "how often to check the certificate, key and CA files, and reload them if they have changed; 0 to disable"},
		{Name: "tls-auth-clients", Kind: parameter.Enum, Default: "yes", Values: []string{"no", "yes", "optional"},
			Help: "whether clients must present a certificate; with optional, a certificate is verified only if the client presents one"},
		{Name: "tls-cluster", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "use mutual TLS between nodes; must be the same on all nodes"},
		{Name: "tls-replication", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "use TLS when joining through a member and after REPLICAOF, and announce this node's tls-port to other nodes; " +
				"requires tls-cluster"},
		{Name: "tls-protocols", Usage: "version…", Check: checkedBy(identity.ParseProtocols),
			Help: "TLS versions to support, as a contiguous range of TLSv1, TLSv1.1, TLSv1.2 and TLSv1.3; if empty, TLSv1.2 and TLSv1.3"},
		{Name: "tls-ciphers", Usage: "suite:…", Check: checkedBy(identity.ParseCiphers),
			Help: "cipher suites for TLS 1.2 and older, by name or DEFAULT; a leading - or ! excludes a suite; empty means DEFAULT"},
		{Name: "tls-session-caching", Kind: parameter.Bool, Default: "yes",
			Help: "whether clients may resume TLS sessions"},
		{Name: "tls-session-cache-timeout", Kind: parameter.Int, Default: "300", Max: 604800, Usage: "seconds",
			Help: "how long a client may resume a TLS session; 0 means one week"},
	}
}

// checkedBy returns a check that accepts what parse accepts.
func checkedBy[T any](parse func(string) (T, error)) func(string) (string, error) {
	return func(value string) (string, error) {
		_, err := parse(value)
		return value, err
	}
}

// TLS holds the configurations for crypto/tls that are derived from the parameters.
type TLS struct {
	Clients   *tls.Config // accepts clients at tls-port
	Nodes     *tls.Config // accepts other nodes at the cluster port; nil without tls-cluster
	HTTP      *tls.Config // accepts connections at http-port, without client certificates; nil without http-tls
	Connector *tls.Config // connects to other nodes, at either port; nil without tls-cluster

	Identity *identity.Identity // the content of the files
}

var (
	errNoCertificate = errors.New("tls-cert-file and tls-key-file are needed")
	errNoCA          = errors.New("tls-ca-cert-file or tls-ca-cert-dir is needed, unless tls-auth-clients, tls-cluster and tls-replication are all 'no'")
	errReplicaTLS    = errors.New("tls-replication needs tls-cluster, because nodes replicate through the cluster port")
)

// TLS reads the certificate, key and CA files, and returns the resulting configurations. It returns nil, and reads nothing, if no port uses
// TLS.
func (c *Config) TLS() (*TLS, error) {
	cluster := c.Bool("tls-cluster")
	replication := c.Bool("tls-replication")
	clients := c.Int("tls-port") != 0
	https := c.Bool("http-tls")
	if !clients && !https && !cluster && !replication {
		return nil, nil
	}
	authModes := map[string]identity.Auth{"no": identity.AuthNone, "optional": identity.AuthOptional, "yes": identity.AuthRequired}
	auth := authModes[c.Get("tls-auth-clients")]
	verifiesPeers := cluster || (clients && auth != identity.AuthNone)
	hasCA := c.Get("tls-ca-cert-file") != "" || c.Get("tls-ca-cert-dir") != ""
	switch {
	case replication && !cluster:
		return nil, errReplicaTLS
	case c.Get("tls-cert-file") == "" || c.Get("tls-key-file") == "":
		return nil, errNoCertificate
	case verifiesPeers && !hasCA:
		return nil, errNoCA
	}
	nodeIdentity, err := identity.Load(identity.Options{
		Own:    identity.Pair{Cert: c.Get("tls-cert-file"), Key: c.Get("tls-key-file"), Pass: c.Get("tls-key-file-pass")},
		Client: identity.Pair{Cert: c.Get("tls-client-cert-file"), Key: c.Get("tls-client-key-file"), Pass: c.Get("tls-client-key-file-pass")},
		CAFile: c.Get("tls-ca-cert-file"), CADir: c.Get("tls-ca-cert-dir"),
		Protocols: c.Get("tls-protocols"), Ciphers: c.Get("tls-ciphers"),
		Tickets: c.Bool("tls-session-caching"), TicketLife: time.Duration(c.Int("tls-session-cache-timeout")) * time.Second,
	})
	if err != nil {
		return nil, err
	}
	t := &TLS{Clients: nodeIdentity.ServerConfig(auth), Identity: nodeIdentity}
	if https {
		t.HTTP = nodeIdentity.ServerConfig(identity.AuthNone)
	}
	if cluster {
		t.Nodes = nodeIdentity.ServerConfig(identity.AuthRequired)
		t.Connector = nodeIdentity.ClientConfig("")
		t.Nodes.SessionTicketsDisabled = true
	}
	return t, nil
}
