package certs

import (
	"bytes"
	"crypto/x509"
	"slices"
	"time"
)

// warningPeriod is how long before its expiry a certificate needs attention. docs/deploy/alerts.yml uses the same period.
const warningPeriod = 30 * 24 * time.Hour

// An Expiry says when the certificates of one parameter expire.
type Expiry struct {
	Parameter string // tls-cert-file, tls-client-cert-file, or tls-ca-cert-file, which includes tls-ca-cert-dir
	At        time.Time
}

// A Stage says how close a certificate is to its expiry. The values appear in the overview section of INFO.
type Stage string

// The stages.
const (
	Valid    Stage = "valid"
	Expiring Stage = "expiring"
	Expired  Stage = "expired"
)

// Stage returns the stage at the given time.
func (e Expiry) Stage(now time.Time) Stage {
	switch {
	case now.After(e.At):
		return Expired
	case e.At.Sub(now) < warningPeriod:
		return Expiring
	}
	return Valid
}

// Date returns At in RFC 3339 format.
func (e Expiry) Date() string { return date(e.At) }

func date(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// expiries returns the expiries for the results of identity.Identity.Certificates, the earliest first.
//
// Bundles often contain CAs that have expired and that nobody uses. So only the CAs that issued the node's own certificates count;
// the other nodes monitor their own CAs. If no trusted CA issued them, the bundle counts as valid until its last CA expires.
func expiries(own, client, trusted []*x509.Certificate) (list []Expiry) {
	var anchors []*x509.Certificate
	add := func(parameter string, chain []*x509.Certificate) {
		needed, issuers := trustPath(chain, trusted)
		if len(needed) > 0 {
			list = append(list, Expiry{parameter, slices.MinFunc(needed, byExpiry).NotAfter})
		}
		if len(issuers) > 0 { // several, if a CA was renewed with the same key
			anchors = append(anchors, slices.MaxFunc(issuers, byExpiry))
		}
	}
	add("tls-cert-file", own)
	add("tls-client-cert-file", client)
	switch {
	case len(anchors) > 0:
		list = append(list, Expiry{"tls-ca-cert-file", slices.MinFunc(anchors, byExpiry).NotAfter})
	case len(trusted) > 0:
		list = append(list, Expiry{"tls-ca-cert-file", slices.MaxFunc(trusted, byExpiry).NotAfter})
	}
	slices.SortStableFunc(list, func(a, b Expiry) int { return a.At.Compare(b.At) })
	return list
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// trustPath finds the first certificate in chain that a trusted CA issued. It returns the chain up to and including that certificate, and
// the trusted CAs that match its issuer. If there is no such certificate, it returns the whole chain. Unlike x509.Certificate.Verify, it
// also works for expired certificates.
func trustPath(chain, trusted []*x509.Certificate) (needed, issuers []*x509.Certificate) {
	for i, c := range chain {
		for _, ca := range trusted {
			if bytes.Equal(c.RawIssuer, ca.RawSubject) && c.CheckSignatureFrom(ca) == nil {
				issuers = append(issuers, ca)
			}
		}
		if len(issuers) > 0 {
			return chain[:i+1], issuers
		}
	}
	return chain, nil
}
