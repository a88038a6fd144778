// Package fileutil changes files in ways that a crash cannot corrupt.
//
// A file's content is on disk after a sync of the file, and its name after a sync of its directory. A file that gets its final
// name by a rename, after a sync, is either complete or absent after a crash.
//
// A node changes the names and contents of its data files only through a [Disk], so that a test can substitute an [FS] that forgets what
// was not synced. The files are real in any case, because bbolt maps them into memory. So a node may use package os to read them, to lock
// them, and to change their times and permissions.
package fileutil

import (
	"errors"
	"io/fs"
	"os"
)

// WriteFile is like Disk.WriteFile, but always uses the operating system's files.
func WriteFile(path string, content []byte) error { return Disk{}.WriteFile(path, content) }

// Exists reports whether there is a file or directory at path.
func Exists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
