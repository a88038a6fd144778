// Package datafile loads the files from which a new cluster is created: an RDB file, the AOF directory of Redis 7 and later, or the single
// AOF of earlier versions.
//
// Each of these is a list of files. A file contains an RDB, commands, or an RDB followed by commands. Only the first file may have an RDB.
// Files are recognized by their content, not by their names.
package datafile

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/snapshot/aof"
)

// Files is a list of open files. Only one goroutine may use it.
type Files struct {
	files []file
	size  int64 // the total size of all files, in bytes
}

// file is an open file. Only the bytes that it had when it was opened are read.
type file struct {
	*os.File
	size int64
}

// Open opens the files at path, which is a single file, the manifest of an AOF, or the directory of such a manifest. It rejects a single
// file that belongs to a multi-file AOF. The caller has to call Close.
func Open(path string) (*Files, error) {
	paths, err := list(path)
	if err != nil {
		return nil, err
	}
	fs := new(Files)
	for _, path := range paths {
		if err := fs.add(path); err != nil {
			fs.Close()
			return nil, err
		}
	}
	return fs, nil
}

// list returns the paths of the files to load, in order.
func list(path string) ([]string, error) {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		path, err = findManifest(path)
	}
	switch {
	case err != nil:
		return nil, err
	case strings.HasSuffix(path, aof.ManifestSuffix):
		return readManifest(path)
	}
	return []string{path}, checkNotPartOfAOF(path)
}

// checkNotPartOfAOF returns an error if the file is one of several that a manifest in its directory lists. It ignores unreadable manifests.
func checkNotPartOfAOF(path string) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	dir := filepath.Dir(path)
	names, _ := manifestsIn(dir)
	for _, name := range names {
		if paths, _ := readManifest(filepath.Join(dir, name)); len(paths) > 1 && slices.Contains(paths, path) {
			return fmt.Errorf("%s has only a part of the data: it is one of the %d files that %s lists; name the directory %s instead",
				path, len(paths), name, dir)
		}
	}
	return nil
}

// readManifest returns the paths of the files that a manifest lists, in order.
func readManifest(path string) ([]string, error) {
	manifest, err := openRegular(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = manifest.Close() }() // it was only read
	const limit = 1 << 20                   // bytes; a server writes a few lines
	content, err := io.ReadAll(io.LimitReader(manifest, limit+1))
	if err != nil {
		return nil, err
	}
	if len(content) > limit {
		return nil, fmt.Errorf("%s: %w: it has more than %d bytes", path, aof.ErrManifest, limit)
	}
	names, err := aof.ParseManifest(strings.NewReader(command.PlainText(string(content))))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for i, name := range names {
		names[i] = filepath.Join(filepath.Dir(path), name)
	}
	return names, nil
}

// manifestsIn returns the names of the manifests in dir.
func manifestsIn(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), aof.ManifestSuffix) && !strings.HasPrefix(e.Name(), "temp-") { // a temporary manifest is still being written
			names = append(names, e.Name())
		}
	}
	return names, err
}

// findManifest returns the path of the only manifest in dir.
func findManifest(dir string) (string, error) {
	names, err := manifestsIn(dir)
	if err != nil {
		return "", err
	}
	switch len(names) {
	case 0:
		return "", fmt.Errorf("directory %s has no manifest of an AOF: name an RDB file, a single AOF, or the directory that "+
			"appenddirname names in Redis, usually appendonlydir. For a directory with backups or an archive, use `redraft restore`", dir)
	case 1:
		return filepath.Join(dir, names[0]), nil
	}
	return "", fmt.Errorf("directory %s has the manifests %s: name the one to load", dir, strings.Join(names, ", "))
}

// openRegular opens a file. It rejects pipes and devices, because they could block, and have no length.
func openRegular(path string) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file: copy the data to one", path)
	}
	return os.Open(path)
}

// add opens one more file.
func (fs *Files) add(path string) error {
	f, err := openRegular(path)
	if err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekEnd)
	fs.files = append(fs.files, file{f, size})
	fs.size += size
	return err
}

// Size returns the number of bytes in all files.
func (fs *Files) Size() int64 { return fs.size }

// Close closes the files.
func (fs *Files) Close() {
	for _, f := range fs.files {
		_ = f.Close() // it was only read
	}
}

// digestBytes is how many bytes at the end of each file Digest reads.
const digestBytes = 64 << 10

// Digest returns a short string that distinguishes these files from others, wherever they are stored. It hashes only the length and the
// last bytes of each file. That covers all of an RDB file, which ends with a checksum of all its bytes.
func (fs *Files) Digest() (string, error) {
	sum := sha256.New()
	for _, f := range fs.files {
		_, _ = fmt.Fprintln(sum, f.size) // a hash returns no errors
		n := min(f.size, digestBytes)
		if _, err := io.Copy(sum, io.NewSectionReader(f, f.size-n, n)); err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(sum.Sum(nil)[:16]), nil
}
