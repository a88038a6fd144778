package subcommands

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/secretargs"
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
	environment, err := os.ReadFile(process + "/environ")
	if err != nil {
		return nil, fmt.Errorf("cannot read the environment of that process: %w", err)
	}
	variables := map[string]string{}
	for _, assignment := range splitAtZeros(environment) {
		name, value, _ := strings.Cut(assignment, "=")
		variables[name] = value
	}
	return secretargs.Reveal(splitAtZeros(line)[1:], func(name string) string { return variables[name] })
}

// splitAtZeros returns the strings of a file in /proc, each of which ends with a zero byte.
func splitAtZeros(content []byte) []string {
	return strings.Split(strings.TrimSuffix(string(content), "\x00"), "\x00")
}

func isSameFile(a, b string) bool {
	first, err := os.Stat(a)
	if err != nil {
		return false
	}
	second, err := os.Stat(b)
	return err == nil && os.SameFile(first, second)
}
