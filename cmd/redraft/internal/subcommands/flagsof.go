package subcommands

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
)

// withFlagsOf adds the flag --flags-of to a subcommand whose arguments are those of a node. If the flag is given, run gets the arguments
// of that process before its own.
func withFlagsOf(flags *pflag.FlagSet, run cli.Run) cli.Run {
	pid := flags.Uint("flags-of", 0, "take the configuration file and the flags from the node with this `pid`, which is in maintenance mode; "+
		"in a container that is 1")
	return func(args []string) error {
		if *pid == 0 {
			return run(args)
		}
		inherited, err := argumentsOf(*pid)
		if err != nil {
			return fmt.Errorf("--flags-of %d: %w", *pid, err)
		}
		return run(slices.Concat(inherited, args))
	}
}

// argumentsOf returns the arguments of a process that runs this program in this working directory. In another directory, relative paths
// would name other files.
func argumentsOf(pid uint) ([]string, error) {
	process := fmt.Sprint("/proc/", pid)
	line, err := os.ReadFile(process + "/cmdline")
	if err != nil {
		return nil, fmt.Errorf("cannot read the command line of that process: %w", err)
	}
	if !isSameFile(process+"/exe", "/proc/self/exe") {
		return nil, errors.New("that process does not run this redraft binary as this user")
	}
	if !isSameFile(process+"/cwd", ".") {
		return nil, fmt.Errorf("that process has another working directory: run `cd %s/cwd` first", process)
	}
	return strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")[1:], nil
}

func isSameFile(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}
