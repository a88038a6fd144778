package replicafeed

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/replicas"
)

// Feed supplies a replicas.Hub with the stream and the snapshots of this node. It implements replicas.Node. Export and ReservedBytes
// need the cluster, so the Hub may run only after core.Node.Attach.
type Feed struct {
	Hub *replicas.Hub

	node     *core.Node
	groups   *groups.Set
	pinging  atomic.Bool  // pingReplicas is proposing an item
	checking atomic.Bool  // checkContact is waiting for the cluster
	pinged   atomic.Int64 // Unix time when pingReplicas last proposed a PING that succeeded, or when the node started
}

// New returns a Feed that keeps the replication stream in its backlog, including the stream of the entries that the node replays at
// startup.
func New(node *core.Node, set *groups.Set) *Feed {
	f := &Feed{node: node, groups: set}
	f.Hub = replicas.NewHub(f, node.Config.Get("dir"), node.Log)
	f.Hub.Fatal = node.Fatal
	f.Configure()
	f.pinged.Store(node.Stats.Started.Unix())
	node.Machine.OnReplication(func(from fsm.ReplicationPosition, data []byte) {
		f.Hub.Append(node.Machine.Applying(), replicas.Position(from), data)
	})
	return f
}

var (
	errNoContact = errors.New("this node has lost contact with its cluster, or cannot keep up with it")
	errSpreadNow = errors.New("the cluster is spread over several groups now")
)

// IDMapper implements replicas.Node. It mixes the cluster's ID into the replication ID, because a recovered or restored cluster has the
// same stream ID in its machine as the old cluster, but may lack writes that the old cluster's replicas have.
func (f *Feed) IDMapper() func(string) string {
	cluster := f.node.ClusterID()
	return func(id string) string {
		sum := sha256.Sum256([]byte(cluster + "/" + id))
		return hex.EncodeToString(sum[:20])
	}
}

// ReservedBytes implements replicas.Node.
func (f *Feed) ReservedBytes() int64 { return f.node.Cluster().Disk(core.RootGroup).Reserved }

// Export implements replicas.Node.
func (f *Feed) Export(ctx context.Context, content replicas.Content, before func(), use func(replicas.Snapshot) error) error {
	publicID := f.IDMapper()
	return f.node.Cluster().BetweenSnapshots(ctx, core.RootGroup, func(paced func(io.Writer) io.Writer) error {
		before()
		e, err := f.node.Machine.Export()
		if err != nil {
			return err
		}
		defer e.Release()
		if content == replicas.OwnShard {
			return f.exportShard(ctx, e, func(write func(io.Writer) error) error {
				return use(replicas.Snapshot{Write: func(w io.Writer) error { return write(paced(w)) }})
			})
		}
		if content == replicas.Everything && e.Partial {
			return errSpreadNow
		}
		o := fsm.ExportOptions{NoKeys: content != replicas.Everything, NoFunctions: content == replicas.Nothing}
		if e.Position.ID != "" && content == replicas.Everything {
			o.ReplicationID = publicID(e.Position.ID)
		}
		return use(replicas.Snapshot{Position: replicas.Position(e.Position), DB: e.Selected, Write: func(w io.Writer) error {
			return e.Write(paced(w), o)
		}})
	})
}

// Configure applies the parameters of package replicas, at startup and after CONFIG SET.
func (f *Feed) Configure() {
	limit := f.node.Settings.OutputLimits.Load()[config.ReplicaClient]
	var delay time.Duration
	if f.node.Config.Bool("repl-diskless-sync") {
		delay = time.Duration(f.node.Config.Int("repl-diskless-sync-delay")) * time.Second
	}
	f.Hub.Configure(replicas.Settings{
		BacklogBytes: f.node.Config.Int("repl-backlog-size"),
		Timeout:      time.Duration(f.node.Config.Int("repl-timeout")) * time.Second,
		Limit:        replicas.Limit{Hard: limit.Hard, Soft: limit.Soft, SoftFor: time.Duration(limit.Seconds) * time.Second},
		Delay:        delay,
		MaxWaiting:   int(f.node.Config.Int("repl-diskless-sync-max-replicas")),
	})
}

// KeepAlive keeps the stream alive while this node has replicas. The server's tick calls it once a second.
func (f *Feed) KeepAlive(now time.Time) {
	if f.node.ClusterMap().IsSpread() { // sharding has ended the stream; drop replicas that were still waiting for their snapshot
		f.Hub.Disconnect(errSpreadNow)
	}
	if f.Hub.HasStreamReplicas() {
		f.node.StartTask(&f.checking, f.checkContact)
		f.pingReplicas(now.Unix())
	}
}

// pingReplicas proposes PING for the stream, at most once per repl-ping-replica-period. now is the Unix time.
func (f *Feed) pingReplicas(now int64) {
	if last := f.pinged.Load(); now >= last && now < last+f.node.Machine.ReplicaPingPeriod() { // now < last: the clock was set back
		return
	}
	f.node.StartTask(&f.pinging, func() {
		if f.groups.Root.TryItem(fsm.PingReplicas()) {
			f.pinged.Store(now)
		}
	})
}

// checkContact disconnects the replicas if this node has had no contact with a leader for request-timeout. They would otherwise report a
// working link, and miss writes. They can continue on another node, or here once contact is restored.
func (f *Feed) checkContact() {
	ctx, cancel := context.WithTimeout(f.node.Ctx, f.node.Settings.RequestTimeout())
	defer cancel()
	c := f.node.Cluster()
	for attempts := 0; c.WaitFresh(ctx, core.RootGroup, time.Second) != nil; attempts++ {
		if ctx.Err() != nil || c.AwaitRetry(ctx, core.RootGroup, attempts) != nil {
			if f.node.Ctx.Err() == nil {
				f.Hub.Disconnect(errNoContact)
			}
			return
		}
	}
}
