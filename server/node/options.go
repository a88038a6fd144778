package node

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node/internal/setup"
)

// Version is the version of redraft that INFO shows, unless Process.Version names another.
const Version = "0.4.0-dev"

// Options are the settings of a node. Most programs set only Config and Log.
type Options struct {
	// Config holds the parameters; nil means the defaults. The node works with a copy. It ignores the parameters that concern a whole
	// process: daemonize, logfile, pidfile, pprof and supervised.
	Config *config.Config
	// Log receives the messages for the operator; nil means no log. Its handler chooses their format, whatever the parameters log-format
	// and log-timestamp-format say.
	Log *slog.Logger
	// LogLevel, if not nil, is kept in sync with the parameter loglevel. Pass it to the handler of Log.
	LogLevel *slog.LevelVar
	// Network carries all connections of the node; nil means TCP.
	Network Network
	// Profiles serves /debug/pprof/ at http-port, to the clients that http-pprof allows; nil means no profiles. This package does not
	// import net/http/pprof, which would add the profiles to the program's http.DefaultServeMux.
	Profiles http.Handler

	// Restore is the path of an RDB file or an AOF from which a new cluster is created, as with --restore. An RDB file may
	// also be encrypted, or be named by an s3:// URL.
	Restore string
	// RestoreSkipUnsupported leaves out what cannot be loaded from such a file, as with --restore-skip-unsupported.
	RestoreSkipUnsupported bool
	// SkipEntries names log entries to skip because they stop every node, as with --skip-entry.
	SkipEntries []string

	Process Process
	Testing Testing
}

// Network opens listeners and connections, as net.ListenConfig and net.Dialer do. Package cluster/memnet provides an in-memory
// implementation.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// Process holds the settings for a program that consists of a single node, such as the redraft command. Every field may be empty.
type Process struct {
	// Exclusive says that the node has the process to itself. The heap that is in use at startup then counts towards maxmemory. The node
	// also returns unused memory to the system, and keeps the process within the limit of its cgroup.
	Exclusive bool

	Version    string // for INFO and the log
	ConfigFile string // the absolute path that INFO shows and CONFIG REWRITE writes
	Supervisor string // process_supervised in INFO, such as "systemd"

	// Getenv reads the environment variables with the settings and the credentials for object stores. If it is nil, os.Getenv does.
	Getenv func(name string) string
	// Reload returns the parameters for a node that restarts within the process. If it is nil, Options.Config is used again.
	Reload func() (*config.Config, error)
	// Exec replaces the process when the node has stopped and must restart. cause is the error that stopped the node. join is a new value
	// for the join parameter, or empty. Exec returns only if it fails. If Exec is nil, the node restarts within the process.
	Exec func(cause error, join string) error
	// OnListen is called whenever the node has opened its ports for clients.
	OnListen func()
	// OnWaiting is called with one line of text whenever the node has failed to reach its cluster.
	OnWaiting func(why string)
}

// Testing holds settings that only tests may use. Each can break a guarantee of the cluster.
type Testing struct {
	// WallClock replaces time.Now as the source of the timestamps in the log, and of those of cross-group transactions.
	WallClock func() time.Time
	// LeaseClock replaces the system's clock for leases. Under testing/synctest it must be set, and follow the simulated time.
	LeaseClock func() time.Duration
	// FirstWait is how long a node waits before it creates a cluster, in case it is already a member of a running cluster that will contact
	// it. 0 means a time derived from heartbeat-timeout. With a negative value the node does not wait.
	FirstWait time.Duration
	// FS replaces the system's file system for the names and contents of the files in dir, backup-dir and archive-dir.
	FS fileutil.FS
	// FeatureLevel makes the node announce this level as its newest, as an earlier version would. A cluster that the node creates starts at
	// that level. 0, or a level that this version does not know, means this version's level.
	FeatureLevel uint64
}

// Check returns the error with which a node would reject these options, and the warnings that it would log. It does not open any port or
// store.
func (o Options) Check() (warnings []string, err error) {
	s, err := o.setup()
	if err != nil {
		return nil, err
	}
	warnings = append(backupWarnings(s.Config), s.CertificateWarnings()...)
	return warnings, cmp.Or(s.CheckServing(), server.CheckUsers(s.Config))
}

// withDefaults returns options whose Log is not nil, and whose Config is a private copy.
func (o Options) withDefaults() Options {
	if o.Config == nil {
		o.Config = config.New()
	} else {
		o.Config = o.Config.Clone()
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return o
}

// setup returns the settings for one start.
func (o Options) setup() (*setup.Options, error) {
	s := &setup.Options{
		Config:          o.withDefaults().Config,
		ConfigFile:      o.Process.ConfigFile,
		Version:         cmp.Or(o.Process.Version, Version),
		Network:         o.Network,
		Getenv:          o.Process.Getenv,
		Restore:         o.Restore,
		SkipUnsupported: o.RestoreSkipUnsupported,
		SkipEntries:     o.SkipEntries,
		WallClock:       o.Testing.WallClock,
		LeaseClock:      o.Testing.LeaseClock,
		Disk:            fileutil.NewDisk(o.Testing.FS),
		FeatureLevel:    min(cmp.Or(o.Testing.FeatureLevel, fsm.NewestLevel), fsm.NewestLevel),
	}
	return s, s.Complete()
}
