package config

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/identity"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestTLS: contradictory TLS settings must be refused.
func TestTLS(t *testing.T) {
	t.Parallel()
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "server"})
	for _, c := range []struct {
		settings string
		want     string // part of the error; empty if the settings are valid
	}{
		{"tls-port 1", errNoCertificate.Error()},
		{"tls-port 1 tls-cert-file CERT", errNoCertificate.Error()},
		{"tls-port 1 tls-cert-file CERT tls-key-file KEY", errNoCA.Error()},
		{"tls-port 1 tls-cert-file CERT tls-key-file KEY tls-auth-clients optional", errNoCA.Error()},
		{"tls-port 1 tls-cert-file CERT tls-key-file KEY tls-auth-clients no", ""},
		{"tls-cluster yes tls-cert-file CERT tls-key-file KEY tls-auth-clients no", errNoCA.Error()},
		{"tls-cluster yes tls-cert-file CERT tls-key-file KEY tls-ca-cert-file CA", ""},
		{"tls-replication yes tls-cert-file CERT tls-key-file KEY tls-ca-cert-file CA", errReplicaTLS.Error()},
		{"tls-cluster yes tls-cert-file CERT tls-key-file KEY tls-ca-cert-file CA tls-client-cert-file CERT", identity.ErrPair.Error()},
		{"tls-cert-file /no/such", ""}, // as in Redis, the files are not read if no port uses TLS
	} {
		config := New()
		words := strings.Fields(strings.NewReplacer("CERT", cert, "KEY", key, "CA", ca.File).Replace(c.settings))
		for i := 0; i < len(words); i += 2 {
			if err := config.Set(words[i], words[i+1]); err != nil {
				t.Fatal(err)
			}
		}
		_, err := config.TLS()
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got error %v, want %q", c.settings, err, c.want)
		}
	}
}
