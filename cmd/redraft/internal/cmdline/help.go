package cmdline

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/server/config"
)

// maxChoicesWidth limits the width of the list of choices that help shows after a parameter's name. A longer list goes into the description
// instead.
const maxChoicesWidth = 40

// Names returns the names of all flags of a node, without the dashes.
func Names() (names []string) {
	Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	return names
}

// Describe returns the help for one of a node's flags, given its name without the dashes.
func Describe(name string) (cli.Item, bool) {
	f := Flags().Lookup(strings.ToLower(name))
	if f == nil {
		return cli.Item{}, false
	}
	if p, ok := f.Value.(*parameterFlag); ok {
		return parameterItem(p.Spec), true
	}
	return cli.FlagItem(f), true
}

// FlagHelp describes the flags of a node that are not parameters.
func FlagHelp() cli.Section {
	s := cli.Section{Title: "Node flags that are not parameters"}
	Flags().VisitAll(func(f *pflag.Flag) {
		if _, ok := f.Value.(*parameterFlag); !ok {
			s.Items = append(s.Items, cli.FlagItem(f))
		}
	})
	return s
}

// ParameterHelp describes all parameters, in their groups.
func ParameterHelp() (groups []cli.Section) {
	for _, p := range config.Parameters() {
		if len(groups) == 0 || groups[len(groups)-1].Title != p.Group {
			groups = append(groups, cli.Section{Title: p.Group})
		}
		last := &groups[len(groups)-1]
		last.Items = append(last.Items, parameterItem(p))
	}
	return groups
}

// parameterItem returns the help for a parameter: its name, value, meaning and default.
func parameterItem(p *parameter.Spec) cli.Item {
	value := valueName(p)
	text := p.Help
	if len(value) > maxChoicesWidth && strings.Contains(value, "|") {
		text += ": " + strings.ReplaceAll(value, "|", ", ")
		value = "word"
	}
	if p.Default != "" && !isConstant(p) {
		text += " (default " + p.Default + ")"
	}
	if len(p.Aliases) > 0 {
		text += " (also " + strings.Join(p.Aliases, ", ") + ")"
	}
	return cli.Item{Term: "--" + p.Name + " " + value, Text: text}
}

// isConstant reports whether a parameter exists only for compatibility with Redis, and cannot be changed.
func isConstant(p *parameter.Spec) bool { return p.Accepted != nil && p.Derive == nil }

// valueName returns the placeholder for a parameter's value, or its choices as in "yes|no".
func valueName(p *parameter.Spec) string {
	accepted := strings.Join(p.Accepted, "|")
	switch {
	case isConstant(p) && accepted != "":
		return accepted
	case p.Kind == parameter.Bool:
		return "yes|no"
	case p.Kind == parameter.Enum:
		return strings.Join(p.Values, "|")
	case p.Usage != "":
		return p.Usage
	case p.Kind == parameter.Memory:
		return "bytes"
	case p.Kind == parameter.Int:
		return "number"
	}
	return "text"
}

// newSuggester returns the function for config.Reader.Suggest.
func newSuggester(flags *pflag.FlagSet, c *config.Config) func(name string) string {
	flagNames := cli.FlagNames(flags)
	var directives []string
	for _, p := range c.Parameters() {
		directives = append(directives, p.Names()...)
	}
	return func(name string) string {
		switch {
		case slices.Contains(flagNames, name):
			return "a line of the file has no dashes"
		case strings.HasPrefix(name, "--"):
			return cli.Suggest(name, flagNames, "")
		case flags.Lookup(name) != nil:
			return "--" + name + " is for the command line only"
		}
		return cli.Suggest(name, directives, "")
	}
}
