package subcommands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/server/resp/client"
)

func sendCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "cli", Usage: "[-n DB] [HOST:PORT] COMMAND [ARGUMENT]…", MaxArgs: cli.AnyArgs,
		Summary: "send one command to a node and print the reply, where there is no redis-cli",
		Details: "Flags come before the command. Each value of the reply is printed on a line of its own, as by redis-cli --raw. " +
			"An error reply gives exit status 1.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			flags.SetInterspersed(false) // an argument such as -1 belongs to the command
			connFlags := remote.AddFlags(env, flags)
			db := flags.UintP("db", "n", 0, "`number` of the database")
			return func(words []string) error {
				hasAddress := len(words) > 0 && cli.OfferArgument(flags, words[0])
				if hasAddress {
					words = words[1:]
				}
				return send(env, connFlags, *db, words)
			}
		},
	}
}

// send sends a command, and prints the reply. It waits as long as the command takes.
func send(env *cli.Env, connFlags *remote.Flags, db uint, words []string) error {
	if len(words) == 0 {
		return errors.New("no command given; for example: redraft cli CONFIG GET maxmemory")
	}
	server, err := connFlags.Server()
	if err != nil {
		return err
	}
	conn, err := connectPatiently(env, server)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	if db != 0 {
		if _, err := conn.Do("SELECT", fmt.Sprint(db)); err != nil {
			return remote.Advise(err)
		}
	}
	answer, err := conn.Do(words...)
	refusal, isReply := errors.AsType[client.Error](err)
	closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)
	switch {
	case isReply:
		return &cli.ExitError{Status: 1, Err: remote.Advise(refusal)}
	case closed && strings.EqualFold(words[0], "shutdown"): // it has no reply
		return nil
	case err != nil:
		return fmt.Errorf("the command may or may not have been executed: %w", err)
	}
	printReply(env, answer)
	return nil
}

// connectPatiently returns a connection without a deadline. Only the attempt to connect has a timeout.
func connectPatiently(env *cli.Env, server remote.Server) (*client.Conn, error) {
	ctx, cancel := context.WithTimeout(env.Context, 10*time.Second)
	defer cancel()
	conn, err := server.Reach(ctx)
	if err != nil {
		return nil, err
	}
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// printReply prints a reply as client.Conn returns it. A null is an empty line.
func printReply(env *cli.Env, answer any) {
	switch answer := answer.(type) {
	case nil:
		env.Printf("\n")
	case []any:
		for _, element := range answer {
			printReply(env, element)
		}
	default:
		env.Printf("%v\n", answer)
	}
}
