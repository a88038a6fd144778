//go:build linux && !portable

package replicas

import (
	"os"

	"golang.org/x/sys/unix"
)

// openTmpfile creates a file that never has a name.
func openTmpfile(dir string) (*os.File, error) {
	return os.OpenFile(dir, os.O_RDWR|unix.O_TMPFILE, 0o600)
}
