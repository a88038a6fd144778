package server

import (
	"slices"

	"github.com/redraftdb/redraft/server/internal/admin"
	"github.com/redraftdb/redraft/server/internal/changes"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/info"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/internal/survey"
)

// families holds the families of commands that need components of the server. Most of those components need the command table in turn. So
// the table is built first, with handlers that point to zero values, and wireFamilies fills those in before any client is served.
type families struct {
	acl         admin.ACL
	catalog     admin.Catalog
	changes     changes.Service
	cluster     admin.Cluster
	slotKeys    admin.SlotKeys
	config      admin.Config
	debug       admin.Debug
	hotKeys     admin.HotKeys
	lolwut      admin.Lolwut
	members     admin.Members
	migrate     admin.Migrate
	persistence admin.Persistence
	raft        admin.Raft
	replication admin.Replication
	scripts     admin.Scripts
	selfTest    admin.SelfTest
	info        info.Reporter
	latency     info.Latency
	slowlog     info.Slowlog
}

// table returns the table of all commands, and the rules by which sessions run them.
func (f *families) table() (*commands.Table, session.Rules, error) {
	return session.NewTable(slices.Concat(
		session.ConnectionCommands(),
		session.MultiCommands(),
		session.PubSubCommands(),
		session.AuthCommands(),
		f.acl.Commands(),
		session.ClientCommands(),
		session.MonitorCommands(),
		f.slowlog.Commands(),
		f.hotKeys.Commands(),
		f.latency.Commands(),
		f.lolwut.Commands(),
		f.config.Commands(),
		f.catalog.Commands(),
		f.info.InfoCommands(),
		f.info.MemoryCommands(),
		f.persistence.Commands(),
		f.info.ServerCommands(),
		f.replication.ReplicaofCommands(),
		f.replication.SyncCommands(),
		f.catalog.ModuleCommands(),
		admin.CursorCommands(),
		f.config.SearchCommands(),
		session.WaitCommands(),
		f.migrate.Commands(),
		f.debug.Commands(),
		f.selfTest.Commands(),
		f.cluster.Commands(),
		f.raft.FailoverCommands(),
		f.slotKeys.Commands(),
		f.raft.Commands(f.info.RaftStatus, f.persistence.Save, f.changes.Command()),
	), f.scripts.Handlers())
}

// declareCommands sets the command table of the node, and enables cluster mode if cluster-enabled is set.
func (s *Server) declareCommands() (rules session.Rules, err error) {
	s.node.Commands, rules, err = s.families.table()
	if err == nil && s.node.Config.Bool("cluster-enabled") {
		s.node.ClusterMode = &core.ClusterMode{PlainPort: s.node.Config.Int("plain-port") != 0}
		err = rules.EnableClusterMode(s.node.Commands, admin.ClusterOnlyCommands())
	}
	return rules, err
}

// wireFamilies gives each family of commands the components that it needs.
func (s *Server) wireFamilies() {
	f, node, o := &s.families, s.node, &s.options
	s.survey = survey.Survey{Node: node, Groups: s.groups, Leaders: s.leaders, Health: s.health, Describe: f.info.Describe}
	f.acl = admin.ACL{Node: node, Groups: s.groups}
	f.catalog = admin.Catalog{Node: node}
	f.changes.Connect(node, s.groups)
	f.cluster = admin.Cluster{Node: node, Groups: s.groups, Leaders: s.leaders, Members: &f.members, Meet: o.Meet, Shutdown: o.Shutdown}
	f.slotKeys = admin.SlotKeys{Node: node}
	f.config = admin.Config{Node: node, ConfigFile: o.ConfigFile, Changed: s.configChanged, Rewritten: s.configRewritten,
		ResetStats: f.info.ResetStats}
	f.debug = admin.Debug{Node: node, Groups: s.groups, Sessions: s.sessions}
	f.hotKeys = admin.HotKeys{Node: node}
	f.lolwut = admin.Lolwut{Node: node, Version: o.Version}
	f.members = admin.Members{Node: node, Health: s.health}
	f.migrate = admin.Migrate{Node: node, Dialer: o.Network, ClusterTLS: s.ClusterTLS}
	f.persistence = admin.Persistence{Node: node, Groups: s.groups, Health: s.health, Shutdown: o.Shutdown}
	f.raft = admin.Raft{Node: node, Groups: s.groups, Leaders: s.leaders, Health: s.health, Members: &f.members,
		Backups: s.survey.WatchBackups(o.Backups)}
	f.replication = admin.Replication{Node: node, Groups: s.groups, Leaders: s.leaders, Feed: s.replicaFeed.Hub, Migrator: s.migrator,
		SourceSettings: s.sourceSettings, Dialer: o.Network, Join: o.Join}
	f.scripts = admin.Scripts{Node: node}
	f.selfTest = admin.SelfTest{Node: node}
	f.info = info.Reporter{
		Node: node, Groups: s.groups, Leaders: s.leaders, Router: s.router, RelayHost: s.relayHost, Sessions: s.sessions,
		Feed: s.replicaFeed.Hub, Migrator: s.migrator, LongWork: &s.longWork, Snapshots: &f.persistence, Port: s.port, Survey: &s.survey,
		Version: o.Version, RunID: o.RunID, ConfigFile: o.ConfigFile, Supervisor: o.Supervisor, Backups: o.Backups, Events: o.Events,
		Changes: &f.changes,
	}
	f.info.History = &info.History{Node: node, Groups: s.groups, Sessions: s.sessions}
	f.latency = info.Latency{Node: node}
	f.slowlog = info.Slowlog{Costs: &node.Stats.Costs}
}
