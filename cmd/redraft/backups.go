package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/server/resp/client"
	"github.com/redraftdb/redraft/snapshot/meter"
)

func backupCommand() cli.Command {
	return cli.Command{
		Name: "backup", Usage: "[-h HOST] [-p PORT] FILE", MaxArgs: 1, Files: true,
		Summary: "write a backup of a cluster to an RDB file, and check it",
		Details: "The backup has all that the cluster has acknowledged. Any node can send it, to a user who may run RAFT BACKUP.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			where := remote.AddFlags(flags)
			where.AddAddress("from", "127.0.0.1:6379")
			timeout := flags.Duration("timeout", 10*time.Minute, "limit for each reply; before the first, the node takes a snapshot")
			return func(args []string) error { return takeBackup(where, *timeout, args) }
		},
	}
}

// takeBackup fetches a backup from a node, and writes it to the file in args.
func takeBackup(where *remote.Flags, timeout time.Duration, args []string) error {
	switch {
	case len(args) == 0:
		return errors.New("no file given; for example: redraft backup -p 6379 backup.rdb")
	case timeout <= 0:
		return errors.New("--timeout must be positive, such as 10m")
	case args[0] == "-":
		return errors.New("a backup is read back to check it, so it cannot go to the standard output: name a file")
	}
	from, err := where.Server()
	if err != nil {
		return err
	}
	return (&download{timeout: timeout}).run(from, args[0])
}

// download reads a backup from a node.
type download struct {
	client  *client.Conn
	timeout time.Duration // of each reply
	piece   string        // received and not read yet
}

// run writes a backup of a node to path. A signal interrupts it.
func (d *download) run(from remote.Server, path string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := backup.CheckTarget(path)
	if err == nil {
		err = d.connect(ctx, from)
	}
	if err == nil {
		defer func() { _ = d.client.Close() }()
		context.AfterFunc(ctx, func() { _ = d.client.Close() })
		err = d.save(path)
	}
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}

func (d *download) connect(ctx context.Context, from remote.Server) (err error) {
	ctx, cancel := context.WithTimeout(ctx, min(d.timeout, 10*time.Second))
	defer cancel()
	d.client, err = from.Connect(ctx)
	return err
}

// do sends a command, and waits for its reply within the timeout.
func (d *download) do(words ...string) (any, error) {
	if err := d.client.SetDeadline(time.Now().Add(d.timeout)); err != nil {
		return nil, err
	}
	answer, err := d.client.Do(words...)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // which must not look like the end of the backup
		err = errors.New("the node closed the connection")
	}
	return answer, err
}

// save writes a backup to path, and prints a summary.
func (d *download) save(path string) error {
	began := time.Now()
	fmt.Fprintln(os.Stderr, "waiting for a snapshot of the node")
	answer, err := d.do("RAFT", "BACKUP", "BEGIN")
	switch refusal, _ := errors.AsType[client.Error](err); {
	case strings.HasPrefix(string(refusal), "ERR unknown command"):
		return errors.New("the server is not a node of redraft; for a backup of Redis or Valkey, use redis-cli --rdb FILE")
	case err != nil:
		return remote.Advise(err)
	}
	size, ok := answer.(int64)
	if !ok || size <= 0 {
		return client.ErrProtocol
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
