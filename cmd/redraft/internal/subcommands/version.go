package subcommands

import (
	"fmt"
	"runtime/debug"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server"
)

func (p *Program) versionCommand() cli.Command {
	return cli.Command{Name: "version", Summary: "print the version", Define: cli.NoFlags(p.printVersion)}
}

func (p *Program) printVersion([]string) error {
	commit := ""
	if info, ok := debug.ReadBuildInfo(); ok {
		commit = commitNote(info.Settings)
	}
	_, err := fmt.Fprintf(p.Stdout, "redraft %s (compatible with Redis %s and %s)%s\n",
		p.Version, server.RedisVersion, fsm.NewestDialect().Release, commit)
	return err
}

// commitNote names the commit from which the program was built. It is empty if the source was not in a git repository.
func commitNote(settings []debug.BuildSetting) string {
	var commit, modified string
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			commit = fmt.Sprintf(", commit %.8s", s.Value)
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = " with local changes"
		}
	}
	return commit + modified
}
