package subcommands

import (
	"errors"
	"fmt"
	"regexp"
	"runtime/debug"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
)

func (p *Program) versionCommand() cli.Command {
	return cli.Command{Name: "version", Usage: "[--commit]", Summary: "print the version",
		Details: "The output ends with the commit from which the program was built, if Go has recorded it.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			onlyCommit := flags.Bool("commit", false, "print only the commit, with -dirty after local changes; fail if it was not recorded")
			return func(args []string) error {
				if *onlyCommit {
					return p.printCommit()
				}
				return p.printVersion(args)
			}
		}}
}

func (p *Program) printVersion([]string) error {
	_, err := fmt.Fprintf(p.Stdout, "redraft %s (compatible with Redis %s and %s)%s\n",
		p.Version, server.RedisVersion, fsm.NewestDialect().Release, commitOf(debug.ReadBuildInfo()).note())
	return err
}

func (p *Program) printCommit() error {
	text, err := commitOf(debug.ReadBuildInfo()).full()
	if err == nil {
		_, err = fmt.Fprintln(p.Stdout, text)
	}
	return err
}

// A commit is the source from which the program was built.
type commit struct {
	hash     string // empty if it was not recorded
	modified bool   // the working tree had local changes
}

// commitOf returns the commit in the results of debug.ReadBuildInfo. A build in a git clone records the whole hash. `go install` of an
// untagged commit records only a pseudo-version, which ends with the first 12 digits.
func commitOf(info *debug.BuildInfo, ok bool) (c commit) {
	if !ok {
		return c
	}
	if m := regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`).FindStringSubmatch(info.Main.Version); m != nil {
		c.hash = m[1]
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			c.hash = s.Value
		case "vcs.modified":
			c.modified = s.Value == "true"
		}
	}
	return c
}

// note returns the end of the version line.
func (c commit) note() string {
	switch {
	case c.hash == "":
		return ""
	case c.modified:
		return fmt.Sprintf(", commit %.8s with local changes", c.hash)
	}
	return fmt.Sprintf(", commit %.8s", c.hash)
}

// full returns the output of --commit.
func (c commit) full() (string, error) {
	switch {
	case c.hash == "":
		return "", errors.New("this build has not recorded its commit; build it in a git clone, without -buildvcs=false in GOFLAGS")
	case c.modified:
		return c.hash + "-dirty", nil
	}
	return c.hash, nil
}
