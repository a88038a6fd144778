package faults

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/redraftdb/redraft/cmd/internal/linux"
)

// rootPrefix begins the name of the directory that a cluster writes to. The ID of this process, a hyphen and a random number follow.
const rootPrefix = "redraft-faults-"

// removeLeftovers removes the directories of test processes that have died, and unmounts what is mounted below those directories. Nodes and
// networks need no cleanup, because they disappear with their test process.
func removeLeftovers() error {
	dirs, err := filepath.Glob(filepath.Join(os.TempDir(), rootPrefix+"*-*"))
	for _, dir := range dirs {
		pid, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), rootPrefix), "-")
		if id, parseErr := strconv.Atoi(pid); parseErr != nil || !errors.Is(syscall.Kill(id, 0), syscall.ESRCH) {
			continue
		}
		err = errors.Join(err, unmountBelow(dir), os.RemoveAll(dir))
	}
	return err
}

// unmountBelow unmounts everything below a directory.
func unmountBelow(dir string) error {
	table, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return err
	}
	for _, line := range slices.Backward(strings.Split(string(table), "\n")) {
		fields := strings.Fields(line)
		if len(fields) < 2 || !strings.HasPrefix(fields[1], dir+"/") {
			continue
		}
		detachErr := linux.Detach(fields[1])
		alreadyUnmounted := errors.Is(detachErr, syscall.EINVAL) || errors.Is(detachErr, syscall.ENOENT) // by another process
		if detachErr != nil && !alreadyUnmounted {
			err = errors.Join(err, fmt.Errorf("unmounting %s: %w", fields[1], detachErr))
		}
	}
	return err
}
