// Package authority creates certificate authorities and certificates for tests, as files.
package authority

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// An Authority signs certificates. Its own certificate is in File.
type Authority struct {
	File string

	t    testing.TB
	dir  string
	cert *x509.Certificate
	key  crypto.Signer
}

// New creates a CA whose files are removed when the test ends.
func New(t testing.TB) *Authority {
	t.Helper()
	a := &Authority{t: t, dir: t.TempDir()}
	a.File = filepath.Join(a.dir, "ca.crt")
	a.key = a.newKey(false)
	a.cert = &x509.Certificate{SerialNumber: serial(t), Subject: pkix.Name{CommonName: "authority of a test"},
		NotBefore: time.Now().Add(-24 * time.Hour), NotAfter: time.Now().AddDate(10, 0, 0),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	der, err := x509.CreateCertificate(rand.Reader, a.cert, a.cert, a.key.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	writePEM(t, a.File, "CERTIFICATE", der)
	return a
}

// A Leaf is a certificate to issue.
type Leaf struct {
	Name  string    // name of the subject, and of the files NAME.crt and NAME.key
	Until time.Time // when the certificate expires; zero means tomorrow
	RSA   bool      // use an RSA key instead of an elliptic-curve key
}

// Issue writes a certificate for localhost and 127.0.0.1, and its key. An earlier certificate with the same name is replaced.
func (a *Authority) Issue(l Leaf) (cert, key string) {
	t := a.t
	t.Helper()
	if l.Until.IsZero() {
		l.Until = time.Now().Add(24 * time.Hour)
	}
	private := a.newKey(l.RSA)
	template := &x509.Certificate{SerialNumber: serial(t), Subject: pkix.Name{CommonName: l.Name},
		NotBefore: time.Now().Add(-48 * time.Hour), NotAfter: l.Until,
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, private.Public(), a.key)
	if err != nil {
		t.Fatal(err)
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	cert = filepath.Join(a.dir, l.Name+".crt")
	key = filepath.Join(a.dir, l.Name+".key")
	writePEM(t, cert, "CERTIFICATE", der)
	writePEM(t, key, "PRIVATE KEY", pkcs8)
	return cert, key
}

func (a *Authority) newKey(useRSA bool) crypto.Signer {
	a.t.Helper()
	var key crypto.Signer
	var err error
	if useRSA {
		key, err = rsa.GenerateKey(rand.Reader, 2048)
	} else {
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	}
	if err != nil {
		a.t.Fatal(err)
	}
	return key
}

func serial(t testing.TB) *big.Int {
	t.Helper()
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 100))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func writePEM(t testing.TB, path, kind string, der []byte) {
	t.Helper()
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
}
