package info

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/session"
)

// In a sharded cluster, INFO keyspace counts what DBSIZE counts on the same connection: in cluster mode the keys of this node's master, and
// otherwise those of all groups. Unlike DBSIZE it never fails. For a group that does not answer, it uses the last figures that this node
// knows.

func keyspaceLines(v *view, line func(name, value string)) {
	for _, db := range v.keyspace {
		if db.Keys > 0 {
			line(fmt.Sprintf("db%d", db.Number),
				fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%d%s", db.Keys, db.Expires, db.AverageTTL, expiringHashes(v, db.ExpiringHashes)))
		}
	}
}

// expiringHashes returns the end of a database's line. It shows n, the number of hashes with expiring fields, under both Redis' and
// Valkey's field names.
func expiringHashes(v *view, n int) string {
	switch {
	case !v.reporter.Node.Machine.Dialect().Hashes.CountsInKeyspace:
		return ""
	case n == 0: // some versions of redis_exporter ignore a line of five fields
		return ",subexpiry=0"
	}
	return fmt.Sprintf(",subexpiry=%d,keys_with_volatile_items=%[1]d", n)
}

// countKeys sets view.keyspace.
func (rep *Reporter) countKeys(caller session.Caller, v *view) {
	v.keyspace = v.machine.Databases
	if !rep.Node.ClusterMap().IsSpread() || !rep.Node.Ready.Load() {
		return
	}
	caller.Client().Untimed(func() string {
		caller.HandOff()
		v.keyspace = rep.countSpreadKeys(caller)
		return ""
	})
}

// countTimeout is how long INFO waits for all groups together.
const countTimeout = 250 * time.Millisecond

func (rep *Reporter) countSpreadKeys(caller session.Caller) []fsm.DatabaseStats {
	counted := rep.countedGroups(caller)
	deadline := time.Now().Add(countTimeout)
	shares := make([]fsm.DatabaseStats, len(counted))
	copies := make([]*groups.Copy, len(counted))
	var asking sync.WaitGroup
	for i, mapped := range counted {
		copies[i] = rep.Groups.Serving(mapped.Number)
		if copies[i] == nil {
			asking.Go(panics.Guard(rep.Node.Fatal, func() { shares[i] = rep.countElsewhere(&mapped) }))
		}
	}
	for i, g := range copies {
		if g == nil {
			continue
		}
		if rep.Node.Cluster().Status(g.Number).LeaderID != "" {
			// Ignore the error: it only means that the figures may be stale.
			_ = caller.Client().AwaitLevel(g, caller.Client().ReadLevel(g.Leads()), time.Until(deadline))
		}
		shares[i] = groups.FirstDatabase(g.Machine.Stats().Databases)
	}
	asking.Wait()
	list := slices.DeleteFunc(rep.Node.Machine.Stats().Databases, func(db fsm.DatabaseStats) bool { return db.Number == 0 })
	for _, share := range shares {
		list = groups.AddDatabase(list, share)
	}
	return list
}

// countedGroups returns the groups whose keys of database 0 count for the session.
func (rep *Reporter) countedGroups(caller session.Caller) []clustermap.Group {
	m := rep.Node.ClusterMap()
	scope := caller.Client().Scope(m)
	return slices.DeleteFunc(slices.Clone(m.Groups), func(g clustermap.Group) bool { return g.Slots.Intersect(scope).IsEmpty() })
}

// A remoteCount is what this node knows about the keys of a group of which it has no copy.
type remoteCount struct {
	last   atomic.Pointer[fsm.DatabaseStats]
	silent atomic.Bool // the last request failed
	asking atomic.Bool // for StartTask
}

// countElsewhere asks the leader of a group for its key counts. After a failure it returns the last answer, and asks only in the background
// until the leader answers again.
func (rep *Reporter) countElsewhere(g *clustermap.Group) fsm.DatabaseStats {
	entry, _ := rep.remoteCounts.LoadOrStore(g.Number, new(remoteCount))
	count := entry.(*remoteCount)
	ask := func() {
		ctx, cancel := context.WithTimeout(rep.Node.Ctx, countTimeout)
		defer cancel()
		var db fsm.DatabaseStats
		answer, err := rep.Node.Cluster().Ask(ctx, core.RootGroup, g.Status.Leader, strconv.AppendInt([]byte{AskKeys}, int64(g.Number), 10))
		if err == nil {
			// Earlier versions send only three numbers, so append a default for the fourth.
			_, err = fmt.Sscan(string(answer)+" 0", &db.Keys, &db.Expires, &db.AverageTTL, &db.ExpiringHashes)
		}
		count.silent.Store(err != nil)
		if err == nil {
			count.last.Store(&db)
		}
	}
	if count.silent.Load() {
		rep.Node.StartTask(&count.asking, ask)
	} else {
		ask()
	}
	if last := count.last.Load(); last != nil {
		return *last
	}
	return fsm.DatabaseStats{}
}

// AskKeys is the first byte of a request for server.Server.HandleAsk. The number of a group follows, in decimal. The answer is the result
// of AnswerKeys.
const AskKeys = 'K'

// AnswerKeys answers a request from countElsewhere.
func (rep *Reporter) AnswerKeys(group string) ([]byte, error) {
	number, err := strconv.Atoi(group)
	g := rep.Groups.Hosted(number)
	if err != nil || g == nil {
		return nil, groups.ErrNoCopy
	}
	db := groups.FirstDatabase(g.Machine.Stats().Databases)
	return fmt.Append(nil, db.Keys, db.Expires, db.AverageTTL, db.ExpiringHashes), nil
}
