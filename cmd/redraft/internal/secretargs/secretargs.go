// Package secretargs keeps passwords out of the process list.
//
// Every user of a machine can read the arguments of a process, but only its own user can read its environment. So the program replaces each
// secret argument with a placeholder, puts the argument in an environment variable, and executes itself again. It starts its children in the
// same form. Unlike overwriting the arguments in memory, this hides their length, and lets `--flags-of` get them back.
//
// Hiding an argument has no effect on what it means, so in doubt an argument is hidden.
package secretargs

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/server/config"
)

const (
	// placeholder is what the process list shows instead of a secret.
	placeholder = "(hidden)"
	// VariablePrefix begins the name of a variable that holds a hidden argument. The argument's position follows, counting from 1.
	VariablePrefix = "REDRAFT_ARGUMENT_"
)

var errCopied = errors.New("an argument is " + placeholder + ", as in the process list: put the real value in its place")

func variable(index int) string { return VariablePrefix + strconv.Itoa(index+1) }

// Hide returns args with placeholders for the secrets, and the variables that Reveal needs, as NAME=VALUE. args does not include the name
// of the program.
func Hide(args []string) (shown, variables []string) {
	shown = slices.Clone(args)
	parameters := config.New()
	flagAt := -1 // the position of the last flag, if it is secret and its value follows it
	for i, arg := range args {
		name, _, hasValue := strings.Cut(arg, "=")
		isLongFlag := strings.HasPrefix(arg, "--")
		// A value may have several words, and its first word may look like a flag.
		isSecretValue := flagAt >= 0 && (i == flagAt+1 || !isLongFlag)
		isRedisCommand := i > 0 && args[0] == "cli"
		isSecret := arg == "-a" || (isLongFlag && isSecretFlag(name[2:], parameters))
		switch {
		case arg == "":
		case isSecretValue, isRedisCommand:
			shown[i] = placeholder
		case isLongFlag && hasValue && (isSecret || hasCredentials(arg)):
			shown[i] = name + "=" + placeholder
		case hasCredentials(arg), strings.HasPrefix(arg, "-a") && arg != "-a":
			shown[i] = placeholder
		}
		if isSecret && !hasValue {
			flagAt = i
		} else if isLongFlag {
			flagAt = -1
		}
		if shown[i] != arg {
			variables = append(variables, variable(i)+"="+arg)
		}
	}
	return shown, variables
}

// isSecretFlag reports whether the value of a long flag may be a secret.
func isSecretFlag(name string, parameters *config.Config) bool {
	p, isParameter := parameters.Lookup(name)
	return name == "pass" || (isParameter && config.MayHoldSecret(p))
}

// hasCredentials reports whether arg has a URL or an address with a password. As in redis-cli, the word in redis://WORD@host is a password.
func hasCredentials(arg string) bool { return cli.Redact(arg) != arg }

// Reveal undoes Hide. getenv looks up a variable in the environment of the process that has the arguments. Reveal returns an error for a
// placeholder without a variable, which somebody has copied from the process list.
func Reveal(shown []string, getenv func(name string) string) (args []string, err error) {
	args = slices.Clone(shown)
	for i, arg := range shown {
		name, value, _ := strings.Cut(arg, "=")
		isHiddenFlag := strings.HasPrefix(name, "--") && value == placeholder
		if arg != placeholder && !isHiddenFlag {
			continue
		}
		args[i] = getenv(variable(i))
		if args[i] == "" {
			return nil, errCopied
		}
	}
	return args, nil
}
