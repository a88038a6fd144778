package health

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
)

// checkReplicas returns an error if a group would reject writes without this node, because of min-replicas-to-write. Non-voters count too.
func (ch *Checker) checkReplicas(ctx context.Context, g *clustermap.Group) error {
	required, _ := ch.Node.Machine.MinReplicas()
	members := ch.Leaders.ContactsOf(g)
	if required == 0 || !slices.Contains(members, ch.Node.ID) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, core.StateTimeout)
	defer cancel()
	var serving atomic.Int64
	var asking sync.WaitGroup
	for _, id := range members {
		if id == ch.Node.ID {
			continue
		}
		asking.Go(panics.Guard(ch.Node.Fatal, func() {
			unready, err := ch.Node.Cluster().Ask(ctx, core.RootGroup, id, []byte{groups.AskUnready})
			if err == nil && len(unready) == 0 {
				serving.Add(1)
			}
		}))
	}
	asking.Wait()
	followers := max(int(serving.Load())-1, 0) // one of them leads
	if followers >= required {
		return nil
	}
	name := "the cluster"
	if g.Number != core.RootGroup {
		name = fmt.Sprint("group ", g.Number)
	}
	return fmt.Errorf("%s would reject writes, because its leader would have %d of the %d followers that min-replicas-to-write requires",
		name, followers, required)
}
