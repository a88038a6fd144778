package cluster

import (
	"context"
	"crypto/tls"
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
	secure "github.com/redraftdb/redraft/server/identity"
	"github.com/redraftdb/redraft/server/identity/authority"
)

// TestClusterTLS: a cluster with TLS between its nodes must accept writes before and after transfers of leadership.
func TestClusterTLS(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		ca := authority.New(t)
		named := 0
		c := newTestCluster(t, 3, func(o *Options) {
			named++
			o.TLS = testTLS(t, ca, authority.Leaf{Name: fmt.Sprintf("node-%d", named)})
			o.Secret = nil
		})
		for range 2 {
			leader := c.leader()
			if err := leader.TransferLeadership(context.Background(), 0, ""); err != nil {
				t.Fatal(err)
			}
			redistest.Eventually(t, "a successful proposal", func() bool {
				_, err := c.leader().Propose(context.Background(), 0, [][]byte{[]byte("x")}, []any{nil})
				return err == nil
			})
		}
	})
}

// testTLS returns a function for Options.TLS. The node's certificate is issued by ca.
func testTLS(t testing.TB, ca *authority.Authority, leaf authority.Leaf) func() (listen, dial *tls.Config) {
	t.Helper()
	cert, key := ca.Issue(leaf)
	i, err := secure.Load(secure.Options{Own: secure.Pair{Cert: cert, Key: key}, CAFile: ca.File})
	if err != nil {
		t.Fatal(err)
	}
	listen, dial := i.ServerConfig(secure.AuthRequired), i.ClientConfig("")
	return func() (*tls.Config, *tls.Config) { return listen, dial }
}
