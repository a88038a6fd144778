//go:build !linux

package load

import (
	"errors"
	"fmt"
)

func run(Options) (*Result, error) {
	return nil, fmt.Errorf("load: this needs Linux: %w", errors.ErrUnsupported)
}
