package harness

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
)

// version is the version that the nodes of the tests report.
const version = "test"

// Program returns the path of the command redraft. The first test that asks for it builds it, unless it is up to date.
func (t *T) Program() string {
	t.Helper()
	path, err := buildProgram()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var buildProgram = sync.OnceValues(func() (string, error) {
	// go test repeats a test that has passed only if it imports or has read what has changed.
	for _, dir := range []string{"cluster", "cmd/redraft", "fsm", "server", "snapshot"} {
		if err := filepath.WalkDir(filepath.Join(Repository, dir), func(_ string, _ fs.DirEntry, err error) error { return err }); err != nil {
			return "", err
		}
	}
	return build(programName(), func(path string) error { return goBuild(Repository, path, version, buildFlags()...) })
})

// buildFlags returns those flags of the test's own build that change the program.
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

// programName returns the name of the program's file, which tells its buildFlags.
func programName() string {
	return "redraft" + strings.ReplaceAll(strings.Join(buildFlags(), ""), "tags=", "")
}

// build returns the path of a program in .cache/e2e, which the tests of all packages share. They call update one at a time.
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

// goBuild builds the command from the module in source, as make does. Go does not link it again if path is up to date.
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
