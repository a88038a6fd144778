package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
	"github.com/redraftdb/redraft/server/resp/client"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// passwordVariable is the environment variable that may hold a client's password, as for redis-cli.
const passwordVariable = "REDISCLI_AUTH"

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
	client         *client.Conn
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
		defer func() { _ = d.client.Close() }()
		context.AfterFunc(ctx, func() { _ = d.client.Close() })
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
	d.client, err = client.Dial(ctx, nil, addr, secure)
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
	if d.password != "" || d.user != "default" {
		if _, err := d.do("AUTH", d.user, d.password); err != nil {
			return err
		}
	}
	began := time.Now()
	fmt.Fprintln(os.Stderr, "waiting for a snapshot of the node")
	answer, err := d.do("RAFT", "BACKUP", "BEGIN")
	switch refusal, _ := errors.AsType[client.Error](err); {
	case strings.HasPrefix(string(refusal), "NOAUTH"):
		return fmt.Errorf("%w Give the password with --pass, or in %s", err, passwordVariable)
	case strings.HasPrefix(string(refusal), "ERR unknown command"):
		return errors.New("the server is not a node of redraft; for a backup of Redis or Valkey, use redis-cli --rdb FILE")
	case err != nil:
		return err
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
