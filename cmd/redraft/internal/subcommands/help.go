package subcommands

import (
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
)

// Texts that the help and the man page share.
const (
	programSummary  = "a replicated database that speaks the Redis protocol"
	nodeUsage       = "[file] [flags]"
	subcommandUsage = "SUBCOMMAND [flags]"
	nodeHelp        = "Without a subcommand, redraft runs a node. The file is like a redis.conf, and flags override it. The first " +
		"node creates the cluster. Start the others with --join and the address of any member."
	parametersHelp = "Set each parameter with a flag, or with a line in the configuration file (without the dashes)."
)

// parametersTopic is the argument of help that lists all parameters.
const parametersTopic = "parameters"

func (p *Program) helpCommand() cli.Command {
	return cli.Command{
		Name: "help", Usage: "[SUBCOMMAND | PARAMETER | " + parametersTopic + "]", MaxArgs: cli.AnyArgs,
		Summary: "print help for a subcommand or a parameter",
		Define:  cli.NoFlags(p.printHelp), PassOn: cmdline.Flags, // so that a parameter can be given with its dashes
	}
}

// helpTopics returns the arguments that help takes.
func (p *Program) helpTopics() []string {
	return slices.Concat(cli.Names(cli.All(p.Commands())), []string{parametersTopic}, cmdline.Names())
}

// printHelp prints the help about the topic in args.
func (p *Program) printHelp(args []string) error {
	text, err := p.helpAbout(strings.Join(args, " "))
	if err == nil {
		_, err = fmt.Fprint(p.Stdout, text)
	}
	return err
}

// helpAbout returns the help about a topic, or the short help if topic is empty.
func (p *Program) helpAbout(topic string) (string, error) {
	switch topic {
	case "":
		return p.shortHelp(), nil
	case parametersTopic:
		text := parametersHelp + "\n"
		for _, group := range cmdline.ParameterHelp() {
			text += group.String()
		}
		return text + cmdline.FlagHelp().String(), nil
	}
	if c, ok := cli.Find(cli.All(p.Commands()), topic); ok {
		return c.Help(), nil
	}
	name := strings.TrimPrefix(topic, "--")
	if item, ok := cmdline.Describe(name); ok {
		return item.Term + "\n" + cli.Wrap("    ", item.Text), nil
	}
	advice, ok := guessAdvice(topic)
	if parent, sub, nested := strings.Cut(topic, " "); nested {
		c, _ := cli.Find(p.Commands(), parent)
		advice, ok = c.Guesses[sub]
	}
	if !ok {
		advice = cli.Suggest(name, p.helpTopics(), "`redraft help` and `redraft help parameters` list them")
	}
	return "", fmt.Errorf("%q is neither a subcommand nor a parameter; %s", cli.Redact(topic), advice)
}

// shortHelp is the output of --help. It has to fit on two screens.
func (p *Program) shortHelp() string {
	common := cli.Section{Title: "Common node flags"}
	for _, name := range []string{"port", "bind", "dir", "join", "cluster-secret", "requirepass", "http-port", "restore", "check-config"} {
		item, _ := cmdline.Describe(name)
		common.Items = append(common.Items, item.Brief())
	}
	more := cli.Section{Title: "More help", Items: []cli.Item{
		{Term: "redraft help NAME", Text: "help for one subcommand or parameter"},
		{Term: "redraft help " + parametersTopic, Text: "all node flags and configuration directives"},
	}}
	return fmt.Sprintf("redraft is %s.\n\nUsage: redraft %s\n       redraft %s\n\n%s%s%s%s", programSummary, nodeUsage, subcommandUsage,
		cli.Wrap("", nodeHelp), cli.Section{Title: "Subcommands", Items: cli.Summaries(p.Commands())}, common, more)
}
