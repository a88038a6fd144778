//go:build linux

package deployed

import (
	"crypto/tls"
	"fmt"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestUpgradeFromRelease goes from the latest release to this chart and image in one step.
func TestUpgradeFromRelease(t *testing.T) { onCluster(t, testUpgradeFromRelease) }

func testUpgradeFromRelease(t *harness.T) {
	r := newRelease(t)
	next := r.version
	r.version = releasedVersion(t)
	r.deploy()
	r.startWriters()
	r.quickStep("upgrade the chart and the image", func() {
		r.version = next
		r.deploy()
		r.service().AwaitInfo("raft_feature_level", fmt.Sprint(fsm.NewestLevel))
	})
	r.stopWriters()
}

// TestTLS upgrades a release with TLS, first only the chart and with --reuse-values, and then renews its certificate.
func TestTLS(t *testing.T) { onCluster(t, testTLS) }

func testTLS(t *harness.T) {
	r := newRelease(t)
	next := r.version
	r.version = releasedVersion(t)
	ca := authority.New(t)
	r.tls, _, _ = harness.SecureClient(t, ca)
	r.issue(ca, "first")
	r.deploy("tls.enabled=true", "tls.existingSecret=redraft-tls")
	r.startWriters()
	r.quickStep("upgrade only the chart, with TLS", func() {
		r.helm("upgrade", "redraft", next.chart, "--reuse-values", "--wait", "--timeout", patience.String())
		r.awaitHealthy()
		r.helm("test", "redraft")
	})
	r.quickStep("upgrade the image, with TLS", func() {
		r.version = next
		r.deploy()
		r.helm("test", "redraft")
	})
	r.quickStep("renew the certificate", func() {
		const runs = "get pods --selector app.kubernetes.io/name=redraft --output jsonpath={..containerID}"
		before := r.kubectl(runs)
		r.issue(ca, "renewed")
		for ordinal := range 3 {
			await(t, "the new certificate", func() error { return r.checkCertificate(fmt.Sprint("redraft-", ordinal), "renewed") })
		}
		if r.kubectl(runs) != before {
			t.Error("a container was restarted")
		}
	})
	r.stopWriters()
}

// issue puts a new certificate with the given subject into the Secret.
func (r *release) issue(ca *authority.Authority, name string) {
	cert, key := ca.Issue(authority.Leaf{Name: name, Until: time.Now().AddDate(1, 0, 0)})
	secret := r.kubectl(fmt.Sprintf("create secret generic redraft-tls --from-file tls.crt=%s --from-file tls.key=%s --from-file ca.crt=%s "+
		"--dry-run=client --output yaml", cert, key, ca.File))
	_, err := r.tryKubectl(secret, "apply", "--filename", "-")
	check(r.t, err)
}

// checkCertificate returns an error unless a pod shows a certificate with the given subject on all of its ports.
func (r *release) checkCertificate(pod, name string) error {
	for _, port := range []string{"6379", "26379", "9121", "16379"} {
		conn, err := tls.Dial("tcp", r.field("pod/"+pod, ".status.podIP")+":"+port, r.tls)
		if err != nil {
			return err
		}
		got := conn.ConnectionState().PeerCertificates[0].Subject.CommonName
		conn.Close()
		if got != name {
			return fmt.Errorf("port %s of %s shows the certificate %q", port, pod, got)
		}
	}
	return nil
}
