package subcommands

import (
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/snapshot"
)

const snapshotFiles = "the snapshots of a data directory are group-0/snapshots/*/state.bin"

func checkCommand(env *cli.Env) cli.Command {
	return cli.Command{
		Name: "check", Usage: "FILE…", MaxArgs: cli.AnyArgs, Files: true,
		Summary: "check that backups, snapshots or other RDB files are complete and undamaged",
		Define:  cli.NoFlags(func(paths []string) error { return check(env, paths) }),
	}
}

// check verifies the RDB files at paths, and stops at the first file that fails.
func check(env *cli.Env, paths []string) error {
	if len(paths) == 0 {
		return errors.New("no file given; " + snapshotFiles)
	}
	for _, path := range paths {
		if backup.IsArchiveFile(path) {
			return fmt.Errorf("%s has entries of an archive, and is no RDB file: to check an archive, "+
				"try `redraft restore --to-latest` with an empty --dir", path)
		}
		f, err := os.Open(path)
		if err == nil {
			err = snapshot.VerifyAny(f)
			_ = f.Close()
		}
		if errors.Is(err, syscall.EISDIR) {
			err = errors.New("is a directory; " + snapshotFiles)
		}
		if err == nil && backup.IsOfOneGroup(path) {
			err = errors.New("it is undamaged, but has only the keys of one group of a spread cluster: take a backup with `redraft backup`")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		env.Printf("%s: OK\n", path)
	}
	return nil
}
