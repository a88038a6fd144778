package objects

import (
	"crypto/x509"
	"fmt"
	"os"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// trustedCAs returns the certificates in the file at path, which is the value of AWS_CA_BUNDLE. For an empty path it returns the
// system's CAs, or built-in ones if the system has none, as in redraft's container image.
func trustedCAs(path string) (*x509.CertPool, error) {
	if path == "" {
		system, err := x509.SystemCertPool()
		if err != nil || system.Equal(x509.NewCertPool()) {
			return builtInCAs(), nil
		}
		return system, nil
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %v", err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(content) {
		return nil, fmt.Errorf("AWS_CA_BUNDLE: %s has no certificate in PEM format", path)
	}
	return roots, nil
}

// builtInCAs returns the CAs that Mozilla trusts for web servers.
func builtInCAs() *x509.CertPool {
	roots := x509.NewCertPool()
	for root := range bundle.Roots() {
		if certificate, err := x509.ParseCertificate(root.Certificate); err == nil {
			roots.AddCertWithConstraint(certificate, root.Constraint)
		}
	}
	return roots
}
