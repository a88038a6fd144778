package subcommands

import (
	"cmp"
	"errors"
	"fmt"
	"syscall"

	"github.com/spf13/pflag"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
)

const snapshotFiles = "the snapshots of a data directory are group-0/snapshots/*/state.bin"

func (p *Program) checkCommand() cli.Command {
	return cli.Command{
		Name: "check", Usage: "FILE|URL…", MaxArgs: cli.AnyArgs, Files: true,
		Summary: "check that backups, snapshots or other RDB files are complete and undamaged",
		Details: "A file may be an object in a bucket, named s3://bucket/key, or - for the standard input. " +
			"The backup-url of a cluster is checked by " +
			"restoring it into a temporary directory, to the latest state unless you give a target. Encrypted data needs --backup-identity.",
		Define: func(flags *pflag.FlagSet) cli.Run {
			access := addAccessFlags(p.Env, flags)
			point := addPointFlags(flags)
			return func(paths []string) error { return p.check(access, point, paths) }
		},
	}
}

// check verifies the RDB files and archives at paths, and stops at the first that fails.
func (p *Program) check(access *backup.Access, point *pointFlags, paths []string) error {
	if len(paths) == 0 {
		return errors.New("no file given; " + snapshotFiles)
	}
	if err := access.Check(""); err != nil {
		return err
	}
	files, remove, err := p.spoolStdin(paths)
	if err != nil {
		return err
	}
	defer remove()
	for i, path := range files {
		if backup.IsArchiveFile(path) {
			return fmt.Errorf("%s has entries of an archive, and is no RDB file: to check an archive, "+
				"try `redraft restore --to-latest` with an empty --dir", path)
		}
		isArchive, err := access.IsBucketArchive(p.Context, path)
		err = cmp.Or(err, checkPoint(point, isArchive))
		if err == nil && isArchive {
			err = p.checkArchive(access, path, point)
		} else if err == nil {
			err = access.Verify(p.Context, path)
		}
		if errors.Is(err, syscall.EISDIR) {
			return fmt.Errorf("%s: is a directory; %s", path, snapshotFiles)
		}
		if err != nil {
			return err
		}
		p.Printf("%s: OK\n", paths[i])
	}
	return nil
}
