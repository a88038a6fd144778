package harness

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// version is the version that the nodes of the tests report.
const version = "test"

// Program returns the path of the redraft binary. The first call builds the binary, unless it is up to date.
func (t *T) Program() string {
	t.Helper()
	path, err := buildProgram()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var buildProgram = sync.OnceValues(func() (string, error) {
	inputs, err := describeInputs()
	if err != nil {
		return "", err
	}
	return build(programName(), func(path string) error { return updateProgram(path, inputs) })
})

// describeInputs returns a digest that changes with the program's source files, the version of Go and its flags.
//
// The walk also tells go test what the test depends on: go test reruns a passing test only if something that the test imports or has read
// has changed.
func describeInputs() (string, error) {
	digest := sha256.New()
	_, _ = fmt.Fprintln(digest, runtime.Version(), os.Getenv("GOFLAGS")) // a hash never fails
	add := func(path string, file fs.DirEntry, err error) error {
		if err != nil || file.IsDir() {
			return err
		}
		info, err := file.Info()
		if err != nil {
			return err
		}
		name, err := filepath.Rel(Repository, path)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(digest, name, info.Size(), info.ModTime().UnixNano())
		return err
	}
	for _, root := range []string{"go.mod", "go.sum", "cluster", "cmd/redraft", "fsm", "server", "snapshot"} {
		err := filepath.WalkDir(filepath.Join(Repository, root), add)
		if err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(digest.Sum(nil)), nil
}

// updateProgram builds the program at path, unless it was already built from the same inputs. go build would detect that too, but would
// cost each test package a second.
func updateProgram(path, inputs string) error {
	record := path + ".inputs"
	recorded, _ := os.ReadFile(record) // the file is missing before the first build
	_, err := os.Stat(path)
	if err == nil && string(recorded) == inputs {
		return nil
	}
	err = os.RemoveAll(record) // in case this process exits between the build and the new record
	if err != nil {
		return err
	}
	err = goBuild(Repository, path, version, buildFlags()...)
	if err != nil {
		return err
	}
	return os.WriteFile(record, []byte(inputs), 0o644)
}

// buildFlags returns the flags that the test binary was built with, as far as they also affect the program.
func buildFlags() (flags []string) {
	info, _ := debug.ReadBuildInfo()
	for _, s := range info.Settings {
		if s.Key == "-tags" && slices.Contains(strings.Split(s.Value, ","), "portable") {
			flags = append(flags, "-tags=portable")
		}
	}
	if RaceDetector {
		flags = append(flags, "-race")
	}
	return flags
}

// programName returns the name of the program's file, which reflects its buildFlags.
func programName() string {
	return "redraft" + strings.ReplaceAll(strings.Join(buildFlags(), ""), "tags=", "")
}

// build calls update with the path of the named program in .cache/e2e, and returns that path. The tests of all packages share the
// directory, so a file lock serializes the calls to update.
func build(name string, update func(path string) error) (string, error) {
	path, err := filepath.Abs(filepath.Join(Repository, ".cache", "e2e", name))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return "", err
	}
	lock, err := os.OpenFile(path+".lock", os.O_CREATE|os.O_RDONLY, 0o644)
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", err
	}
	return path, update(path)
}

// goBuild builds redraft from the source tree in the directory source, as make does. Go does not link it again if path is up to date.
func goBuild(source, path, version string, flags ...string) error {
	args := []string{"build", "-trimpath", "-buildvcs=false", "-ldflags", "-s -w -X main.version=" + version, "-o", path}
	cmd := exec.Command("go", slices.Concat(args, flags, []string{"./cmd/redraft"})...)
	cmd.Dir = source
	if !slices.Contains(flags, "-race") {
		cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0")
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s: %w\n%s", path, err, out)
	}
	return nil
}
