package routing

import (
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestMishaps: every kind of request gets the documented replies at every place, and has the effect that they promise.
func TestMishaps(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		startCluster(t, 4).everywhere(check{"no mishap", noMishap}, check{"flush", flush}, check{"rights changed", rightsChanged},
			check{"memory short", memoryShort}, check{"replicas short", replicasShort},
			check{"leader lost", leaderLost}, check{"no leader", noLeader}, check{"outcome unknown", outcomeUnknown})
	})
}

func noMishap(p place) {
	r := p.newRound()
	r.send()
	r.verify(nil)
}

// flush checks a write to all keys. In a round it would delete the keys of the other requests.
func flush(p place) {
	p.dial().Run("MSET a 1 b 2 c 3 d 4", "OK", "INCR @n", "1", "FLUSHDB", "OK", "GET @n", "<nil>", "INCR @n", "1", "DBSIZE", "1",
		"RANDOMKEY", "@n", "FLUSHALL", "OK", "DBSIZE", "0")
}

// lag stalls the place's node, unless its group needs it as the leader.
func (p place) lag() (resume func()) {
	if p.role.leads() {
		return func() {}
	}
	return p.node.Stall()
}

// rightsChanged sends the requests to a node that does not know yet that their user may no longer write.
func rightsChanged(p place) {
	user := p.newName()
	p.node.Must("ACL", "SETUSER", user, "on", ">secret", "~*", "+@all")
	r := p.newRound("AUTH "+user+" secret", "OK")
	r.addFlush("AUTH "+user+" secret", "OK")
	resume := p.lag()
	admin := harness.NewPipeline(p.t, p.root, p.tag)
	admin.Send("ACL SETUSER " + user + " -rpush -blmove -flushdb")
	time.Sleep(heartbeatTimeout / 2) // all groups get the change, but the reply waits for the home group of a stalled node
	r.send()
	letArrive()
	resume()
	admin.Expect("OK")
	r.verify(allowed{reads: "ok TRYAGAIN", readsAll: "ok TRYAGAIN", queues: "ok NOPERM", writes: "NOPERM TRYAGAIN EXECABORT ERR",
		blocks: "NOPERM TRYAGAIN", waits: "closed", flushes: "NOPERM TRYAGAIN UNCERTAIN", watched: "<nil> TRYAGAIN EXECABORT"})
}

// leaderLost sends the requests while the leader can still replicate entries, but does not learn that they are committed. A node that has a
// copy finds their outcome in its log.
func leaderLost(p place) {
	r := p.newRound()
	resume := p.Node(p.group.Leader).Stall()
	began := time.Now()
	r.send()
	time.Sleep(electionTime)
	elected := p.hasNewLeader()
	resume()
	r.receive()
	want := allowed{blocks: "ok closed", waits: "ok closed"}
	switch {
	case time.Since(began) >= requestTimeout && !elected: // the votes were split
		want = afterTimeout("ok UNCERTAIN " + p.down())
	case p.role == relay:
		unknown := "ok UNCERTAIN"
		want = allowed{readsAtomically: unknown, writes: unknown, blocks: unknown + " closed", waits: "ok closed",
			watched: unknown + " <nil>"}
	}
	r.verify(want)
}

// hasNewLeader reports whether a member other than the original leader leads the place's group.
func (p place) hasNewLeader() bool {
	return slices.ContainsFunc(p.group.Members, func(addr string) bool {
		return addr != p.group.Leader && p.groupAt(addr, p.group.Number).Leader == addr
	})
}

// down returns the errors for a command that has not run, because its group is out of reach.
func (p place) down() string {
	if p.role == relay {
		return "CLUSTERDOWN TRYAGAIN"
	}
	return "CLUSTERDOWN"
}

// noLeader sends the requests when it is known that the group has no leader. None may be applied, not even later.
func noLeader(p place) {
	r := p.newRound()
	r.addFlush()
	resume := p.stallMajority()
	r.send()
	r.receive()
	resume()
	down := p.down()
	r.verify(allowed{flushes: "CLUSTERDOWN TRYAGAIN UNCERTAIN",
		reads: down, readsAll: "CLUSTERDOWN TRYAGAIN", writes: down, blocks: down, watched: down + " <nil>", waits: "ok closed"})
}

// outcomeUnknown lets the place's node forward the requests, but hear nothing back. A read may still succeed under the leader's lease.
func outcomeUnknown(p place) {
	r := p.newRound()
	resume := p.node.Stall()
	r.send()
	failed := "UNCERTAIN " + p.down()
	if p.role == relay { // it takes long to try each member for each command, so the later commands find the members back
		time.Sleep(requestTimeout + electionTime)
		failed += " ok"
	} else {
		r.receive()
	}
	resume()
	r.verify(afterTimeout(failed))
}

// afterTimeout returns the replies of all classes if writes get one of those in failed.
func afterTimeout(failed string) allowed {
	return allowed{reads: failed + " ok", readsAll: "ok CLUSTERDOWN TRYAGAIN", writes: failed, blocks: failed + " closed",
		watched: failed + " <nil>", waits: "ok closed"}
}
