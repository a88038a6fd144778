// Package core holds the state that all components of a server share: the configuration, the cluster, background tasks, statistics and
// subscribers. Start reading at Node. The package knows nothing about sessions or the copies of data groups.
package core

import (
	"context"
	"log/slog"
	"sync/atomic"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/access"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/procmem"
	"github.com/redraftdb/redraft/server/internal/tap"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/pubsub/peers"
	"github.com/redraftdb/redraft/server/running"
	"github.com/redraftdb/redraft/server/tracking"
)

// RootGroup is the number of group 0. Every node is a member of it. It holds the state of the whole cluster, such as users and the cluster
// map, and also all keys unless the cluster is sharded.
const RootGroup = 0

// A Node holds the state that all components of a server share. The server sets its fields before it serves clients. After that, any
// goroutine may use them, and call the methods.
type Node struct {
	Log         *slog.Logger
	Config      *config.Config
	Machine     *fsm.Machine // the machine of group 0, which holds the state of the whole cluster
	Commands    *commands.Table
	Settings    Settings
	ClusterMode *ClusterMode // nil without cluster-enabled
	Stats       Stats
	Memory      *procmem.Monitor

	ID          string      // set before Attach
	Incarnation uint64      // set before Attach; new at each start of the node
	Ready       atomic.Bool // the node has caught up with its cluster since its start
	Removed     atomic.Bool // the node was removed from the cluster
	Start       Start
	KnownUsers  *access.Record             // the newest users that this node has applied, even before a restart
	Logins      *access.Logins             // the users that the configuration had
	attached    atomic.Pointer[attachment] // see Attach and Cluster

	Ctx      context.Context // ends when the server closes
	Grace    context.Context // commands may finish until Grace ends, which happens when the context of Server.Close ends, or on a panic
	Stopping atomic.Bool     // Server.Close was called; no more commands may start to wait
	Fatal    func(error)     // receives panics; see SetFatal
	done     goroutines

	announcing atomic.Int32 // AnnounceFlush requests in flight

	Hub      *pubsub.Hub
	Peers    *peers.Exchange // the subscribers on the other nodes
	Tracking *tracking.Table
	Monitors Monitors
	Misses   tap.Tap // exchanges the keymiss events of reads

	Scripts      running.Registry
	ScriptWrites running.Predictor
}

// ClusterMode is what the server needs in cluster mode only.
type ClusterMode struct {
	PlainPort bool // some clients may not be in cluster mode
}

// RedisVersion is the version of Redis that the server reports to clients, unless redis-version selects a different version.
const RedisVersion = "7.0.15"
