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
	m.Section(cli.Section{Title: "Options", Text: "A node takes these flags, and all PARAMETERS.", Items: cmdline.FlagHelp().Items})
	m.Commands(p.Commands())
	m.Section(cli.Section{Title: "Parameters", Text: parametersHelp})
	for _, group := range cmdline.ParameterHelp() {
		m.Subsection(group)
	}
	m.Section(EnvironmentHelp())
	m.Section(cli.Section{Title: "Exit status", Text: "0 after success, and 1 after an error, unless a subcommand says otherwise."})
	m.Section(cli.Section{Title: "See also", Text: "redis-cli(1), and the manual of redraft, which begins with README.md in share/doc/redraft."})
	return m.String()
}

// EnvironmentHelp describes the environment variables.
func EnvironmentHelp() cli.Section {
	return cli.Section{Title: "Environment", Items: []cli.Item{
		{Term: remote.PasswordVariable, Text: "the password with which a subcommand logs in, unless the command line has one"},
		{Term: config.SecretVariable, Text: "the cluster secret of a node, unless a parameter gives one"},
		{Term: sourcePasswordVariable, Text: "for import and compare, the password of the other server"},
		{Term: targetPasswordVariable, Text: "for import and compare, the password of redraft"},
	}}
}
