package main

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
)

func helpCommand() cli.Command {
	return cli.Command{Name: "help", Usage: "[SUBCOMMAND]", MaxArgs: cli.AnyArgs, Summary: "print this help, or that of a subcommand",
		Define: cli.NoFlags(printHelp)}
}

// printHelp prints the help of the subcommand that args name, or else the whole help.
func printHelp(args []string) error {
	if c, ok := cli.Find(cli.All(subcommands()), strings.Join(args, " ")); ok {
		fmt.Print(c.Help())
		return nil
	}
	fmt.Print(helpText())
	return nil
}

const helpWidth = 100 // columns

// helpText describes the command line, with all parameters.
func helpText() string {
	w := new(strings.Builder)
	w.WriteString(`redraft is a replicated database with the protocol of Redis.

  redraft [file] [flags]    run a node; file has the syntax of redis.conf, and flags override it
`)
	wrap(w, 8, "The first node creates the cluster. Start every other one with --join HOST:PORT, the address of a member.")
	for _, s := range subcommands() {
		fmt.Fprintf(w, "  redraft %s\n", strings.TrimSpace(s.Name+" "+s.Usage))
		wrap(w, 8, s.Summary)
	}
	fmt.Fprintln(w, "\nFlags:")
	flags := cmdline.Flags()
	for _, name := range []string{"help", "version", "check-config", "restore", "restore-skip-unsupported"} {
		value, usage := pflag.UnquoteUsage(flags.Lookup(name))
		fmt.Fprintln(w, strings.TrimRight("  --"+name+" "+value, " "))
		wrap(w, 8, usage)
	}
	fmt.Fprintln(w, "\nParameters, as flags or as lines of the file without the dashes:")
	group := ""
	for _, p := range config.Parameters() {
		if p.Group != group {
			group = p.Group
			fmt.Fprintf(w, "\n%s\n", group)
		}
		printParameter(w, p)
	}
	return w.String()
}

// printParameter writes the name, the value, the meaning and the default of a parameter.
func printParameter(w *strings.Builder, p *parameter.Spec) {
	if p.Accepted != nil && p.Derive == nil {
		fmt.Fprintf(w, "  --%s %s\n", p.Name, strings.Join(p.Accepted, "|"))
		wrap(w, 8, p.Help)
		return
	}
	usage, help := p.Usage, p.Help
	switch {
	case p.Kind == parameter.Bool:
		usage = "yes|no"
	case p.Kind == parameter.Enum:
		usage = strings.Join(p.Values, "|")
		if len(usage) > helpWidth-len(p.Name) {
			usage, help = "word", help+": "+strings.Join(p.Values, ", ")
		}
	case usage == "" && p.Kind == parameter.Memory:
		usage = "bytes"
	case usage == "" && p.Kind == parameter.Int:
		usage = "number"
	case usage == "":
		usage = "text"
	}
	fmt.Fprintf(w, "  --%s %s\n", p.Name, usage)
	if p.Default != "" {
		help += " (default " + p.Default + ")"
	}
	if other := p.Aliases; len(other) > 0 {
		help += " (also " + strings.Join(other, ", ") + ")"
	}
	wrap(w, 8, help)
}

// wrap writes text in lines of at most helpWidth columns, indented.
func wrap(w *strings.Builder, indent int, text string) {
	line := strings.Repeat(" ", indent-1)
	for _, word := range strings.Fields(text) {
		if len(line)+1+len(word) > helpWidth {
			fmt.Fprintln(w, line)
			line = strings.Repeat(" ", indent-1)
		}
		line += " " + word
	}
	fmt.Fprintln(w, line)
}
