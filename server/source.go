package server

import (
	"context"
	"strings"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/migrator"
)

// This file connects the server to a live migration, in which the cluster follows a Redis server, its source (package migrator).

// newMigrator returns the Migrator, which follows the source while this node leads.
func (s *Server) newMigrator() *migrator.Migrator {
	return migrator.New(migrator.Config{
		Machine:  s.node.Machine,
		Log:      s.node.Log,
		Fatal:    s.node.Fatal,
		MaxItem:  s.node.Settings.MaxItem,
		Settings: s.sourceSettings,
		ShowLoad: s.ShowLoad,
		Leads:    func() bool { return s.node.Ready.Load() && s.node.Leads() },
		OwnID:    func() string { return feedNode{s}.IDMapper()(s.node.Machine.Replication().ID) },
		CatchUp: func(ctx context.Context) error {
			ctx, cancel := context.WithTimeout(ctx, s.node.Settings.RequestTimeout())
			defer cancel()
			return s.node.Cluster().WaitLinearizable(ctx, core.RootGroup, false)
		},
		Propose: func(ctx context.Context, item []byte, out reply.Sink) error {
			_, err := s.node.Cluster().Propose(ctx, core.RootGroup, [][]byte{item}, []any{out})
			return err
		},
	})
}

// sourceSettings returns the present parameters for a connection to a source.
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

// sourceGate refuses writes while the cluster follows a source, and reads while it has only a part of the data. The machine refuses them
// too. The gate keeps writes out of the log, and makes a transaction fail as a whole.
//
// A follower may not have applied the end of the migration yet. It catches up first, so that every node takes writes after a cut-over.
func sourceGate(s *session, e *commands.Info, _ [][]byte) string {
	if source := s.srv.node.Machine.Source(); !source.Following() || s.refusedBy(source, e) == "" {
		return ""
	}
	if c := s.srv.node.Cluster(); c != nil && !c.Leads(core.RootGroup) && s.srv.node.Ready.Load() {
		s.client.Untimed(func() string {
			defer s.client.Deadline.End()
			return errs.ReadError(c.WaitLinearizable(s.client.Deadline.Begin(core.StateTimeout), core.RootGroup, false))
		})
	}
	return s.refusedBy(s.srv.node.Machine.Source(), e)
}

// refusedBy returns the error for a command in a state of the migration, or an empty string.
func (s *session) refusedBy(source *fsm.Source, e *commands.Info) string {
	if source.Following() && e.Spec.Is(command.RunQueue) {
		for _, q := range s.multi.queue {
			if text := source.Refuses(q.Spec); text != "" {
				return text
			}
		}
	}
	return source.Refuses(e.Spec)
}

// migrationLines writes the section of INFO about the source.
func migrationLines(v *view, line func(name, value string)) {
	s := v.srv.node.Machine.Source()
	stage := s.Stage.String()
	if s.Stopped != "" {
		stage = "stopped"
	}
	if line("migration_stage", stage); !s.Following() {
		return
	}
	offset, loaded := s.Offset, s.Total
	if s.Incomplete() {
		offset, loaded = 0, s.Offset
	}
	link := "down"
	up, problem := v.srv.migrator.Link()
	switch {
	case s.Stopped != "":
		problem = s.Stopped
	case !v.replication.leads:
		link, problem = "elsewhere", ""
	case up:
		link = "up"
	}
	line("migration_source", s.Addr)
	line("migration_link", link)
	line("migration_leader", v.srv.node.LeaderAddr())
	line("migration_replid", replID(oneLine(s.ID)))
	line("migration_offset", decimalOf(offset))
	line("migration_loaded_bytes", decimalOf(loaded))
	line("migration_total_bytes", decimalOf(s.Total))
	line("migration_skipped_keys", decimalOf(s.Skipped))
	line("migration_error", oneLine(problem))
}

// oneLine replaces line breaks and other runs of white space by one space.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
