package router

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/coordinator"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/cursors"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/leaders"
	"github.com/redraftdb/redraft/server/internal/receipts"
	"github.com/redraftdb/redraft/server/relay"
)

// Router holds the state that all clients of a node share. Any goroutine may use it.
type Router struct {
	node     *core.Node
	groups   *groups.Set
	leaders  *leaders.View
	pool     *relay.Pool
	tasks    map[*commands.Info]Task
	cursors  cursors.Store
	lines    lines
	ids      *coordinator.IDs
	receipts *receipts.Book
	exec     *commands.Info // EXEC, which ends each part of a transaction that spans groups
}

// New returns the router of a node. tasks maps commands to their Tasks. It covers the commands that the server, not the machine, declares,
// but that must run in the group that owns their keys. patience is how long to wait for a silent member. wallClock is for the
// timestamps of transactions that span groups.
func New(node *core.Node, set *groups.Set, view *leaders.View, tasks map[*commands.Info]Task, patience time.Duration,
	wallClock func() time.Time) *Router {
	r := &Router{node: node, groups: set, leaders: view, tasks: tasks, ids: coordinator.NewIDs(wallClock)}
	r.receipts = receipts.NewBook(receipts.Config{Confirm: r.confirmReplies, Go: node.Go})
	exec, _ := node.Commands.Specs.Lookup(execArgs)
	r.exec = node.Commands.Of(exec)
	r.pool = relay.NewPool(patience, r.dialMember)
	r.pool.Fatal = node.Fatal
	r.pool.AwaitUsers = func(ctx context.Context, index uint64) error {
		ctx, cancel := context.WithTimeout(ctx, core.StateTimeout)
		defer cancel()
		return node.AwaitUsers(ctx, index)
	}
	return r
}

// Close closes the connections to members, and the cursors. All clients must have been closed.
func (r *Router) Close() {
	r.pool.Close()
	r.cursors.Close()
}

// Streams returns the number of open streams to members.
func (r *Router) Streams() int { return r.pool.Streams() }

func (r *Router) dialMember(ctx context.Context, id string) (net.Conn, error) {
	c := r.node.Cluster()
	if c == nil {
		return nil, core.ErrNotReady
	}
	return c.DialSession(ctx, id)
}

// relayRoute returns the members that may run commands for a group. The leader is first.
func (r *Router) relayRoute(g *clustermap.Group) relay.Route {
	route := relay.Route{Group: g.Number}
	for _, ids := range [...][]string{{g.Status.Leader}, g.Members, g.Leaving} {
		for _, id := range ids {
			if id != "" && id != r.node.ID && !slices.Contains(route.Members, id) {
				route.Members = append(route.Members, id)
			}
		}
	}
	return route
}
