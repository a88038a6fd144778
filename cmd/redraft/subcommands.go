package main

import (
	"github.com/redraftdb/redraft/cmd/redraft/internal/changes"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/member"
)

// subcommands returns the first arguments with which redraft does not run a node, in the order of the help.
func subcommands() []cli.Command {
	return []cli.Command{
		devCommand(),

		// Watching a cluster.
		statusCommand(),
		pingCommand(),
		topCommand(),

		// Changing its members.
		member.Command(),
		member.SpreadCommand(),
		member.DrainCommand(),
		member.GatherCommand(),
		recoverCommand(),
		confirmMoveCommand(),
		forkCommand(),

		// Data.
		backupCommand(),
		restoreCommand(),
		checkCommand(),
		exportCommand(),
		importCommand(),
		compareCommand(),
		changes.Command(untilSignal),

		// The program itself.
		versionCommand(),
		completionCommand(),
		manCommand(),
		helpCommand(),
	}
}
