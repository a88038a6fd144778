package certs

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/config"
)

func keyOf(name string) ed25519.PrivateKey {
	seed := sha256.Sum256([]byte(name))
	return ed25519.NewKeyFromSeed(seed[:])
}

// encode returns a certificate in PEM for each word of the form subject/issuer or subject/issuer/peculiarity.
// Equal arguments give equal certificates.
func encode(t *testing.T, words string, now time.Time) (text []byte) {
	for word := range strings.FieldsSeq(words) {
		parts := strings.Split(word+"/", "/")
		c := &x509.Certificate{Subject: pkix.Name{CommonName: parts[0]}, NotBefore: now.AddDate(-1, 0, 0), NotAfter: now.AddDate(1, 0, 0),
			SerialNumber: big.NewInt(1), IsCA: true, BasicConstraintsValid: true}
		switch parts[2] {
		case "expired":
			c.NotAfter = now.Add(-time.Hour)
		case "future":
			c.NotBefore = now.Add(time.Hour)
		case "server":
			c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
		case "client":
			c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		}
		issuer := &x509.Certificate{Subject: pkix.Name{CommonName: parts[1]}}
		der, err := x509.CreateCertificate(rand.Reader, c, issuer, keyOf(parts[0]).Public(), keyOf(parts[1]))
		check(t, err)
		if parts[2] == "malformed" {
			der = der[:10]
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	return text
}

// A testNode is a Store with its files, its log and its clock.
type testNode struct {
	*Store
	t   *testing.T
	dir string
	log strings.Builder
	now time.Time
}

// newTestNode loads the certificate n/a and the CA a/a. With separate, there is also a client certificate.
func newTestNode(t *testing.T, cluster string, separate bool) *testNode {
	n := &testNode{t: t, dir: t.TempDir(), now: time.Now()}
	der, err := x509.MarshalPKCS8PrivateKey(keyOf("n"))
	check(t, err)
	key := filepath.Join(n.dir, "key")
	check(t, os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), 0o600))
	values := map[string]string{"tls-port": "1", "tls-cluster": cluster, "tls-auto-reload-interval": "60",
		"tls-cert-file": n.write("own", "n/a"), "tls-key-file": key, "tls-ca-cert-file": n.write("ca", "a/a")}
	if separate {
		values["tls-client-cert-file"], values["tls-client-key-file"] = n.write("client", "n/a"), key
	}
	c, err := config.FromMap(values)
	check(t, err)
	n.Store = NewStore(c, new(sync.Mutex), slog.New(slog.NewTextHandler(&n.log, nil)))
	check(t, n.Load())
	return n
}

func (n *testNode) write(name, words string) (path string) {
	path = filepath.Join(n.dir, name)
	check(n.t, os.WriteFile(path, encode(n.t, words, n.now), 0o600))
	return path
}

// tick lets the interval pass, and reports whether the files were reloaded.
func (n *testNode) tick() bool {
	before := n.Current()
	n.now = n.now.Add(time.Minute)
	n.Check(n.now)
	return n.Current() != before
}

// connects reports whether two nodes with this configuration accept each other.
func connects(t *testing.T, c *config.TLS) bool {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer func() { _ = l.Close() }()
	a, err := net.Dial("tcp", l.Addr().String())
	check(t, err)
	defer func() { _ = a.Close() }()
	b, err := l.Accept()
	check(t, err)
	defer func() { _ = b.Close() }()
	dialled := make(chan error, 1)
	go func() { dialled <- tls.Client(a, c.Connector).Handshake() }()
	accepted := tls.Server(b, c.Nodes).Handshake()
	return <-dialled == nil && accepted == nil
}

// TestBadRenewal: an automatic reload rejects exactly the files with which nodes cannot connect. CONFIG SET accepts them, and logs one line.
func TestBadRenewal(t *testing.T) {
	for _, test := range []struct{ name, cluster, own, client, trusted, want string }{
		{"good", "yes", "n/i i/a", "", "a/a", ""},
		{"self-signed", "yes", "n/n", "", "n/n", ""},
		{"unused expired certificates", "yes", "n/a a/b/expired", "", "b/b/expired a/a/expired a/a", ""},
		{"separate usages", "yes", "n/a/server", "n/a/client", "a/a", ""},
		{"no intermediate", "yes", "n/i", "", "a/a", "unknown authority"},
		{"other CA", "yes", "n/b", "", "a/a", "unknown authority"},
		{"only for servers", "yes", "n/a/server", "", "a/a", "clientAuth"},
		{"only for clients", "yes", "n/a/client", "", "a/a", "serverAuth"},
		{"bad client certificate", "yes", "n/a", "n/a/server", "a/a", "tls-client-cert-file"},
		{"not valid yet", "yes", "n/a/future", "", "a/a", `"CN=n" is only valid`},
		{"expired intermediate", "yes", "n/i i/a/expired", "", "a/a", `"CN=i" is only valid`},
		{"expired CA", "yes", "n/a", "", "a/a/expired", `"CN=a" is only valid`},
		{"malformed chain", "yes", "n/a i/a/malformed", "", "a/a", "malformed"},
		{"CA only for clients", "no", "n/b/server", "", "a/a", ""},
		{"expired intermediate for clients", "no", "n/i i/b/expired", "", "a/a", `"CN=i" is only valid`},
	} {
		t.Run(test.name, func(t *testing.T) {
			n := newTestNode(t, test.cluster, test.client != "")
			n.write("own", test.own)
			n.write("client", test.client)
			n.write("ca", test.trusted)
			good, reloaded := test.want == "", n.tick()
			n.tick()
			warnings := strings.Count(n.log.String(), "cannot be reloaded")
			if reloaded != good || !strings.Contains(n.ReloadError(), test.want) || !good && warnings != 1 {
				t.Errorf("reloaded: %v, error: %q, %d warnings", reloaded, n.ReloadError(), warnings)
			}

			n.log.Reset()
			check(t, n.Load())
			n.tick()
			n.tick()
			if lines := strings.Count(n.log.String(), "\n"); good && lines != 0 || !good && lines != 1 {
				t.Errorf("the log after CONFIG SET: %q", n.log.String())
			}
			if test.cluster == "yes" && connects(t, n.Current()) != good {
				t.Error("a real handshake disagrees")
			}
		})
	}
}

// TestRotationOfCA follows docs/tls.md. A file that comes too early is loaded as soon as the other file fits.
func TestRotationOfCA(t *testing.T) {
	n := newTestNode(t, "yes", false)
	for i, step := range []struct {
		file, content string
		reloaded      bool
	}{
		{"ca", "a/a b/b", true}, {"own", "n/b", true}, {"ca", "b/b", true},
		{"own", "n/c", false}, {"ca", "b/b c/c", true},
		{"ca", "d/d", false}, {"own", "n/d", true},
	} {
		n.write(step.file, step.content)
		reloaded := n.tick()
		if reloaded != step.reloaded || reloaded != (n.ReloadError() == "") {
			t.Errorf("step %d: reloaded: %v, error: %q", i, reloaded, n.ReloadError())
		}
	}
}
