package server

import (
	"context"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/migrator"
)

// This file connects the server to a live migration, in which the cluster follows a Redis server, called the source (package migrator).

// newMigrator returns the Migrator, which follows the source while this node leads.
func (s *Server) newMigrator() *migrator.Migrator {
	return migrator.New(migrator.Config{
		Machine:  s.node.Machine,
		Log:      s.node.Log,
		Fatal:    s.node.Fatal,
		MaxItem:  core.SmallItem,
		Settings: s.sourceSettings,
		ShowLoad: s.ShowLoad,
		Leads:    func() bool { return s.node.Ready.Load() && s.node.Leads() },
		OwnID:    func() string { return s.replicaFeed.IDMapper()(s.node.Machine.Replication().ID) },
		CatchUp: func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, s.node.Settings.RequestTimeout())
			defer cancel()
			return s.node.Cluster().WaitLinearizable(ctx, core.RootGroup, false)
		},
		Propose: func(ctx context.Context, item []byte, out reply.Sink) error {
			if err := s.groups.Root.Capacity.Err(); err != nil && s.node.Machine.NeedsSpace(item) {
				return err
			}
			item = s.groups.Root.Capacity.Limit(item)
			_, err := s.node.Cluster().Propose(ctx, core.RootGroup, [][]byte{item}, []any{out})
			return err
		},
	})
}

// sourceSettings returns the current parameters for a connection to a source.
func (s *Server) sourceSettings() migrator.Settings {
	current := func(name string) string {
		if value, ok := s.node.Machine.Setting(name); ok {
			return value
		}
		return s.node.Config.Get(name)
	}
	host, port := core.SplitAddr(s.node.ClientAddr(s.node.ID))
	return migrator.Settings{User: current(fsm.ParamSourceUser), Password: current(fsm.ParamSourcePassword), TLS: s.JoinTLS(),
		Timeout: time.Duration(s.node.Config.Int("repl-timeout")) * time.Second, Host: host, Port: port, Dialer: s.options.Network,
		SkipUnsupported: current(fsm.ParamSkipUnsupported) == "yes", OneShard: current(fsm.ParamOneShard) == "yes"}
}
