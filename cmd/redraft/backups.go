package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cluster"
	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/snapshot/meter"
)

const (
	// archiveTimeout is how long a node that shuts down waits for its archive.
	archiveTimeout = 5 * time.Second
	// passwordVariable is the environment variable that may hold a client's password, as for redis-cli.
	passwordVariable = "REDISCLI_AUTH"
)

// nodeBackups are the backups, the archive and the dump.rdb of a node.
type nodeBackups struct {
	*backup.Service
	dump *backup.Dump
}

var _ server.Backups = nodeBackups{}

// newNodeBackups returns the backups of a node. srv is called only after Start.
func newNodeBackups(c *config.Config, machine *fsm.Machine, srv func() *server.Server, log *slog.Logger) nodeBackups {
	warnOfSchedule(c, log.Warn)
	service := backup.NewService(backup.Options{
		BackupDir:  c.Get("backup-dir"),
		ArchiveDir: c.Get("archive-dir"),
		LastDue: func(now time.Time) time.Time {
			schedule, _ := config.ParseSchedule(c.Get("backup-schedule")) // its value has been checked
			return schedule.Last(now)
		},
		KeepBackups:     func() int { return int(c.Int("backup-keep")) },
		KeepArchive:     func() time.Duration { return time.Duration(c.Int("archive-keep")) * 24 * time.Hour },
		CheckNotLoading: func() error { return machine.Source().CheckNotLoading() },
		Map:             machine.ClusterMap,
		OpenGroup: func(ctx context.Context, number int) (io.ReadCloser, int64, error) {
			return srv().OpenGroupSnapshot(ctx, number)
		},
		Log: log,
	})
	return nodeBackups{service, backup.NewDump(c.Get("dir"), c.Get("dbfilename"), log)}
}

// warnOfSchedule warns if the configuration sets a schedule for backups, but no directory.
func warnOfSchedule(c *config.Config, warn func(text string, _ ...any)) {
	if c.Given("backup-schedule") && c.Get("backup-schedule") != "" && c.Get("backup-dir") == "" {
		warn("backup-schedule is set, but no backups are written: set backup-dir too")
	}
}

// addTo sets the options with which the cluster reports new snapshots, and keeps entries for the archive.
func (b nodeBackups) addTo(o *cluster.Options, c *config.Config) {
	o.OnSnapshot = b.dump.Update
	if c.Get("archive-dir") != "" {
		o.Archive = b.Service
	}
}

// Status implements server.Backups.
func (b nodeBackups) Status() server.BackupStatus {
	s := b.Service.Status()
	return server.BackupStatus{
		DumpFile:      b.dump.State(),
		BackupRunning: s.Backups.Running,
		LastBackup:    s.Backups.Newest,
		BackupErr:     s.Backups.Err,
		Archived:      s.Archive.Last,
		ArchiveGaps:   s.Archive.Gaps,
		LastBase:      s.Bases.Newest,
		ArchiveErr:    errors.Join(s.Archive.Err, s.Bases.Err),
	}
}

// NoteSpread implements server.Backups.
func (b nodeBackups) NoteSpread() {
	b.dump.Withdraw()
	b.WarnOfArchive()
}

// close archives the last entries.
func (b nodeBackups) close(log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), archiveTimeout)
	defer cancel()
	if err := b.Close(ctx); err != nil {
		log.Warn("the archive or a backup did not finish in time; the node goes on with them at its next start")
	}
}

// takeBackup fetches a backup from a node, and writes it to a file.
func takeBackup(args []string) error {
	flags := subFlags("backup")
	from := flags.String("from", "127.0.0.1:6379", "client `address` of any node: host:port, or a URL as for import")
	user := flags.String("user", "default", "`name` of an ACL user who may run RAFT BACKUP")
	password := flags.StringP("pass", "a", "", "`password` of the user; without it, "+passwordVariable+" is read")
	timeout := flags.Duration("timeout", 10*time.Minute, "limit for each reply; before the first, the node takes a snapshot")
	tlsFlags := newTLSFlags(flags)
	if done, err := parseSub(flags, args, 1); done || err != nil {
		return err
	}
	if flags.NArg() == 0 {
		return errors.New("backup: no file given; for example: redraft backup --from 127.0.0.1:6379 backup.rdb")
	}
	if *timeout <= 0 {
		return errors.New("backup: --timeout must be positive, such as 10m")
	}
	if flags.Arg(0) == "-" {
		return errors.New("backup: a backup is read back to check it, so it cannot go to the standard output: name a file")
	}
	if strings.ContainsAny(*from, "/@") {
		e, err := transfer.ParseURL(*from)
		if err != nil {
			return fmt.Errorf("backup: --from: %w", err)
		}
		*from, *user, *password = net.JoinHostPort(e.Host, e.Port), cmp.Or(e.User, *user), cmp.Or(e.Password, *password)
		tlsFlags.on = tlsFlags.on || e.Secure
	}
	d := &download{user: *user, password: cmp.Or(*password, os.Getenv(passwordVariable)), timeout: *timeout}
	if err := d.run(*from, tlsFlags, flags.Arg(0)); err != nil {
		return fmt.Errorf("backup: %w", err)
	}
	return nil
}

