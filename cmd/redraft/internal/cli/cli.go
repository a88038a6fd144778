// Package cli runs the subcommands of a program, which are declared in a table.
//
// A [Command] declares its name, its texts and its flags once. Parsing, help, suggestions for mistyped names, shell completion and
// the man page all derive from that declaration.
package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// program is the name of the program in all texts.
const program = "redraft"

// AnyArgs is the MaxArgs of a command that takes any number of arguments.
const AnyArgs = -1

// Command is a subcommand. It has either Sub or Define.
type Command struct {
	Name    string
	Usage   string // what follows the name, such as "[--json] NODE"
	Summary string // for lists of commands: about 80 characters at most, in lower case, without a full stop
	Details string // sentences for the command's own help; may be empty

	Sub []Command // the subcommands of this command
	// Guesses says what to do instead, for words that users may expect in Sub.
	Guesses map[string]string

	MaxArgs int      // the maximum number of arguments besides flags, or AnyArgs
	Files   bool     // shells complete the arguments as paths
	Words   []string // shells complete the arguments from this list

	// Define declares the flags, and returns the function that runs after they have been parsed. It must do nothing else, because help
	// calls it too. A backquoted word in a flag's help text names its value. Shells complete `file`, `directory` and `path` as paths, and
	// `a|b` as choices.
	Define func(*pflag.FlagSet) Run
	// PassOn, if not nil, returns additional flags that the command parses itself. Run then gets all arguments except the flags that Define
	// declares.
	PassOn func() *pflag.FlagSet
}

// Run executes a command with the arguments that are not flags. If it returns an error other than an *ExitError, Execute prefixes the error
// with the command's name.
type Run func(args []string) error

// NoFlags returns the Define of a command without flags.
func NoFlags(run Run) func(*pflag.FlagSet) Run { return func(*pflag.FlagSet) Run { return run } }

// ExitError is the result of a command that reports its outcome through its exit status.
type ExitError struct {
	Status int
	Err    error // printed as is; nil if there is nothing more to say
}

func (e *ExitError) Error() string {
	if e.Err == nil {
		return fmt.Sprintf("exit status %d", e.Status)
	}
	return e.Err.Error()
}

func (e *ExitError) Unwrap() error { return e.Err }

// Find returns the command with the given name.
func Find(commands []Command, name string) (Command, bool) {
	i := slices.IndexFunc(commands, func(c Command) bool { return c.Name == name })
	if i < 0 {
		return Command{}, false
	}
	return commands[i], true
}

// Names returns the names of commands.
func Names(commands []Command) (names []string) {
	for _, c := range commands {
		names = append(names, c.Name)
	}
	return names
}

// All returns commands and their subcommands, each with its full name, such as "member list".
func All(commands []Command) (all []Command) {
	for _, c := range commands {
		all = append(all, c)
		for _, sub := range All(c.Sub) {
			all = append(all, sub.qualifiedBy(c))
		}
	}
	return all
}

// qualifiedBy returns c with its name prefixed by its parent's name.
func (c Command) qualifiedBy(parent Command) Command {
	c.Name = parent.Name + " " + c.Name
	return c
}

// Flags returns the flags that c declares.
func (c Command) Flags() *pflag.FlagSet {
	flags, _ := c.define()
	return flags
}

func (c Command) define() (*pflag.FlagSet, Run) {
	flags := pflag.NewFlagSet(c.Name, pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.Usage = func() {}
	flags.SortFlags = false
	if c.Define == nil {
		return flags, nil
	}
	return flags, c.Define(flags)
}

// Execute runs c with the arguments that follow its name. If they ask for help, it writes the help to out.
func (c Command) Execute(args []string, out io.Writer) error {
	if len(args) > 0 {
		if sub, ok := Find(c.Sub, args[0]); ok {
			return sub.qualifiedBy(c).Execute(args[1:], out)
		}
	}
	err := c.run(args)
	if errors.Is(err, pflag.ErrHelp) {
		_, err = io.WriteString(out, c.Help())
	}
	_, isExitError := errors.AsType[*ExitError](err)
	if err == nil || isExitError {
		return err
	}
	return fmt.Errorf("%s: %w", c.Name, err)
}

// run parses args and runs c. It returns pflag.ErrHelp if they ask for help.
func (c Command) run(args []string) error {
	flags, run := c.define()
	if run == nil {
		return c.missingSubcommand(args)
	}
	args, err := c.parse(flags, args)
	if err != nil {
		return err
	}
	return run(args)
}

// missingSubcommand returns the error for arguments that do not begin with one of c.Sub.
func (c Command) missingSubcommand(args []string) error {
	names := Names(c.Sub)
	choices := "the subcommands are " + strings.Join(names, ", ")
	switch {
	case len(args) == 0:
		return errors.New("no subcommand given; " + choices)
	case args[0] == "--help", len(args) == 1 && (args[0] == "-h" || args[0] == "help"):
		return pflag.ErrHelp
	case strings.HasPrefix(args[0], "-"):
		return errors.New("the subcommand comes before the flags; " + choices)
	case c.Guesses[args[0]] != "":
		return fmt.Errorf("unknown subcommand %q; %s", args[0], c.Guesses[args[0]])
	}
	return fmt.Errorf("unknown subcommand %q; %s", Redact(args[0]), Suggest(args[0], names, choices))
}
