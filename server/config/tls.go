package config

import (
	"crypto/tls"
	"errors"
	"math"
	"time"

	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/identity"
)

// tlsParameters lists Redis' directives for TLS. The files are read again whenever CONFIG SET sets any of them, even to the
// same name. So a renewed certificate takes effect, for new connections.
func tlsParameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: "tls-cert-file", Usage: "path",
			Help: "certificate of this node for clients and other nodes, followed by its chain, in PEM"},
		{Name: "tls-key-file", Usage: "path",
			Help: "private key of tls-cert-file, in PEM"},
		{Name: "tls-key-file-pass", Flags: parameter.Sensitive, Usage: "password",
			Help: "password of tls-key-file; empty if the file is not encrypted"},
		{Name: "tls-client-cert-file", Usage: "path",
			Help: "certificate that this node presents when it connects to other nodes; empty for tls-cert-file"},
		{Name: "tls-client-key-file", Usage: "path",
			Help: "private key of tls-client-cert-file, in PEM"},
		{Name: "tls-client-key-file-pass", Flags: parameter.Sensitive, Usage: "password",
			Help: "password of tls-client-key-file; empty if the file is not encrypted"},
		{Name: "tls-ca-cert-file", Usage: "path",
			Help: "certificates of the trusted authorities, in PEM"},
		{Name: "tls-ca-cert-dir", Usage: "path",
			Help: "directory of files like tls-ca-cert-file"},
		{Name: "tls-auto-reload-interval", Kind: parameter.Int, Default: "0", Max: math.MaxInt32, Usage: "seconds",
			Help: "how often to check the certificate, key and CA files, and reload them if they have changed; 0 for never"},
		{Name: "tls-auth-clients", Kind: parameter.Enum, Default: "yes", Values: []string{"no", "yes", "optional"},
			Help: "whether clients need a certificate; with optional, a certificate is checked if there is one"},
		{Name: "tls-cluster", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "use TLS between nodes, with certificates on both sides; the same on all nodes"},
		{Name: "tls-replication", Kind: parameter.Bool, Default: "no", Flags: parameter.Immutable,
			Help: "use TLS to join through a member and after REPLICAOF, and announce this node's tls-port to other nodes; needs tls-cluster"},
		{Name: "tls-protocols", Usage: "version…", Check: checkedBy(identity.ParseProtocols),
			Help: "supported versions of TLS, without a gap: TLSv1, TLSv1.1, TLSv1.2, TLSv1.3; empty for the last two"},
		{Name: "tls-ciphers", Usage: "suite:…", Check: checkedBy(identity.ParseCiphers),
			Help: "cipher suites for TLS 1.2 and older, by name or DEFAULT; - or ! in front of a suite excludes it; empty for DEFAULT"},
		{Name: "tls-session-caching", Kind: parameter.Bool, Default: "yes",
			Help: "whether clients may resume TLS sessions"},
		{Name: "tls-session-cache-timeout", Kind: parameter.Int, Default: "300", Max: 604800, Usage: "seconds",
			Help: "how long clients may resume a TLS session; 0 for a week"},
	}
}

// checkedBy returns a check that accepts what parse accepts.
func checkedBy[T any](parse func(string) (T, error)) func(string) (string, error) {
	return func(value string) (string, error) {
		_, err := parse(value)
		return value, err
	}
}

// TLS holds the configurations for crypto/tls that follow from the parameters.
type TLS struct {
	Clients   *tls.Config // accepts clients at tls-port
	Nodes     *tls.Config // accepts other nodes at the cluster port; nil without tls-cluster
	HTTP      *tls.Config // accepts connections at http-port, without client certificates; nil without http-tls
	Connector *tls.Config // connects to other nodes, at either port; nil without tls-cluster

	Identity *identity.Identity // the content of the files
}

var (
	errNoCertificate = errors.New("tls-cert-file and tls-key-file are needed")
	errNoAuthority   = errors.New("tls-ca-cert-file or tls-ca-cert-dir is needed, unless tls-auth-clients, tls-cluster and tls-replication are all 'no'")
	errReplicaTLS    = errors.New("tls-replication needs tls-cluster, because nodes replicate through the cluster port")
)

// TLS reads the files that the parameters name. It returns nil, and reads nothing, if no port uses TLS.
func (c *Config) TLS() (*TLS, error) {
	cluster, replication := c.Bool("tls-cluster"), c.Bool("tls-replication")
	clients, https := c.Int("tls-port") != 0, c.Bool("http-tls")
	if !clients && !https && !cluster && !replication {
		return nil, nil
	}
	auth := map[string]identity.Auth{"no": identity.AuthNone, "optional": identity.AuthOptional, "yes": identity.AuthRequired}[c.Get("tls-auth-clients")]
	verifiesPeers := cluster || clients && auth != identity.AuthNone
	hasCA := c.Get("tls-ca-cert-file") != "" || c.Get("tls-ca-cert-dir") != ""
	switch {
	case replication && !cluster:
		return nil, errReplicaTLS
	case c.Get("tls-cert-file") == "" || c.Get("tls-key-file") == "":
		return nil, errNoCertificate
	case verifiesPeers && !hasCA:
		return nil, errNoAuthority
	}
	own, err := identity.Load(identity.Options{
		Own:    identity.Pair{Cert: c.Get("tls-cert-file"), Key: c.Get("tls-key-file"), Pass: c.Get("tls-key-file-pass")},
		Client: identity.Pair{Cert: c.Get("tls-client-cert-file"), Key: c.Get("tls-client-key-file"), Pass: c.Get("tls-client-key-file-pass")},
		CAFile: c.Get("tls-ca-cert-file"), CADir: c.Get("tls-ca-cert-dir"),
		Protocols: c.Get("tls-protocols"), Ciphers: c.Get("tls-ciphers"),
		Tickets: c.Bool("tls-session-caching"), TicketLife: time.Duration(c.Int("tls-session-cache-timeout")) * time.Second,
	})
	if err != nil {
		return nil, err
	}
	t := &TLS{Clients: own.ServerConfig(auth), Identity: own}
	if https {
		t.HTTP = own.ServerConfig(identity.AuthNone)
	}
	if cluster {
		t.Nodes = own.ServerConfig(identity.AuthRequired)
		t.Connector = own.ClientConfig("")
		t.Nodes.SessionTicketsDisabled = true
	}
	return t, nil
}
