package subcommands

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
)

func (p *Program) completionCommand() cli.Command {
	return cli.Command{
		Name: "completion", Usage: strings.Join(cli.Shells(), "|"), MaxArgs: cli.AnyArgs, Words: cli.Shells(),
		Summary: "print a shell completion script for subcommands and flags",
		Details: "To load it, add `source <(redraft completion bash)` to ~/.bashrc, `source <(redraft completion zsh)` to ~/.zshrc after " +
			"compinit, or `redraft completion fish | source` to config.fish.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			forScript := flags.Bool("candidates", false, "print the completions of the last argument")
			flags.Lookup("candidates").Hidden = true
			return func(args []string) error {
				if *forScript && len(args) > 0 {
					_, err := fmt.Fprint(p.Stdout, p.complete(args[:len(args)-1], args[len(args)-1]))
					return err
				}
				return p.printCompletionScript(args)
			}
		},
	}
}

func (p *Program) printCompletionScript(args []string) error {
	if len(args) != 1 {
		return errors.New("name one shell: " + strings.Join(cli.Shells(), ", "))
	}
	script, err := cli.Script(args[0])
	if err == nil {
		_, err = p.Stdout.Write(script)
	}
	return err
}

// complete is cli.Command.Complete for the whole program. current is the word to complete, and precedingWords are the arguments before it.
func (p *Program) complete(precedingWords []string, current string) string {
	program := cli.Command{Sub: p.Commands(), PassOn: cmdline.Flags, Files: true}
	dashes := slices.Index(precedingWords, "--")
	switch {
	case len(precedingWords) > 0 && precedingWords[0] == "help":
		program.Words = append(cmdline.Names(), parametersTopic)
		program.Files = false
		precedingWords = precedingWords[1:]
	case dashes > 0 && precedingWords[0] == "dev": // the flags of a node follow
		program.Sub = nil
		precedingWords = precedingWords[dashes+1:]
	}
	return program.Complete(precedingWords, current)
}
