package subcommands

import (
	"cmp"
	"errors"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/cmd/redraft/internal/migrate"
	"github.com/redraftdb/redraft/cmd/redraft/internal/remote"
	"github.com/redraftdb/redraft/cmd/redraft/transfer"
)

func (p *Program) migrateCommand() cli.Command {
	return cli.Command{
		Name: "migrate", Usage: "--from redis://host:port [-h HOST] [-p PORT] [--dry-run] [--yes] | --cancel",
		Summary: "move a running Redis or Valkey server into a cluster",
		Details: "It checks both sides, offers to copy users and settings, replicates the data, compares it, and asks before it cuts over. " +
			"The old server then becomes a replica of the cluster. You can interrupt the command and run it again. " + targetHelp,
		Define: func(flags *pflag.FlagSet) cli.Run {
			f := &migrateFlags{transferFlags: newTransferFlags(p.Env, flags, "from")}
			flags.Lookup("from").Usage = "`address` of the old server, which the nodes must be able to reach too: " +
				"host:port, redis://user:password@host:port, or rediss:// for TLS; the password can also be set in " + sourcePasswordVariable
			flags.Lookup("skip-unsupported").Usage += ". The cut-over deletes them from the old server too"
			flags.BoolVar(&f.DryRun, "dry-run", false, "run the checks and show what would be copied, but change nothing")
			flags.BoolVarP(&f.Yes, "yes", "y", false, "copy users and settings, and cut over, without asking")
			flags.BoolVar(&f.SkipUsers, "skip-users", false, "do not copy users")
			flags.BoolVar(&f.SkipSettings, "skip-settings", false, "do not copy settings")
			flags.BoolVar(&f.SkipCompare, "skip-compare", false, "cut over without comparing the data")
			flags.BoolVar(&f.Overwrite, "overwrite", false, "allow a cluster that already has data, and delete that data")
			flags.BoolVar(&f.cancel, "cancel", false, "end a migration that has not cut over, and let the cluster accept writes")
			f.Stdin = p.Stdin
			return f.run
		},
	}
}

// migrateFlags are the flags of migrate.
type migrateFlags struct {
	*transferFlags
	migrate.Options
	cancel bool
}

func (f *migrateFlags) run([]string) (err error) {
	var source transfer.Endpoint
	switch {
	case f.cancel && (f.DryRun || f.Overwrite):
		return errors.New("--cancel cannot be combined with --dry-run or --overwrite")
	case f.source != "":
		source, err = f.parseSource()
	case !f.cancel:
		return errors.New("name the old server with --from redis://host:port")
	}
	if err != nil {
		return err
	}
	// Both sides must use TLS or neither. So unlike for an import, --tls applies to the cluster, and a source without a scheme is treated
	// like the cluster.
	if !f.sourceIsURL() {
		source.Secure = f.hasTLSFlag()
	}
	f.Sides, err = f.optionsWith(source)
	if err != nil {
		return err
	}
	target := &f.Sides.Target
	target.Secure = target.Secure || f.hasTLSFlag()
	if !f.sourceIsURL() {
		f.Sides.Source.Secure = target.Secure
	}
	// In a node's container, nobody passes -h or -p, and REDISCLI_AUTH is that node's password.
	target.Password = cmp.Or(target.Password, f.env.Getenv(remote.PasswordVariable))
	if f.cancel {
		return migrate.Cancel(f.env, f.Options)
	}
	return migrate.Run(f.env, f.Options)
}
