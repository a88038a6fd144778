// Package identity builds crypto/tls configurations from files: a node's certificate, its private key, and the CAs that it trusts. It does
// not watch the files; after a change, call Load again.
package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/redraftdb/redraft/fsm/command"
)

// Pair names two PEM files: a certificate followed by its chain, and the certificate's private key.
type Pair struct {
	Cert, Key string
	// Pass decrypts the key; empty if it is not encrypted.
	Pass string
}

// Options are the values of Redis' TLS directives.
type Options struct {
	// Own is the certificate of the node. It is required for a server, and optional for a client.
	Own Pair
	// Client replaces Own in connections that the node opens itself. If it is empty, Own is used.
	Client Pair
	// CAFile is a file of trusted CA certificates in PEM format, and CADir is a directory of such files. If neither is set, the system's
	// CAs are trusted, and a client also checks the server's name.
	CAFile, CADir string
	// Protocols restricts the versions of TLS; see ParseProtocols.
	Protocols string
	// Ciphers restricts the cipher suites of TLS 1.2 and older; see ParseCiphers.
	Ciphers string
	// Tickets lets clients resume sessions.
	Tickets bool
	// TicketLife is how long a session can be resumed; 0 for the limit of crypto/tls, a week.
	TicketLife time.Duration
}

// Identity is the content of the files that Load has read. It is immutable.
type Identity struct {
	own, client *tls.Certificate
	authorities *x509.CertPool      // nil for the system's CAs
	trusted     []*x509.Certificate // the content of authorities
	malformed   []string            // see MalformedCAFiles
	protocols   Protocols
	ciphers     []uint16
	options     Options
}

// Load reads and checks the files that o names, and its lists of protocols and ciphers. An error about a file includes the file's name.
func Load(o Options) (*Identity, error) {
	i := &Identity{options: o}
	var err error
	i.protocols, err = ParseProtocols(o.Protocols)
	if err != nil {
		return nil, err
	}
	i.ciphers, err = ParseCiphers(o.Ciphers)
	if err != nil {
		return nil, err
	}
	i.own, err = o.Own.load()
	if err != nil {
		return nil, err
	}
	i.client = i.own
	if o.Client != (Pair{}) {
		i.client, err = o.Client.load()
		if err != nil {
			return nil, err
		}
	}
	i.trusted, err = i.loadAuthorities(o.CAFile, o.CADir)
	if err != nil {
		return nil, err
	}
	i.authorities = poolOf(i.trusted)
	return i, nil
}

// Certificates returns the certificates of Options.Own and Options.Client, each followed by its chain, and those of the trusted CAs.
// A result is empty if its files were not named. The caller must not change the results.
func (i *Identity) Certificates() (own, client, trusted []*x509.Certificate) {
	if i.own != nil {
		own = parseAll(i.own.Certificate)
	}
	if i.client != i.own && i.client != nil {
		client = parseAll(i.client.Certificate)
	}
	return own, client, i.trusted
}

// MalformedCAFiles returns the paths of the CA files in which Load skipped a malformed certificate. The caller must not change the result.
func (i *Identity) MalformedCAFiles() []string { return i.malformed }

// ErrPair means that a certificate has no key, or a key has no certificate.
var ErrPair = errors.New("a certificate needs its key and the other way round, but only one of the two files is given")

// load reads the files. It returns nil if none are named.
func (p Pair) load() (*tls.Certificate, error) {
	switch {
	case p.Cert == "" && p.Key == "":
		return nil, nil
	case p.Cert == "" || p.Key == "":
		return nil, ErrPair
	}
	cert, err := readText(p.Cert)
	if err != nil {
		return nil, err
	}
	key, err := readKey(p.Key, p.Pass)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.Key, err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", p.Cert, p.Key, err)
	}
	return &pair, nil
}

// readText reads a PEM file as plain text. It removes any byte order mark, because package pem would silently skip the block after it.
func readText(path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	return []byte(command.PlainText(string(content))), err
}

// Auth says whether clients need a certificate.
type Auth int

// The ways to authenticate clients.
const (
	AuthNone     Auth = iota // client certificates are ignored
	AuthOptional             // a client without a certificate is accepted, one with an invalid certificate is not
	AuthRequired             // every client needs a valid certificate
)

// ServerConfig returns the configuration for accepted connections. Options.Own must be set.
func (i *Identity) ServerConfig(auth Auth) *tls.Config {
	c := i.config(i.own)
	c.ClientCAs = i.authorities
	switch auth {
	case AuthOptional:
		c.ClientAuth = tls.VerifyClientCertIfGiven
	case AuthRequired:
		c.ClientAuth = tls.RequireAndVerifyClientCert
	}
	c.SessionTicketsDisabled = !i.options.Tickets
	if i.options.Tickets && i.options.TicketLife > 0 {
		limitTickets(c, i.options.TicketLife)
	}
	return c
}

// ClientConfig returns the configuration for connections to host.
//
// As in Redis' own clients, a server is trusted if its certificate is from a CA in CAFile or CADir, whatever its name. The system's CAs
// issue certificates to anybody, so when they are used, the certificate must also be valid for host.
func (i *Identity) ClientConfig(host string) *tls.Config {
	c := i.config(i.client)
	c.ServerName = host
	if i.authorities != nil {
		c.InsecureSkipVerify = true // verify checks everything except the name
		c.VerifyConnection = i.verify
	}
	return c
}

// verify checks a server's certificate. The server has presented one, or the handshake would have failed. The error has the same type as
// the error from the check in crypto/tls.
func (i *Identity) verify(state tls.ConnectionState) error {
	intermediates := x509.NewCertPool()
	for _, c := range state.PeerCertificates[1:] {
		intermediates.AddCert(c)
	}
	_, err := state.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: i.authorities, Intermediates: intermediates,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}})
	if err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: state.PeerCertificates, Err: err}
	}
	return nil
}

// config returns the settings that ServerConfig and ClientConfig share.
func (i *Identity) config(certificate *tls.Certificate) *tls.Config {
	c := &tls.Config{MinVersion: i.protocols.min, MaxVersion: i.protocols.max, CipherSuites: i.ciphers}
	if certificate != nil {
		c.Certificates = []tls.Certificate{*certificate}
	}
	return c
}
