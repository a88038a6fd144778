package main

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
)

// subcommand is a first argument with which redraft does not run a node.
type subcommand struct {
	name, usage, help string
	run               func(args []string) error
}

func subcommands() []subcommand {
	return []subcommand{
		{"dev", "[--nodes 3] [--port 7001] [--http-port 8001] [--dir DIR] [--restore PATH] [-- node flags]",
			"run a cluster on this machine in the foreground; Ctrl-C stops it", dev},
		{"ping", "[--host 127.0.0.1] [--port 6379] [--ready] [--safe-to-stop] [--wait 5m]",
			"exit with status 0 if a node runs; with --ready, if it can serve clients; " +
				"with --safe-to-stop, if every group keeps its majority without it", ping},
		{"top", "[--host 127.0.0.1] [--port 6379] [--user name] [--pass password] [--tls]",
			"watch a node and its cluster in the terminal: nodes, charts, events, slow log, clients and keys", runTop},
		{"recover", "[file] [flags]",
			"when a majority of the nodes is lost for good: show what is left, and make a stopped node a cluster of its own; " +
				"takes the flags with which the node runs", recoverCluster},
		{"backup", "[--from 127.0.0.1:6379] [--user name] [--pass password] [--tls] FILE",
			"write a backup with all that the cluster has acknowledged to an RDB file, and check it", takeBackup},
		{"restore", "--to-time TIME | --to-index N | --to-latest [--from PATH]… [file] [flags]",
			"create a new cluster from backups and archives, with the state at a point in time; takes the flags with which the node runs",
			restoreCluster},
		{"check", "FILE…", "check that backups, snapshots or other RDB files are complete and undamaged", check},
		{"import", "--from redis://host:port [--to redis://127.0.0.1:6379] [--follow] [--overwrite]",
			"copy all keys and function libraries of a running server, a managed service or a Redis Cluster into a cluster", importData},
		{"compare", "--with redis://host:port [--to redis://127.0.0.1:6379]",
			"exit with status 0 if a cluster has the same data as another server; otherwise name the keys that differ", compareData},
		{"help", "[SUBCOMMAND]", "print this help, or that of a subcommand", printHelp},
	}
}

// printHelp prints the help of the subcommand that args name, or else the whole help.
func printHelp(args []string) error {
	for _, s := range subcommands() {
		if len(args) > 0 && s.name == args[0] {
			return s.run([]string{"--help"})
		}
	}
	fmt.Print(helpText())
	return nil
}

// subcommandHelp describes the subcommand that has these flags.
func subcommandHelp(flags *pflag.FlagSet) string {
	w := new(strings.Builder)
	for _, s := range subcommands() {
		if s.name == flags.Name() {
			fmt.Fprintf(w, "redraft %s %s\n", s.name, s.usage)
			wrap(w, 4, s.help)
		}
	}
	if flags.HasFlags() {
		fmt.Fprintf(w, "\nFlags:\n%s", flags.FlagUsages())
	}
	return w.String()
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
		fmt.Fprintf(w, "  redraft %s\n", strings.TrimSpace(s.name+" "+s.usage))
		wrap(w, 8, s.help)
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
