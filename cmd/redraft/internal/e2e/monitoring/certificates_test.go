package monitoring

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// certifiedCluster starts three nodes with tls-cluster. The certificate of the leader, "node0", expires at the given time.
func certifiedCluster(t *harness.T, ca *authority.Authority, expiry time.Time) (nodes []*harness.Node) {
	later := expiry.AddDate(1, 0, 0)
	for i, until := range []time.Time{expiry, later, later} {
		name := fmt.Sprint("node", i)
		cert, key := ca.Issue(authority.Leaf{Name: name, Until: until})
		p := t.MonitoredNode(name, "--tls-cluster", "yes", "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca.File)
		if i > 0 {
			p.Args = append(p.Args, "--join", nodes[0].Addr)
		}
		nodes = append(nodes, p.Start().Ready())
	}
	harness.AwaitVoters(t, nodes[0], 3)
	return nodes
}

// awaitProblems waits until a node reports exactly these kinds of problems.
func awaitProblems(p *harness.Node, want ...string) {
	p.T.Helper()
	redistest.Eventually(p.T, fmt.Sprint("the problems ", want), func() error {
		var kinds []string
		for _, problem := range overviewAt(p).Problems {
			kinds = append(kinds, problem.Kind)
		}
		if !slices.Equal(kinds, want) {
			return fmt.Errorf("got %v", kinds)
		}
		return nil
	})
}

// TestCertificateWarning: the warnings begin 30 days before the expiry.
func TestCertificateWarning(t *testing.T) { harness.AlwaysSimulated(t, testCertificateWarning) }

func testCertificateWarning(t *harness.T) {
	expiry := time.Now().Add(30*24*time.Hour + 15*time.Second)
	nodes := certifiedCluster(t, authority.New(t), expiry)
	awaitOverview(nodes[1], "Healthy")
	time.Sleep(20 * time.Second)
	awaitProblems(nodes[1], "certificate-expiring")
	harness.ExpectOneLogLine(t, nodes[:1], "a TLS certificate expires soon")
	nodes[0].AwaitMetrics(harness.Metrics{`tls_certificate_expiry_timestamp_seconds{parameter="tls-cert-file"}`: float64(expiry.Unix())})
	nodes[0].AwaitPath("/safe-to-stop", http.StatusOK, "safe to stop")
}

// TestCertificateExpiry: one expired certificate makes it unsafe to stop any node, until the renewed files are reloaded.
func TestCertificateExpiry(t *testing.T) { harness.AlwaysSimulated(t, testCertificateExpiry) }

func testCertificateExpiry(t *harness.T) {
	ca := authority.New(t)
	nodes := certifiedCluster(t, ca, time.Now().Add(15*time.Second))
	time.Sleep(20 * time.Second)
	for _, p := range nodes {
		p.AwaitPath("/safe-to-stop", http.StatusServiceUnavailable, "certificate")
	}
	_, key := ca.Issue(authority.Leaf{Name: "node0", Until: time.Now().AddDate(1, 0, 0)})
	time.Sleep(3 * time.Second)
	awaitProblems(nodes[1], "certificate-expired") // reloading is off by default

	if err := os.Rename(key, key+".new"); err != nil {
		t.Fatal(err)
	}
	nodes[0].Must("CONFIG", "SET", "tls-auto-reload-interval", "1")
	time.Sleep(5 * time.Second)
	awaitProblems(nodes[1], "certificate-expired", "certificate-reload-failed")
	if err := os.Rename(key+".new", key); err != nil {
		t.Fatal(err)
	}
	awaitProblems(nodes[1])
	nodes[2].AwaitPath("/safe-to-stop", http.StatusOK, "safe to stop")
	nodes[2].Stop()
	nodes[2].Start().Ready()
	time.Sleep(3 * time.Second)
	harness.ExpectOneLogLine(t, nodes[:1], "a TLS certificate has expired", "the TLS files cannot be reloaded", "the TLS files were reloaded")
}

// TestUntrustedCertificate: a node is not safe to stop while it has a certificate from an unknown CA on its disk. Once CONFIG SET has
// loaded that certificate, no node is.
func TestUntrustedCertificate(t *testing.T) { harness.AlwaysSimulated(t, testUntrustedCertificate) }

func testUntrustedCertificate(t *harness.T) {
	ca := authority.New(t)
	until := time.Now().AddDate(1, 0, 0)
	nodes := certifiedCluster(t, ca, until)
	cert, key := ca.Issue(authority.Leaf{Name: "node0", Until: until})
	badCert, badKey := authority.New(t).Issue(authority.Leaf{Name: "node0", Until: until})
	if err := errors.Join(os.Rename(badCert, cert), os.Rename(badKey, key)); err != nil {
		t.Fatal(err)
	}
	nodes[0].Must("CONFIG", "SET", "tls-auto-reload-interval", "1")
	awaitProblems(nodes[1], "certificate-reload-failed")
	nodes[0].AwaitMetrics(harness.Metrics{"tls_reload_failing": 1, "tls_certificate_invalid": 0})
	nodes[0].AwaitPath("/safe-to-stop", http.StatusServiceUnavailable, "cannot reload its TLS files")
	nodes[1].AwaitPath("/safe-to-stop", http.StatusOK, "safe to stop")

	nodes[0].Must("CONFIG", "SET", "tls-cert-file", cert)
	awaitProblems(nodes[1], "certificate-invalid")
	nodes[0].AwaitMetrics(harness.Metrics{"tls_reload_failing": 0, "tls_certificate_invalid": 1})
	for _, p := range nodes {
		p.AwaitPath("/safe-to-stop", http.StatusServiceUnavailable, "certificate")
	}
	time.Sleep(3 * time.Second)
	harness.ExpectOneLogLine(t, nodes[:1], "a TLS certificate is invalid")

	ca.Issue(authority.Leaf{Name: "node0", Until: until})
	awaitProblems(nodes[1])
	nodes[0].AwaitMetrics(harness.Metrics{"tls_reload_failing": 0, "tls_certificate_invalid": 0})
	nodes[0].AwaitPath("/safe-to-stop", http.StatusOK, "safe to stop")
}
