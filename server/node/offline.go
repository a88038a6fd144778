package node

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/node/internal/firstdata"
	"github.com/redraftdb/redraft/server/node/internal/joining"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// Offline works on the directory of a node that is not running, as `redraft recover` and `redraft restore` do. It serves no clients. Only
// one of Recover and Create may be called, and only once.
type Offline struct {
	options *setup.Options
	machine *fsm.Machine
	server  *server.Server // scripts in the log use it to look up commands
	cluster cluster.Options
}

// NewOffline returns an Offline for the node that runs with these options. It does not touch the directory. The caller must call Close.
func NewOffline(given Options) (*Offline, error) {
	given = given.withDefaults()
	o, err := given.setup()
	if err != nil {
		return nil, err
	}
	secure, err := o.Config.TLS()
	if err != nil {
		return nil, err
	}
	machine := fsm.New()
	srv, err := server.New(server.Options{Machine: machine, Config: o.Config, Network: o.Network, Log: given.Log, Version: o.Version,
		RunID: randomHex(20), Shutdown: func(bool, bool) error { return nil }})
	if err != nil {
		return nil, err
	}
	c := clusterOptions(o, machine, srv, given.Log)
	c.ForceNewCluster = ""
	if o.Config.Bool("tls-cluster") {
		c.TLS = func() (accept, dial *tls.Config) { return secure.Nodes, secure.Connector }
	}
	var joinTLS func() *tls.Config
	if o.Config.Bool("tls-replication") {
		joinTLS = func() *tls.Config { return secure.Connector }
	}
	c.Join = joining.NewFunc(o, joinTLS, func(error) {})
	return &Offline{o, machine, srv, c}, nil
}

// Close releases the resources that NewOffline allocated.
func (f *Offline) Close() { _ = closeServer(f.cluster.Log, f.server) } // without clients there is nothing to wait for

// Machine returns the state of group 0. It is empty until Recover or Create fills it.
func (f *Offline) Machine() *fsm.Machine { return f.machine }

// NewMachine returns another, empty machine, to which the entries of a group can be applied.
func (f *Offline) NewMachine(group int) *fsm.Machine { return f.machine.NewSibling(group) }

// Survey finds out how much data this node and the other members have left. It changes nothing.
func (f *Offline) Survey(ctx context.Context) (*cluster.Survey, error) {
	survey, err := cluster.TakeSurvey(ctx, f.cluster)
	if err != nil {
		return nil, openError(context.Background(), ctx, err)
	}
	return survey, nil
}

// Recover turns the node, a member of the cluster whose ID is lostID, into a new single-node cluster, and returns the new cluster ID.
// Writes that only other nodes had are lost, even acknowledged ones; see docs/recovery.md. If the only failure is in closing the stores,
// Recover returns the ID along with the error.
func (f *Offline) Recover(ctx context.Context, lostID string) (clusterID string, err error) {
	f.cluster.ForceNewCluster = lostID
	return f.openAndClose(ctx)
}

// Create creates a cluster from a file, as Options.Restore does, and returns its id. The directory must not belong to a cluster. origin
// says in a few words where the data comes from, and progress receives messages about loading it.
//
// Create locks the directory and marks it as being restored, so that no node can create an empty cluster in it. It then calls prepare, which
// obtains an RDB file or an AOF, and must call load exactly once with its path.
func (f *Offline) Create(ctx context.Context, origin string, progress *slog.Logger,
	prepare func(ctx context.Context, load func(path string) error) error) (clusterID string, err error) {
	loader := firstdata.NewLoader(f.options, f.machine, f.server, progress)
	f.cluster.ChooseFirstData = func(s cluster.Start) (*cluster.FirstData, error) {
		if s.Member || s.Joins {
			return nil, fmt.Errorf("directory %s belongs to a cluster already: choose an empty --dir", f.cluster.Dir)
		}
		return &cluster.FirstData{Origin: cluster.Origin{Name: origin}, Load: func(ctx context.Context) error {
			return prepare(ctx, func(path string) error { return loader.Load(ctx, path) })
		}}, nil
	}
	return f.openAndClose(ctx)
}

// openAndClose opens the directory as a standalone cluster, without joining any other, and closes it again.
func (f *Offline) openAndClose(ctx context.Context) (clusterID string, err error) {
	f.cluster.Join = nil
	opened, err := cluster.Open(ctx, f.cluster)
	if err != nil {
		return "", openError(context.Background(), ctx, err)
	}
	return opened.ClusterID(), opened.Close(ctx)
}
