package subcommands

import (
	"fmt"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/server/config"
)

func (p *Program) manCommand() cli.Command {
	return cli.Command{
		Name: "man", Summary: "print the man page; read it with `redraft man | man -l -`",
		Define: cli.NoFlags(func([]string) error {
			_, err := fmt.Fprint(p.Stdout, p.manPage())
			return err
		}),
	}
}

// manPage returns the source of redraft(1).
func (p *Program) manPage() string {
	m := cli.NewManPage(p.Version, programSummary, nodeUsage, subcommandUsage)
	m.Section(cli.Section{Title: "Description", Text: nodeHelp})
	m.Section(cli.Section{Title: "Options", Text: "A node accepts these flags, as well as all PARAMETERS.", Items: cmdline.FlagHelp().Items})
	m.Commands(p.Commands())
	m.Section(cli.Section{Title: "Parameters", Text: parametersHelp})
	for _, group := range cmdline.ParameterHelp() {
		m.Subsection(group)
	}
	m.Section(EnvironmentHelp())
	m.Section(cli.Section{Title: "Exit status", Text: "0 on success and 1 on error, unless the description of a subcommand says otherwise."})
	m.Section(cli.Section{Title: "See also", Text: "redis-cli(1), and the redraft manual, which starts at README.md in share/doc/redraft."})
	return m.String()
}

// EnvironmentHelp describes the environment variables.
func EnvironmentHelp() cli.Section {
	return cli.Section{Title: "Environment", Items: []cli.Item{
		{Term: remote.PasswordVariable, Text: "the password that subcommands log in with, unless one is given on the command line"},
		{Term: config.SecretVariable, Text: "the node's cluster secret, unless a parameter sets it"},
		{Term: cmdline.GeneratedSecretVariable, Text: "a file that nodes share, in which they generate a cluster secret if none is given"},
		{Term: config.PasswordVariable, Text: "the node's requirepass, unless the configuration file or a flag sets it"},
		{Term: sourcePasswordVariable, Text: "the password of the other server, for import and compare"},
		{Term: targetPasswordVariable, Text: "the password of the redraft cluster, for import and compare"},
	}}
}
