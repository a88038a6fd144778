package subcommands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/server/resp/client"
	"github.com/redraftdb/redraft/snapshot/meter"
)

func backupCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "backup", Usage: "[-h HOST] [-p PORT] FILE|URL|-", MaxArgs: 1, Files: true,
		Summary: "back up a cluster to an RDB file, and verify the file",
		Details: "The backup contains every write that the cluster has acknowledged. You can take it from any node, as a user who is allowed " +
			"to run RAFT BACKUP. It is written to a file, to an object named s3://bucket/key, or with - to the standard output.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			connFlags := remote.AddFlags(env, flags)
			connFlags.AddAddress("from", "127.0.0.1:6379")
			d := &download{env: env, access: addAccessFlags(env, flags)}
			flags.DurationVar(&d.timeout, "timeout", 10*time.Minute,
				"timeout for each reply; the first reply has to wait for the node to take a snapshot")
			flags.IntVar(&d.retries, "retries", 5, "how many times to start over if a node fails or the cluster has no majority")
			return func(args []string) error { return takeBackup(d, connFlags, args) }
		},
	}
}

// toStdout is the target that stands for the standard output.
const toStdout = "-"

var errStdoutIsTerminal = errors.New("the standard output is a terminal: redirect it, or name a file")

// takeBackup fetches a backup from a node, and writes it to the target in args.
func takeBackup(d *download, connFlags *remote.Flags, args []string) error {
	switch {
	case len(args) == 0:
		return errors.New("no file given; for example: redraft backup -p 6379 backup.rdb")
	case d.timeout <= 0:
		return errors.New("--timeout must be positive, such as 10m")
	case d.retries < 0:
		return errors.New("--retries must not be negative")
	case args[0] == toStdout && isTerminal(d.env.Stdout):
		return errStdoutIsTerminal
	}
	from, err := connFlags.Server()
	if err != nil {
		return err
	}
	d.connect = from.Reach
	if args[0] == toStdout {
		if err := d.access.Check(""); err != nil {
			return err
		}
		return d.run(d.env.Context, toStdout) // there is nothing to clean up, so a signal may kill the process
	}
	ctx, stop := d.env.Interruptible()
	defer stop()
	err = d.access.CheckTarget(ctx, args[0])
	if err == nil {
		err = d.run(ctx, args[0])
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}

// download reads a backup from a node.
type download struct {
	env     *cli.Env
	access  *backup.Access
	connect func(context.Context) (*client.Conn, error)
	timeout time.Duration // for each reply
	retries int

	client    *client.Conn // nil until the node has been reached
	piece     string       // received, but not yet read
	transient bool         // the last request failed, but a retry may succeed
	printed   bool         // a part of the backup has gone to the standard output
}

// run writes a backup to path, and retries after transient failures. Each retry starts from the beginning, because the snapshots that the
// failed attempt was reading are gone. That rules out a retry once something has gone to the standard output.
func (d *download) run(ctx context.Context, path string) error {
	pause := time.Second
	for left := d.retries; ; left-- {
		err := d.attempt(ctx, path)
		if err != nil && d.printed {
			return fmt.Errorf("%w; the output is not a usable backup", err)
		}
		if err == nil || !d.transient || left == 0 || ctx.Err() != nil {
			return err
		}
		d.env.Notef("starting over in %v: %s\n", pause, cmdline.OneLine(err.Error()))
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
		pause = min(2*pause, time.Minute)
	}
}

func (d *download) attempt(ctx context.Context, path string) error {
	connectCtx, cancel := context.WithTimeout(ctx, min(d.timeout, 10*time.Second))
	defer cancel()
	conn, err := d.connect(connectCtx)
	if err != nil {
		d.transient = d.client != nil // if no attempt has connected yet, the address or the password is probably wrong
		return err
	}
	defer func() { _ = conn.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	d.client = conn
	d.piece = ""
	return d.save(ctx, path)
}

// isTransient reports whether the error of a request may go away without an operator's help.
func isTransient(err error) bool {
	reply, isReply := errors.AsType[client.Error](err)
	if !isReply {
		return err != nil && !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, client.ErrProtocol)
	}
	code, text, _ := strings.Cut(string(reply), " ")
	if code == "ERR" {
		return isTransientText(text)
	}
	return code == "LOADING" || code == "TRYAGAIN" || code == "CLUSTERDOWN"
}

// isTransientText is like isTransient, for a reply with the code ERR, which RAFT BACKUP uses for all of its own errors. An unknown text
// counts as permanent.
func isTransientText(text string) bool {
	transient := []string{
		"try again", "max number of clients", "has not joined a cluster yet", "may lack acknowledged writes",
		"taking a snapshot", "gives no snapshot", "no group has owned the slots", "no backup is open",
	}
	permanentCauses := []string{
		"the disk has no room", "no space left on device", "quota exceeded", "read-only file system", "permission denied", "file too large",
	}
	inText := func(phrase string) bool { return strings.Contains(text, phrase) }
	return slices.ContainsFunc(transient, inText) && !slices.ContainsFunc(permanentCauses, inText)
}

// do sends a command, and waits for its reply within the timeout.
func (d *download) do(words ...string) (any, error) {
	if err := d.client.SetDeadline(time.Now().Add(d.timeout)); err != nil {
		return nil, err
	}
	answer, err := d.client.Do(words...)
	d.transient = isTransient(err)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // this must not look like the end of the backup
		err = errors.New("the node closed the connection")
	}
	return answer, err
}

