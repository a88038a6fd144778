package certs

import (
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/server/config"
)

// Verify returns why peers would reject the certificates of a node at the given time, or nil. The text of the error does not depend on
// that time, so callers can compare it.
//
// With tls-cluster, it performs the checks of the handshake between nodes, and assumes that the other nodes trust the same CAs. Otherwise
// it checks only the dates, because clients may trust any CA.
func Verify(t *config.TLS, now time.Time) error {
	server, client := presented(t)
	_, separateClientChain, trusted := t.Identity.Certificates()
	clientParameter := "tls-client-cert-file"
	if len(separateClientChain) == 0 {
		clientParameter = "tls-cert-file"
	}
	for _, role := range []struct {
		parameter string
		encoded   [][]byte
		usage     usage
	}{
		{"tls-cert-file", server, usage{x509.ExtKeyUsageServerAuth, "serverAuth"}},
		{clientParameter, client, usage{x509.ExtKeyUsageClientAuth, "clientAuth"}},
	} {
		chain, err := parseChain(role.encoded)
		switch {
		case err != nil:
		case t.Nodes != nil:
			err = verifyChain(chain, t.Nodes.ClientCAs, role.usage, now)
		default:
			err = checkDates(chain, trusted, now)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", role.parameter, err)
		}
	}
	return nil
}

// A usage is an extended key usage, with its OpenSSL name.
type usage struct {
	value x509.ExtKeyUsage
	name  string
}

// presented returns the certificate chains, in DER, that a node presents as a TLS server and as a TLS client.
// Unlike identity.Identity.Certificates, it includes malformed certificates.
func presented(t *config.TLS) (server, client [][]byte) {
	return t.Clients.Certificates[0].Certificate, t.Identity.ClientConfig("").Certificates[0].Certificate
}

// parseChain parses certificates in DER. As in a handshake, a single malformed certificate is an error.
func parseChain(encoded [][]byte) (chain []*x509.Certificate, err error) {
	for _, der := range encoded {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		chain = append(chain, c)
	}
	return chain, nil
}

// verifyChain checks a chain as a TLS handshake does, except that it does not check the host name.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool, u usage, now time.Time) error {
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{u.value},
		CurrentTime: now})
	_, unknown := errors.AsType[x509.UnknownAuthorityError](err)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](err)
	switch {
	case unknown:
		return fmt.Errorf("the certificate %q is signed by an unknown authority: its chain is incomplete, or its CA is not in tls-ca-cert-file",
			chain[0].Subject)
	case isInvalid && invalid.Reason == x509.Expired:
		return datesError(invalid.Cert)
	case isInvalid && invalid.Reason == x509.IncompatibleUsage:
		return fmt.Errorf("the certificate %q or its chain lacks the extended key usage %s", chain[0].Subject, u.name)
	}
	return err
}

// checkDates returns an error if a certificate of a chain has expired, or is not valid yet. It stops after the first certificate that a
// trusted CA issued.
func checkDates(chain, trusted []*x509.Certificate, now time.Time) error {
	needed, _ := trustPath(chain, trusted)
	for _, c := range needed {
		if now.Before(c.NotBefore) || now.After(c.NotAfter) {
			return datesError(c)
		}
	}
	return nil
}

func datesError(c *x509.Certificate) error {
	return fmt.Errorf("the certificate %q is only valid from %s to %s", c.Subject, date(c.NotBefore), date(c.NotAfter))
}
