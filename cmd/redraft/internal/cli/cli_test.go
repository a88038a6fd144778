package cli

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// memberCommand has a subcommand whose error shows what it received.
func memberCommand() Command {
	remove := Command{Name: "remove", Summary: "remove a node", MaxArgs: 1, Define: func(flags *pflag.FlagSet) Run {
		host := flags.StringP("host", "h", "", "host")
		password := flags.StringP("pass", "a", "", "password")
		flags.IntP("port", "p", 0, "port")
		flags.String("mode", "", "`soft|hard`")
		return func(args []string) error { return fmt.Errorf("ran %q %q %q", *host, *password, args) }
	}}
	list := Command{Name: "list", Summary: "list them", Define: NoFlags(func([]string) error {
		return &ExitError{Status: 2, Err: errors.New("one is down")}
	})}
	return Command{Name: "member", Summary: "change members", Sub: []Command{remove, list}}
}

func TestExecute(t *testing.T) {
	for line, want := range map[string]string{
		"remove a -h b":              `member remove: ran "b" "" ["a"]`,
		"remove -a -h":               `member remove: ran "" "-h" []`,
		"remove -a -port":            `member remove: ran "" "-port" []`,
		"list":                       "one is down",
		"-h":                         "redraft member\n\nChange members.\n\nSubcommands:\n  remove  remove a node\n",
		"remove -p 1 -h":             "redraft member remove\n",
		"list -h":                    "redraft member list\n",
		"list -h b":                  "member list: -h does not name a host",
		"":                           "member: no subcommand given; the subcommands are remove, list",
		"-h b list":                  "member: the subcommand comes before the flags",
		"remvoe":                     `member: unknown subcommand "remvoe"; did you mean remove?`,
		"add":                        `member: unknown subcommand "add"; the subcommands are`,
		"remove --password=sesame":   "member remove: unknown flag: --password; did you mean --pass?",
		"remove -pass=sesame":        "member remove: unknown flag: -pass; did you mean --pass?",
		"remove -help":               "member remove: unknown flag: -help; did you mean --help?",
		"remove -xsesame":            "member remove: unknown flag: -x; `redraft member remove --help`",
		"remove ---pass=sesame":      "member remove: a flag is malformed",
		"remove -p sesame":           "member remove: invalid value for --port: want a number",
		"remove -p":                  "member remove: --port needs a value",
		"remove a redis://:sesame@b": `member remove: unexpected argument "…@b"`,
	} {
		var out strings.Builder
		if err := memberCommand().Execute(strings.Fields(line), &out); err != nil {
			out.WriteString(err.Error())
		}
		if got := out.String(); !strings.HasPrefix(got, want) || strings.Contains(got, "sesame") {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestComplete(t *testing.T) {
	for line, want := range map[string]string{"r": "remove\tremove a node\n", "remove --po": "--port\tport\n", "remove r": "",
		"remove --mode ": "soft\nhard\n", "remove --mode=s": "soft\n", "remove --mode = h": "hard\n", "remove --no=": "", "= ": ""} {
		words := strings.Split(line, " ")
		if got := memberCommand().Complete(words[:len(words)-1], words[len(words)-1]); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestRoff(t *testing.T) {
	if got, want := roff(`.a-b \n "µ"`), `\&.a\-b \en \(dq\[u00B5]\(dq`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