// save writes a backup to path, and prints a summary.
func (d *download) save(ctx context.Context, path string) error {
	began := time.Now()
	d.env.Notef("waiting for a snapshot of the node\n")
	answer, err := d.do("RAFT", "BACKUP", "BEGIN")
	refusal, _ := errors.AsType[client.Error](err)
	switch {
	case strings.HasPrefix(string(refusal), "ERR unknown command"):
		return errors.New("the server is not a node of redraft, or that is its Sentinel port; for a backup of Redis or Valkey, " +
			"use redis-cli --rdb FILE")
	case err != nil:
		return remote.Advise(err)
	}
	size, ok := answer.(int64)
	if !ok || size <= 0 {
		return client.ErrProtocol
	}
	data, stop := printProgress(d.env, d, size, "receiving")
	info, err := d.write(ctx, path, data, size)
	stop()
	if err != nil {
		return err
	}
	extent := fmt.Sprintf("up to entry %d of", info.Index)
	if info.Groups > 0 {
		extent = fmt.Sprintf("from %d groups, up to", info.Groups)
	}
	report := d.env.Printf
	if path == toStdout {
		report, path = d.env.Notef, "standard output"
	}
	report("%s: %d bytes in %v, checked. It has cluster %s %s %s.\n", path, info.Size,
		time.Since(began).Round(time.Millisecond), info.Cluster, extent, info.Time.Format(backup.TimeLayout))
	return nil
}

// write writes the backup in data, of about size bytes, to its target.
func (d *download) write(ctx context.Context, target string, data io.Reader, size int64) (backup.Info, error) {
	if target == toStdout {
		return d.access.Stream(notingWriter{d.env.Stdout, &d.printed}, data)
	}
	return d.access.Write(ctx, target, data, size)
}

// notingWriter sets *used when something is written to it.
type notingWriter struct {
	io.Writer
	used *bool
}

func (w notingWriter) Write(p []byte) (int, error) {
	*w.used = true
	return w.Writer.Write(p)
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (int, error) {
	if d.piece == "" {
		answer, err := d.do("RAFT", "BACKUP", "NEXT")
		if err != nil {
			return 0, err
		}
		d.piece, _ = answer.(string)
		if d.piece == "" {
			return 0, io.EOF // for a sharded cluster, the announced size is only an estimate; backup.Write detects truncation
		}
	}
	n := copy(p, d.piece)
	d.piece = d.piece[n:]
	return n, nil
}

// printProgress wraps src, which has size bytes. Until stop is called, it prints the number of bytes read so far to the standard error,
// labelled with step.
func printProgress(env *cli.Env, src io.Reader, size int64, step string) (_ io.Reader, stop func()) {
	m := meter.New(size, meter.Bytes)
	return m.Reader(src), m.Report(func(r meter.Reading) { env.Notef("%s: %v\n", step, r) })
}
