package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/cmd/redraft/observe"
	"github.com/redraftdb/redraft/cmd/redraft/top"
)

// runTop shows a node and its cluster in the terminal.
func runTop(args []string) error {
	flags := subFlags("top")
	host := flags.String("host", "127.0.0.1", "host of the node")
	port := flags.IntP("port", "p", 6379, "client port of the node")
	user := flags.String("user", "", "`name` of an ACL user; without it, the default user")
	password := flags.StringP("pass", "a", "", "`password` of the user; without it, "+passwordVariable+" is read")
	timeout := flags.Duration("timeout", 3*time.Second, "limit for connecting")
	tlsFlags := newTLSFlags(flags)
	if done, err := parseSub(flags, args, 0); done || err != nil {
		return err
	}
	if *timeout < 0 {
		return errors.New("top: --timeout must not be negative")
	}
	if _, err := unix.IoctlGetWinsize(int(os.Stdout.Fd()), unix.TIOCGWINSZ); err != nil {
		return errors.New("top: the output is not a terminal; scripts can use `redis-cli INFO` and `redis-cli RAFT MEMBERS`")
	}
	err := top.Run(context.Background(), top.Options{
		Addr:  net.JoinHostPort(*host, strconv.Itoa(*port)),
		Login: observe.Login{User: *user, Password: cmp.Or(*password, os.Getenv(passwordVariable))},
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(addr)
			secure, err := tlsFlags.config(host)
			if err != nil {
				return nil, err
			}
			dialer := &net.Dialer{Timeout: *timeout}
			if secure != nil {
				return (&tls.Dialer{NetDialer: dialer, Config: secure}).DialContext(ctx, "tcp", addr)
			}
			return dialer.DialContext(ctx, "tcp", addr)
		},
	})
	if observe.NeedsLogin(err) {
		return fmt.Errorf("top: %w Give the password with --pass, or in %s", err, passwordVariable)
	} else if err != nil {
		return fmt.Errorf("top: %w", err)
	}
	return nil
}
