package subcommands

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
)

// This file implements the subcommands that declare what a copied data directory is for.

var errNoDirectory = errors.New("name the node's data directory with --dir")

func forkCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "fork", Usage: "--dir DIR NAME", MaxArgs: 1,
		Summary: "turn copies of a cluster's data directories into a separate cluster",
		Details: "Run it on each copy before you start the nodes, using the same NAME every time. It cannot be undone, so never run it on an " +
			"original directory. Running it again with the same NAME changes nothing. See docs/copies.md for the steps.",
		Define: func(flags *pflag.FlagSet) cli.Run { return defineFork(env, flags) },
	}
}

func defineFork(env *cli.Env, flags *pflag.FlagSet) cli.Run {
	dir := flags.String("dir", "", "the copied data `directory`")
	return func(args []string) error {
		if *dir == "" {
			return errNoDirectory
		}
		if len(args) == 0 {
			return errors.New("give the fork a name, such as staging")
		}
		before := clusterIDOf(*dir)
		id, err := datadir.Fork(*dir, args[0])
		if err != nil {
			return err
		}
		if id == before {
			env.Printf("%s already belongs to cluster %s, the fork with this name. Nothing has changed.\n", *dir, id)
			return nil
		}
		env.Printf("%s now belongs to cluster %s. Fork the other copies with the same name, and start each with --join and the address "+
			"of another copy.\n", *dir, id)
		return nil
	}
}

// clusterIDOf returns the cluster ID in a data directory, or "" if it cannot be read.
func clusterIDOf(dir string) string {
	raw, _ := os.ReadFile(filepath.Join(dir, "node.json"))
	var id datadir.Identity
	_ = json.Unmarshal(raw, &id) // datadir.Fork reports what is wrong
	return id.ClusterID
}

func confirmMoveCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "confirm-move", Usage: "--dir DIR [--force]",
		Summary: "let a copied data directory take the place of its original",
		Details: "If a node was rejected as a copy, or another process has taken its place, it stays out of the cluster until you run this " +
			"command. Stop the other process first. See docs/copies.md for the steps.",
		Define: func(flags *pflag.FlagSet) cli.Run { return defineConfirmMove(env, flags) },
	}
}

func defineConfirmMove(env *cli.Env, flags *pflag.FlagSet) cli.Run {
	dir := flags.String("dir", "", "the data `directory` of the stopped node")
	force := flags.Bool("force", false, "let the node vote before a leader has confirmed its address; this can lose acknowledged writes "+
		"if the original has run since the copy was made, or ever runs again")
	return func([]string) error {
		if *dir == "" {
			return errNoDirectory
		}
		if err := datadir.ConfirmMove(*dir, *force); err != nil {
			return err
		}
		if *force {
			env.Printf("The node in %s may take its member's place, and vote before a leader has confirmed its address. Start it now, "+
				"and never start the original again.\n", *dir)
			return nil
		}
		env.Printf("The node in %s may ask for its member's place. Start it now. A majority of the voters, not counting this node, must "+
			"confirm the move.\n", *dir)
		return nil
	}
}
