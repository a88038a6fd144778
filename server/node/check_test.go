package node

import (
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestCheckOfCertificates: --check-config accepts a certificate that peers would reject, as a start does, but it warns.
func TestCheckOfCertificates(t *testing.T) {
	ca := authority.New(t)
	for _, test := range []struct {
		issuer *authority.Authority
		until  time.Time
		want   string
	}{
		{issuer: ca},
		{issuer: ca, until: time.Now().Add(-time.Hour), want: "only valid from"},
		{issuer: authority.New(t), want: "unknown authority"},
	} {
		cert, key := test.issuer.Issue(authority.Leaf{Name: "node", Until: test.until})
		c, err := config.FromMap(map[string]string{"tls-cluster": "yes", "tls-cert-file": cert, "tls-key-file": key, "tls-ca-cert-file": ca.File})
		if err != nil {
			t.Fatal(err)
		}
		warnings, err := Options{Config: c}.Check()
		got := strings.Join(warnings, "\n")
		if err != nil || !strings.Contains(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("got %q and %v, want a warning with %q", got, err, test.want)
		}
	}
}
