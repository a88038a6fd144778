package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/server/resp/client"
	"github.com/redraftdb/redraft/snapshot"
)

// pingPause is the time between two attempts of ping with --wait.
const pingPause = 500 * time.Millisecond

// ping succeeds if a node runs: it answers and belongs to a cluster, with or without a leader. A node that asks for a password
// or is in protected mode runs too. With --ready, the node must also be able to serve clients. With --safe-to-stop, no group may need it.
func ping(args []string) error {
	flags := subFlags("ping")
	var p pinger
	host := flags.String("host", "127.0.0.1", "host of the node")
	port := flags.IntP("port", "p", 6379, "client port of the node")
	flags.StringVarP(&p.password, "pass", "a", "", "`password` of the default user; none is needed, but a wrong one fails")
	flags.DurationVar(&p.timeout, "timeout", 5*time.Second, "limit for connecting and the reply")
	flags.BoolVar(&p.ready, "ready", false, "fail also if the node cannot serve clients: it was removed, has not caught up, or reaches no majority")
	flags.BoolVar(&p.safeToStop, "safe-to-stop", false, "fail unless the node can be stopped now without any group losing its majority")
	wait := flags.Duration("wait", 0, "after a failure, try again until this much time has passed; a wrong password ends it")
	p.tls = newTLSFlags(flags).config
	if done, err := parseSub(flags, args, 0); done || err != nil {
		return err
	}
	if *wait < 0 {
		return errors.New("ping: --wait must not be negative")
	}
	if p.timeout <= 0 {
		return errors.New("ping: --timeout must be positive, such as 5s")
	}
	if _, err := p.tls(*host); err != nil {
		return fmt.Errorf("ping: %w", err)
	}
	return p.repeat(net.JoinHostPort(*host, strconv.Itoa(*port)), *wait)
}

// pinger has the flags of ping that concern one attempt.
type pinger struct {
	password          string
	timeout           time.Duration
	ready, safeToStop bool
	tls               func(host string) (*tls.Config, error)
}

// repeat checks the node at addr until that succeeds, the time has passed, or the node refuses the password for good.
func (p *pinger) repeat(addr string, wait time.Duration) error {
	for end, said := time.Now().Add(wait), ""; ; time.Sleep(pingPause) {
		err := p.attempt(addr)
		if err == nil || !time.Now().Before(end) {
			return err
		}
		if isPasswordError(err) && !p.mayHaveOldPassword(addr) {
			if err = p.attempt(addr); err == nil || isPasswordError(err) { // the node may have caught up since the first attempt
				return err
			}
		}
		if text := cmdline.OneLine(err.Error()); text != said {
			said = text
			fmt.Fprintln(os.Stderr, "waiting: "+text)
		}
	}
}

// isPasswordError reports whether err is a reply that says that the password is wrong or missing.
func isPasswordError(err error) bool { return hasCode(err, "WRONGPASS", "NOAUTH") }

// mayHaveOldPassword reports whether the node at addr has not caught up or reaches no leader, so that it may not know of a new password.
func (p *pinger) mayHaveOldPassword(addr string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), p.timeout)
	defer cancel()
	c, err := p.dial(ctx, addr)
	if err != nil {
		return true
	}
	defer func() { _ = c.Close() }()
	_, err = c.Do("RAFT", "READY")
	return hasCode(err, "CLUSTERDOWN")
}

// attempt checks the node at addr once.
func (p *pinger) attempt(addr string) error {
	ctx, cancel := context.WithTimeout(context.Background(), p.timeout)
	defer cancel()
	c, err := p.dial(ctx, addr)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if p.password != "" {
		if _, err := c.Do("AUTH", "default", p.password); err != nil {
			return err
		}
	} else if p.safeToStop {
		// The password only adds names to the reason. It may be another user's, so a refusal must not hide the answer.
		_ = c.Auth(os.Getenv(passwordVariable))
	}
	if p.ready || !p.safeToStop {
		if err := probe(c, p.ready); err != nil || !p.safeToStop {
			return err
		}
	}
	if _, err = c.Do("RAFT", "SAFETOSTOP"); err != nil && strings.HasPrefix(err.Error(), "ERR unknown subcommand") {
		err = p.checkPrevious(ctx, c)
	}
	if isPasswordError(err) {
		return fmt.Errorf("the node is not safe to stop: %w", err)
	}
	if err != nil {
		return errors.New("the node is not safe to stop: " + strings.TrimPrefix(err.Error(), "ERR "))
	}
	fmt.Println("SAFE TO STOP")
	return nil
}

