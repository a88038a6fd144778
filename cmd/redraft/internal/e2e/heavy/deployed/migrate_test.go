//go:build linux

package deployed

import (
	"fmt"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestMigrate moves a Redis server in from a pod. The old server then follows the cluster, even after the leader's pod has got a new
// address.
func TestMigrate(t *testing.T) { onCluster(t, testMigrate) }

func testMigrate(t *harness.T) {
	r := newRelease(t)
	r.deploy()
	old := t.NewRedis("--bind", "127.0.0.1", ownAddress, "--requirepass", "old", "--maxmemory-policy", "volatile-lru")
	old.Auth = "old"
	old.Start().Loaded()
	old.MustAll("ACL SETUSER shop on >secret ~cart:* +@all", "SET greeting hello")
	source := "redis://:old@" + ownAddress + ":" + old.Port()
	t.Log(r.redraft("redraft-0", "migrate --dry-run --from "+source))
	t.Log(r.pipe("y\ny\ny\n", "redraft-0", "migrate --from "+source))
	check(t, harness.ContainsEach(r.redraft("redraft-1", "cli --user shop --pass secret CONFIG GET maxmemory-policy"), "volatile-lru"))
	r.startWriters()
	r.kubectl("delete pod " + r.leader())
	r.awaitHealthy()
	r.stopWriters()
	await(t, "the old server to have the same data", func() error {
		_, err := r.tryKubectl("", "exec", "redraft-0", "--", "/redraft", "compare", "-p", "6379", "--with", source)
		return err
	})
	check(t, harness.ContainsEach(fmt.Sprint(old.Must("GET", "greeting")), "hello"))
}
