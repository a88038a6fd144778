package main

import "github.com/redraftdb/redraft/cmd/redraft/internal/cli"

// subcommands returns the first arguments with which redraft does not run a node, in the order of the help.
func subcommands() []cli.Command {
	return []cli.Command{
		devCommand(),

		// Watching a cluster.
		statusCommand(),
		pingCommand(),
		topCommand(),

		// Changing its members.
		recoverCommand(),

		// Data.
		backupCommand(),
		restoreCommand(),
		checkCommand(),
		importCommand(),
		compareCommand(),

		// The program itself.
		versionCommand(),
		completionCommand(),
		manCommand(),
		helpCommand(),
	}
}
