package changes

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm/command"
)

// maxCursorFile is the size in bytes above which a file cannot be a cursor file, and is not read.
const maxCursorFile = 1 << 20

// cursorFile is a file whose only line is a cursor. Each save replaces the file, so the lock is held on a second file, with the suffix
// .lock. The lock file is never removed, because two processes could then lock different files with the same name.
type cursorFile struct {
	path   string // empty if the cursor is not kept
	cursor string // the content of the file; empty if it does not exist
	lock   *os.File
}

// openCursorFile locks and reads the file at path, which need not exist. With an empty path, the result stores nothing.
func openCursorFile(path string) (*cursorFile, error) {
	if path == "" {
		return &cursorFile{}, nil
	}
	path, err := resolve(path)
	if err != nil {
		return nil, err
	}
	f := &cursorFile{path: path}
	f.lock, err = os.OpenFile(path+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("locking the cursor file: %w", err)
	}
	err = syscall.Flock(int(f.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		err = fmt.Errorf("another process uses %s; each one needs its own cursor file", path)
	case err != nil:
		err = fmt.Errorf("locking %s: %w", f.lock.Name(), err)
	default:
		err = f.read()
	}
	if err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

// resolve follows symbolic links, so that a link shares the lock of its target, and save replaces the target instead of the link. It
// rejects anything that cannot be a cursor file.
func resolve(path string) (string, error) {
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return path, nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return "", fmt.Errorf("reading the cursor file: %w", err)
	}
	if !info.Mode().IsRegular() || info.Size() > maxCursorFile {
		return "", fmt.Errorf("%s is not a cursor file", path)
	}
	return filepath.EvalSymlinks(path)
}

// read loads the cursor, ignoring a byte order mark or white space that an editor may have added. It checks only the form of the line,
// because only a node can tell whether the cursor is valid.
func (f *cursorFile) read() error {
	content, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("reading the cursor file: %w", err)
	}
	f.cursor = strings.TrimSpace(command.PlainText(string(content)))
	if !isCursor(f.cursor) {
		return fmt.Errorf("%s is damaged: it must have one line with a cursor. Write the last cursor of the output into it, "+
			"or remove it and start anew with --copy", f.path)
	}
	return nil
}

// isCursor reports whether text is one word of printable ASCII.
func isCursor(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}

// save replaces the content of the file with cursor, and returns once that is on disk.
func (f *cursorFile) save(cursor string) error {
	if f.path == "" || cursor == f.cursor {
		return nil
	}
	if err := fileutil.WriteFile(f.path, []byte(cursor+"\n")); err != nil {
		return fmt.Errorf("saving the cursor %s: %w", cursor, err)
	}
	f.cursor = cursor
	return nil
}

func (f *cursorFile) close() {
	if f.lock != nil {
		// Closing alone would not unlock while a child process, between fork and exec, has a copy of the descriptor.
		_ = syscall.Flock(int(f.lock.Fd()), syscall.LOCK_UN)
		_ = f.lock.Close() // nothing was written to it
	}
}
