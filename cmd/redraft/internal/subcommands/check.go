package subcommands

import (
	"errors"
	"fmt"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
)

const snapshotFiles = "the snapshots of a data directory are group-0/snapshots/*/state.bin"

func checkCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "check", Usage: "FILE|URL…", MaxArgs: cli.AnyArgs, Files: true,
		Summary: "check that backups, snapshots or other RDB files are complete and undamaged",
		Details: "A file may be an object in a bucket, named s3://bucket/key. An encrypted file needs --backup-identity.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			access := addAccessFlags(env, flags)
			return func(paths []string) error { return check(env, access, paths) }
		},
	}
}

// check verifies the RDB files at paths, and stops at the first file that fails.
func check(env *cli.Env, access *backup.Access, paths []string) error {
	if len(paths) == 0 {
		return errors.New("no file given; " + snapshotFiles)
	}
	if err := access.Check(""); err != nil {
		return err
	}
	for _, path := range paths {
		if backup.IsArchiveFile(path) {
			return fmt.Errorf("%s has entries of an archive, and is no RDB file: to check an archive, "+
				"try `redraft restore --to-latest` with an empty --dir", path)
		}
		err := access.Verify(env.Context, path)
		if errors.Is(err, syscall.EISDIR) {
			return fmt.Errorf("%s: is a directory; %s", path, snapshotFiles)
		}
		if err != nil {
			return err
		}
		env.Printf("%s: OK\n", path)
	}
	return nil
}
