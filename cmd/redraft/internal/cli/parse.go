package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// parse sets flags from args, and returns the arguments for Run. It returns pflag.ErrHelp if args ask for help.
func (c Command) parse(flags *pflag.FlagSet, args []string) ([]string, error) {
	var passed []string
	if c.PassOn != nil {
		args, passed = splitArgs(flags, c.PassOn(), args)
	}
	if err := CheckDashes(flags, args); err != nil {
		return nil, err
	}
	if err := flags.Parse(args); err != nil {
		return nil, Explain(err, flags, args, c.seeHelp())
	}
	if c.MaxArgs == 0 && flags.NArg() == 1 && OfferArgument(flags, flags.Arg(0)) {
		return passed, nil
	}
	if c.MaxArgs != AnyArgs && flags.NArg() > c.MaxArgs {
		return nil, fmt.Errorf("unexpected argument %q; %s", Redact(flags.Arg(c.MaxArgs)), c.seeHelp())
	}
	return append(passed, flags.Args()...), nil
}

// An ArgumentValue is the value of a flag that can also be given as the only argument of a command whose MaxArgs is 0.
type ArgumentValue interface {
	// SetArgument takes the argument, and reports whether it has the right form. If not, the argument is reported as unexpected.
	SetArgument(arg string) bool
}

// OfferArgument passes arg to the flags that are an ArgumentValue, and reports whether one of them has accepted it.
func OfferArgument(flags *pflag.FlagSet, arg string) (taken bool) {
	flags.VisitAll(func(f *pflag.Flag) {
		if value, ok := f.Value.(ArgumentValue); ok && !taken {
			taken = value.SetArgument(arg)
		}
	})
	return taken
}

func (c Command) seeHelp() string {
	return fmt.Sprintf("`%s %s --help` lists the flags", program, c.Name)
}

// CheckDashes rejects a long flag with a single dash. pflag would read -help as -h with the host "elp".
func CheckDashes(flags *pflag.FlagSet, args []string) error {
	names := FlagNames(flags)
	for i, arg := range args {
		if arg == "--" {
			break
		}
		if name, _, _ := strings.Cut(arg, "="); slices.Contains(names, "-"+name) && awaitsValue(flags, args[:i]) == nil {
			return fmt.Errorf("unknown flag: %s; did you mean -%[1]s?", name)
		}
	}
	return nil
}

// Explain rewords an error from pflag. The result never contains the value of a flag, which may be a misplaced password. advice is appended
// to errors that have no better advice of their own.
func Explain(err error, flags *pflag.FlagSet, args []string, advice string) error {
	if missing, ok := errors.AsType[*pflag.ValueRequiredError](err); ok {
		if args[len(args)-1] == "-h" {
			return pflag.ErrHelp
		}
		return fmt.Errorf("--%s needs a value; %s", missing.GetFlag().Name, advice)
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		return fmt.Errorf("invalid value for --%s: %s", invalid.GetFlag().Name, valueProblem(invalid))
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		name := "--" + unknown.GetSpecifiedName()
		typed := name
		if letters := unknown.GetSpecifiedShortnames(); letters != "" { // perhaps a long flag with one dash
			name, typed = name[1:], "--"+letters
		}
		return fmt.Errorf("unknown flag: %s; %s", name, Suggest(typed, FlagNames(flags), advice))
	}
	switch {
	case !errors.Is(err, pflag.ErrHelp):
		return errors.New("a flag is malformed; " + advice)
	case !slices.Contains(args, "--help") && args[len(args)-1] != "-h":
		// Help would exit with status 0, which a script takes for success.
		return errors.New("-h does not name a host here; " + advice)
	}
	return err
}

// valueProblem says what is wrong with the value of a flag.
func valueProblem(invalid *pflag.InvalidValueError) string {
	switch invalid.GetFlag().Value.Type() {
	case "int", "int64", "uint", "uint64", "float64":
		return "want a number"
	case "duration":
		return "want a duration with its unit, such as 30s or 5m"
	case "bool":
		return "want true, false or no value"
	}
	return invalid.Unwrap().Error()
}

// splitArgs separates a command's own flags, with their values, from the arguments that it passes on. A mistyped flag is treated like the
// flag with the most similar name, whether that is in flags or in passOn.
func splitArgs(flags, passOn *pflag.FlagSet, args []string) (own, others []string) {
	names := append(FlagNames(flags), FlagNames(passOn)...)
	for i := 0; i < len(args); i++ {
		name, _, hasValue := strings.Cut(args[i], "=")
		var f *pflag.Flag
		if strings.HasPrefix(name, "--") {
			f = flags.Lookup(strings.TrimPrefix(closest(name, names), "--"))
		}
		switch {
		case args[i] == "--help" || args[i] == "-h":
			return append(own, args[i:]...), others
		case f == nil:
			others = append(others, args[i])
		case hasValue || f.NoOptDefVal != "" || i+1 == len(args):
			own = append(own, args[i])
		default:
			own = append(own, args[i], args[i+1])
			i++
		}
	}
	return own, others
}

// FlagNames returns the long names of flags with their dashes, and --help.
func FlagNames(flags *pflag.FlagSet) []string {
	names := []string{"--help"}
	flags.VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	return names
}

// Redact returns arg in a form that is safe for an error message: it leaves out the user and the password of a URL.
func Redact(arg string) string {
	if user, rest, ok := strings.CutLast(arg, "@"); ok && strings.Contains(user, ":") {
		return "…@" + rest
	}
	return arg
}
