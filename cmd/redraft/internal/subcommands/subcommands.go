// Package subcommands executes the command line of redraft. It contains the table of subcommands, and implements most of them.
//
// A [Program] accesses the operating system process only through a [cli.Env]. Package main gives it the real process. Tests of whole nodes
// give it an in-memory network, and run it in simulated time.
package subcommands

import (
	"context"
	"io"
	"slices"

	"github.com/redraftdb/redraft/cmd/redraft/internal/changes"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/member"
	"github.com/redraftdb/redraft/cmd/redraft/internal/rollout"
)

// Program is the redraft program, without the parts that need a process of their own.
type Program struct {
	*cli.Env
	Version string
	// Stdin supplies the answers to a subcommand's questions, and the file that is named "-". If it is nil, it counts as empty.
	Stdin io.Reader

	// RunNode runs a node until it stops. It is called for a valid command line without a subcommand.
	RunNode func(*cmdline.Line) error
	// UntilSignal returns a context that ends with the first SIGTERM or SIGINT.
	UntilSignal func() context.Context
	// ProcessCommands are the subcommands that start processes. They come first in the help.
	ProcessCommands []cli.Command
}

// Commands returns all subcommands, in the order in which the help lists them.
func (p *Program) Commands() []cli.Command {
	return slices.Concat(p.ProcessCommands, []cli.Command{
		// Watching a cluster.
		statusCommand(p.Env),
		pingCommand(p.Env),
		topCommand(p.Env),
		sendCommand(p.Env),

		// Changing its members.
		member.Command(p.Env),
		member.SpreadCommand(p.Env),
		member.DrainCommand(p.Env),
		member.GatherCommand(p.Env),
		p.recoverCommand(),
		confirmMoveCommand(p.Env),
		forkCommand(p.Env),
		rollout.Command(p.Env),

		// Data.
		backupCommand(p.Env),
		p.restoreCommand(),
		p.checkCommand(),
		p.exportCommand(),
		p.migrateCommand(),
		p.importCommand(),
		compareCommand(p.Env),
		changes.Command(p.Env, p.UntilSignal),

		// The program itself.
		p.versionCommand(),
		p.completionCommand(),
		p.manCommand(),
		p.helpCommand(),
	})
}
