//go:build !linux || portable

package replicas

import (
	"errors"
	"os"
)

// openTmpfile fails: only Linux has O_TMPFILE.
func openTmpfile(string) (*os.File, error) { return nil, errors.ErrUnsupported }