// download reads a backup from a node.
type download struct {
	user, password string
	client         *client
	timeout        time.Duration // of each reply
	piece          string        // received and not read yet
}

// run writes a backup of the node at addr to path. A signal interrupts it.
func (d *download) run(addr string, tlsFlags *tlsFlags, path string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := backup.CheckTarget(path)
	if err == nil {
		err = d.connect(ctx, addr, tlsFlags)
	}
	if err == nil {
		defer d.client.close()
		context.AfterFunc(ctx, d.client.close)
		err = d.save(path)
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}

func (d *download) connect(ctx context.Context, addr string, tlsFlags *tlsFlags) error {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return errors.New("--from has to be host:port, or a URL that begins with redis:// or rediss://")
	}
	secure, err := tlsFlags.config(host)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, min(d.timeout, 10*time.Second))
	defer cancel()
	d.client, err = dialClient(ctx, addr, secure)
	return err
}

// do sends a command, and waits for its reply within the timeout.
func (d *download) do(words ...string) (any, error) {
	if err := d.client.conn.SetDeadline(time.Now().Add(d.timeout)); err != nil {
		return nil, err
	}
	answer, err := d.client.do(words...)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // which must not look like the end of the backup
		err = errors.New("the node closed the connection")
	}
	return answer, err
}

// save writes a backup to path, and prints a summary.
func (d *download) save(path string) error {
	if d.password != "" || d.user != "default" {
		if _, err := d.do("AUTH", d.user, d.password); err != nil {
			return err
		}
	}
	began := time.Now()
	fmt.Fprintln(os.Stderr, "waiting for a snapshot of the node")
	answer, err := d.do("RAFT", "BACKUP", "BEGIN")
	switch refusal, _ := errors.AsType[replyError](err); {
	case strings.HasPrefix(string(refusal), "NOAUTH"):
		return fmt.Errorf("%w Give the password with --pass, or in %s", err, passwordVariable)
	case strings.HasPrefix(string(refusal), "ERR unknown command"):
		return errors.New("the server is not a node of redraft; for a backup of Redis or Valkey, use redis-cli --rdb FILE")
	case err != nil:
		return err
	}
	size, ok := answer.(int64)
	if !ok || size <= 0 {
		return errAnswer
	}
	data, stop := printProgress(io.LimitReader(d, size), size, "receiving")
	info, err := backup.Write(path, data)
	stop()
	if err != nil {
		return err
	}
	extent := fmt.Sprintf("up to entry %d of", info.Index)
	if info.Groups > 0 {
		extent = fmt.Sprintf("from %d groups, each at a moment of its own, up to", info.Groups)
	}
	fmt.Printf("%s: %d bytes in %v, checked. It has cluster %s %s %s.\n", path, info.Size,
		time.Since(began).Round(time.Millisecond), info.Cluster, extent, info.Time.Format(backup.TimeLayout))
	return nil
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (int, error) {
	if d.piece == "" {
		answer, err := d.do("RAFT", "BACKUP", "NEXT")
		if err != nil {
			return 0, err
		}
		if d.piece, _ = answer.(string); d.piece == "" {
			return 0, io.EOF // a spread cluster announces more than it sends; backup.Write notices if the end is missing
		}
	}
	n := copy(p, d.piece)
	d.piece = d.piece[n:]
	return n, nil
}

// printProgress wraps a reader of size bytes. Until stop is called, it prints to the standard error how many of them have been read.
func printProgress(from io.Reader, size int64, step string) (_ io.Reader, stop func()) {
	m := meter.New(size, meter.Bytes)
	return m.Reader(from), m.Report(func(r meter.Reading) { fmt.Fprintf(os.Stderr, "%s: %v\n", step, r) })
}