// dial connects to the node at addr.
func (p *pinger) dial(ctx context.Context, addr string) (*client.Conn, error) {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	secure, err := p.tls(host)
	if err != nil {
		return nil, err
	}
	return client.Dial(ctx, nil, addr, secure)
}

// probe prints PONG if the node runs. With ready, it prints READY if the node can serve clients.
func probe(c *client.Conn, ready bool) error {
	if ready {
		if _, err := c.Do("RAFT", "READY"); err != nil {
			return fmt.Errorf("the node is not ready: %w", err)
		}
		fmt.Println("READY")
		return nil
	}
	answer, err := c.Do("PING")
	switch {
	case refusesClient(err):
	case errors.Is(err, io.EOF):
		return errors.New("the node closed the connection")
	case err != nil:
		return err
	case answer != "PONG":
		return client.ErrProtocol
	}
	fmt.Println("PONG")
	return nil
}

// refusesClient reports whether an error reply to PING means that the node runs, and does not admit this client. In protected mode, a node
// that has not caught up answers CLUSTERDOWN instead of DENIED.
func refusesClient(err error) bool { return hasCode(err, "NOAUTH", "DENIED", "CLUSTERDOWN") }

// hasCode reports whether err is an error reply whose first word is one of codes.
func hasCode(err error, codes ...string) bool {
	var refusal client.Error
	if !errors.As(err, &refusal) {
		return false
	}
	code, _, _ := strings.Cut(string(refusal), " ")
	return slices.Contains(codes, code)
}

const snapshotFiles = "the snapshots of a data directory are group-0/snapshots/*/state.bin"

// check checks snapshot files.
func check(args []string) error {
	flags := subFlags("check")
	if done, err := parseSub(flags, args, -1); done || err != nil {
		return err
	}
	if flags.NArg() == 0 {
		return errors.New("check: no file given; " + snapshotFiles)
	}
	for _, path := range flags.Args() {
		if backup.IsArchiveFile(path) {
			return fmt.Errorf("check: %s has entries of an archive, and is no RDB file: to check an archive, "+
				"try `redraft restore --to-latest` with an empty --dir", path)
		}
		f, err := os.Open(path)
		if err == nil {
			err = snapshot.VerifyAny(f)
			_ = f.Close()
		}
		if errors.Is(err, syscall.EISDIR) {
			err = errors.New("is a directory; " + snapshotFiles)
		}
		if err == nil && backup.IsOfOneGroup(path) {
			err = errors.New("it is undamaged, but has only the keys of one group of a spread cluster: take a backup with `redraft backup`")
		}
		if err != nil {
			return fmt.Errorf("check: %s: %w", path, err)
		}
		fmt.Println(path + ": OK")
	}
	return nil
}

// subFlags returns an empty set of flags for a subcommand.
func subFlags(name string) *pflag.FlagSet {
	flags := pflag.NewFlagSet(name, pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Usage = func() {}
	return flags
}

// parseSub parses the flags of a subcommand, which may be followed by up to words arguments; -1 for any number. It reports
// whether it has printed help.
func parseSub(flags *pflag.FlagSet, args []string, words int) (done bool, err error) {
	err = flags.Parse(args)
	switch {
	case errors.Is(err, pflag.ErrHelp) && !slices.Contains(args, "--help") && args[len(args)-1] != "-h":
		// In redis-cli, -h names the host. Help would exit with status 0, which a script takes for a backup or a healthy node.
		return false, fmt.Errorf("%s: -h does not name a host; `redraft %s --help` lists the flags", flags.Name(), flags.Name())
	case errors.Is(err, pflag.ErrHelp):
		fmt.Print(subcommandHelp(flags))
		return true, nil
	case err != nil:
		return false, fmt.Errorf("%s: %w; `redraft %s --help` lists the flags", flags.Name(), err, flags.Name())
	case words >= 0 && flags.NArg() > words:
		return false, fmt.Errorf("%s: unexpected argument %q; `redraft %s --help` lists the flags", flags.Name(), flags.Arg(words), flags.Name())
	}
	return false, nil
}
