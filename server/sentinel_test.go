package server

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/listen"
)

// dialSentinel connects to a new listener of the node's Sentinel port.
func (n *node) dialSentinel(t testing.TB) *client {
	t.Helper()
	l := listenLocal(t)
	listeners, _ := sentinelParts(n.srv)
	listeners.Add(listen.Listener{Listener: l})
	return dialAddr(t, l.Addr().String())
}

// TestSentinelPortAtStart: the port answers while the node loads its data, and names no master.
func TestSentinelPortAtStart(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startLoading(t, "sentinel-port", "26379").dialSentinel(t)
		c.expect("ping", "+PONG")
		c.expect("sentinel myid", "-LOADING this node is starting")
		if got := c.do("sentinel get-master-addr-by-name mymaster"); strings.Contains(got, "127.0.0.1") {
			t.Errorf("a node that is loading names the master %s", got)
		}
	})
}

// TestSentinelPortSharesMaxclients: both ports together must not use more files than maxclients allows.
func TestSentinelPortSharesMaxclients(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "sentinel-port", "26379", "maxclients", "2")
		n.dial().expect("sentinel masters", "-ERR unknown command 'sentinel', with args beginning with: 'masters' ")
		n.dialSentinel(t).expect("ping", "+PONG")
		n.dialSentinel(t).expectReplies("-" + errs.MaxClients)
		n.dial().expectReplies("-" + errs.MaxClients)
	})
}

func TestSentinelPortAccess(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "sentinel-port", "26379")
		c := n.dial()
		for _, step := range []struct {
			command     string
			refusal     string
			mayFailOver bool
		}{
			{"config set protected-mode yes", errs.Denied, true},
			{"config set requirepass sesame", "", false},
			{"acl setuser default nopass -raft", errs.Denied, false},
			{"config set sentinel-password other", "", true},
		} {
			c.expect(step.command, "+OK")
			_, port := sentinelParts(n.srv)
			if got := port.Access(remoteConn{}.RemoteAddr()); got.Refusal != step.refusal || got.MayFailOver != step.mayFailOver {
				t.Errorf("after %s, a client on another machine has the access %+v", step.command, got)
			}
		}
	})
}

// TestTransactionOfRedisSentinel: nothing in the transaction with which Redis Sentinel reconfigures a server is executed.
func TestTransactionOfRedisSentinel(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c, other := n.dial(), n.dial()
		other.expect("ping", "+PONG")
		for _, command := range []string{"slaveof no one", "replicaof 127.0.0.1 1"} {
			c.expect("multi", "+OK")
			c.expect("set queued 1", "+QUEUED")
			c.expect(command, "+QUEUED")
			c.expect("client kill type normal", "+QUEUED")
			c.expect("exec", "-"+errs.ExecRefused(errs.ReplicaofMulti))
			c.expect("exists queued", ":0") // the transaction is closed
			other.expect("set a b", "+OK")
		}
	})
}
