package cmdline

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// GeneratedSecretVariable names a file in which nodes keep a cluster secret that they generate. It applies only if no secret is given. It
// is for nodes that share a volume, such as those of docker-compose.yml.
const GeneratedSecretVariable = "REDRAFT_GENERATED_SECRET_FILE"

// generateSecret writes a random secret to path, unless that file exists. If several nodes do so at once, the first one wins, and no node
// sees an incomplete file.
func generateSecret(path string) error {
	if exists, err := fileutil.Exists(path); exists || err != nil {
		return err
	}
	dir := filepath.Dir(path)
	draft, err := os.CreateTemp(dir, "") // only the owner can read it
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(draft.Name()) }()
	_, err = draft.WriteString(rand.Text() + "\n")
	if err := errors.Join(err, draft.Sync(), draft.Close()); err != nil {
		return err
	}
	if err := os.Link(draft.Name(), path); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return fileutil.Disk{}.Sync(dir)
}
