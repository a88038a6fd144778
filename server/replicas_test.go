package server

import (
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/internal/errs"
)

// TestMinReplicas: the leader must refuse writes if it has heard from fewer followers than min-replicas-to-write. This includes
// writes that a follower forwards.
func TestMinReplicas(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		follower := n.follower()
		c, f, queueing := n.dial(), follower.dial(), follower.dial()
		hear := func(contacts ...time.Duration) {
			members := []Member{{ID: "n1", Leader: true, Known: true}}
			for _, d := range contacts {
				members = append(members, Member{ID: "n", Known: d >= 0, Last: 1000, Contact: d})
			}
			n.cluster.setMembers(members...)
			time.Sleep(recountTime)
		}
		hear(time.Second, 11*time.Second, -1)
		c.expect("config set min-replicas-to-write 1", "+OK")
		c.expect("config get min-slaves-to-write", "[min-slaves-to-write 1]")
		c.expect("set k v", "+OK")
		f.expect("set k v", "+OK")
		if info := c.do("info replication"); !strings.Contains(info, "min_slaves_good_slaves:1\r\n") {
			t.Errorf("got %q, want a reply that contains %q", info, "min_slaves_good_slaves:1\r\n")
		}
		c.expect("multi", "+OK")
		c.expect("del k", "+QUEUED")
		queueing.expect("multi", "+OK")
		queueing.expect("del k", "+QUEUED")
		c.expect("config set min-replicas-to-write 2", "+QUEUED")
		c.expect("discard", "+OK")
		c.expect("config set min-replicas-to-write 2", "+OK")
		refused := "-" + errs.NoReplicas
		for _, who := range []*client{c, f} {
			for _, line := range []string{"set k w", "del k", "blpop k 0", "lmove k k left left", "blmove k k left left 0"} {
				who.expect(line, refused)
			}
			who.expect("get k", "v")
			who.expect("exists k", ":1")
		}
		queueing.expect("exec", "-"+errs.ExecRefused(errs.NoReplicas))
		f.expect("get k", "v")
		c.expect("config set min-replicas-max-lag 20", "+OK")
		hear(time.Second, 11*time.Second, -1)
		c.expect("set k w", "+OK")
		f.expect("set k w", "+OK")
		hear(time.Second)
		f.expect("set k w", refused)
		f.expect("config set min-replicas-max-lag 0", "+OK")
		c.expect("set k x", "+OK")
		if info := c.do("info replication"); strings.Contains(info, "min_slaves_good_slaves") {
			t.Errorf("INFO replication has min_slaves_good_slaves although the limit is off:\n%s", info)
		}
	})
}

// TestMinReplicasWithoutData: a follower that answers, but has no entry yet, does not count.
func TestMinReplicasWithoutData(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.expect("set k v", "+OK")
		n.cluster.setMembers(Member{ID: "n1", Leader: true, Known: true}, Member{ID: "emptied", Voter: true, Known: true})
		c.expect("config set min-replicas-to-write 1", "+OK")
		c.expect("set k w", "-"+errs.NoReplicas)
		if got := c.info("replication")["min_slaves_good_slaves"]; got != "0" {
			t.Errorf("min_slaves_good_slaves is %s, want 0", got)
		}
	})
}
