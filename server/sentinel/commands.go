package sentinel

import (
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/commandinfo"
)

// commands returns all commands of the Sentinel port.
func commands() []*command.Spec {
	return slices.Concat(sentinelCommands(), connectionCommands(), clientCommands(), pubsubCommands(), infoCommands(), commandCommands())
}

// inGroup sets the Group field of specs and of their subcommands. It also fills in each empty Since field: a command gets since, and a
// subcommand gets the value of its command.
func inGroup(group, since string, specs []*command.Spec) []*command.Spec {
	for _, spec := range specs {
		spec.Group = group
		spec.Since = cmp.Or(spec.Since, since)
		inGroup(group, spec.Since, spec.Sub)
	}
	return specs
}

// refuseWith returns a handler that replies with an error.
func refuseWith(problem string) handler {
	return func(c *client, _ [][]byte) { c.out.Error(problem) }
}

// helpCommand is the HELP subcommand of any command that has subcommands.
func helpCommand(c *client, args [][]byte) {
	lines := command.Help(c.srv.commands.Named(string(args[0])))
	c.out.Array(len(lines))
	for _, line := range lines {
		c.out.Status(line)
	}
}

func commandCommands() []*command.Spec {
	const names = "[command-name [command-name ...]]"
	return inGroup("server", "2.8.13", []*command.Spec{{Name: "command", Summary: "Describe all commands", Handler: handler(commandInfo),
		Sub: []*command.Spec{
			{Name: "count", Summary: "Get the number of commands", Handler: handler(commandCount)},
			{Name: "docs", Usage: names, Summary: "Get the documentation of commands", Since: "7.0.0", Handler: handler(commandDocs)},
			{Name: "info", Usage: names, Summary: "Describe some commands, or all", Handler: handler(commandInfo)},
			{Name: "list", Summary: "List the names of commands", Since: "7.0.0", Handler: handler(commandList)},
			command.HelpSub("5.0.0", handler(helpCommand)),
		}}})
}

// namedCommands returns the commands whose names follow the subcommand in args, with nil for an unknown name. Without names it returns all
// commands.
func (c *client) namedCommands(args [][]byte) (specs []*command.Spec) {
	if len(args) <= 2 {
		return slices.Clone(c.srv.commands.Public())
	}
	for _, name := range args[2:] {
		specs = append(specs, c.srv.commands.Named(string(name)))
	}
	return specs
}

func commandCount(c *client, _ [][]byte) { c.out.Int(int64(c.srv.commands.Count())) }

func commandInfo(c *client, args [][]byte) {
	specs := c.namedCommands(args)
	c.out.Array(len(specs))
	for _, spec := range specs {
		if spec == nil {
			c.out.Null()
		} else {
			commandinfo.WriteSpec(&c.out, spec)
			c.flushIfLarge()
		}
	}
}

func commandDocs(c *client, args [][]byte) {
	specs := slices.DeleteFunc(c.namedCommands(args), func(spec *command.Spec) bool { return spec == nil })
	c.out.Map(len(specs))
	for _, spec := range specs {
		c.out.Text(spec.FullName())
		commandinfo.WriteDocs(&c.out, spec)
		c.flushIfLarge()
	}
}

func commandList(c *client, _ [][]byte) {
	var specs []*command.Spec
	for _, spec := range c.srv.commands.Public() {
		specs = append(append(specs, spec), spec.Sub...)
	}
	c.out.Array(len(specs))
	for _, spec := range specs {
		c.out.Text(spec.FullName())
	}
}
