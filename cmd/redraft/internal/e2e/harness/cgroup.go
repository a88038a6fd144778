package harness

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/server/resp/client"
)

// cgroupRoot is where systemd and containers mount the cgroups.
const cgroupRoot = "/sys/fs/cgroup"

// A Container is a Machine with a memory limit that the kernel enforces: a cgroup of version 1 or 2. It uses the network of the test.
type Container struct {
	client.Dialer
	dir string
}

// NewContainer creates a cgroup with a memory limit in bytes and without swap, and removes it at the end of the test. It changes no other
// cgroup. The test is skipped if the cgroup cannot be created or limited.
func NewContainer(t *T, limit int) *Container {
	t.Helper()
	parent, isV1, err := memoryCgroup()
	if err != nil {
		t.Skipf("skipped: %v", err)
	}
	dir, err := os.MkdirTemp(parent, "redraft-test-")
	if err != nil {
		t.Skipf("skipped: cannot create a cgroup: %v", err)
	}
	t.Cleanup(func() { // this runs after the processes have been stopped
		if err := os.Remove(dir); err != nil {
			t.Error(err)
		}
	})
	limitFile := "memory.max"
	swapFile := "memory.swap.max"
	if isV1 {
		limitFile = "memory.limit_in_bytes"
		swapFile = "memory.swappiness"
	}
	c := &Container{Dialer: t, dir: dir}
	if err := c.set(limitFile, limit); err != nil {
		t.Skipf("skipped: cannot limit the memory of a cgroup: %v", err)
	}
	if err := c.set(swapFile, 0); err != nil && !errors.Is(err, fs.ErrNotExist) { // a kernel without swap lacks the file
		t.Fatal(err)
	}
	return c
}

// memoryCgroup returns the directory of a cgroup whose children can have memory limits. In version 1, that is the cgroup of this process.
// In version 2, only the root cgroup may both contain processes and limit the memory of its children, so the result is usually an ancestor
// of this process's cgroup.
func memoryCgroup() (dir string, isV1 bool, err error) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return "", false, fmt.Errorf("this system has no cgroups: %w", err)
	}
	ownCgroup := "/" // the cgroup of this process in version 2
	for line := range strings.Lines(string(text)) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		switch {
		case len(f) < 3:
		case slices.Contains(strings.Split(f[1], ","), "memory"):
			return filepath.Join(cgroupRoot, "memory", f[2]), true, nil
		case f[0] == "0":
			ownCgroup = f[2]
		}
	}
	for dir = filepath.Join(cgroupRoot, ownCgroup); strings.HasPrefix(dir, cgroupRoot); dir = filepath.Dir(dir) {
		controllers, _ := os.ReadFile(filepath.Join(dir, "cgroup.subtree_control"))
		if slices.Contains(strings.Fields(string(controllers)), "memory") {
			return dir, false, nil
		}
	}
	return "", false, errors.New("no cgroup of this process has the memory controller for its children")
}

func (c *Container) set(name string, value int) error {
	f, err := os.OpenFile(filepath.Join(c.dir, name), os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteString(strconv.Itoa(value))
	return errors.Join(err, f.Close())
}

// Start implements Machine. A shell enters the cgroup and then execs the program, so that all the program's memory counts.
func (c *Container) Start(cmd *exec.Cmd) error {
	const enter = `echo $$ >"$0/cgroup.procs" && exec "$@"`
	cmd.Args = slices.Concat([]string{"sh", "-c", enter, c.dir, cmd.Path}, cmd.Args[1:])
	cmd.Path = "/bin/sh"
	return cmd.Start()
}

// Kills returns how many processes the kernel has killed for lack of memory.
func (c *Container) Kills() (n int) {
	for _, name := range []string{"memory.oom_control", "memory.events"} { // for cgroup versions 1 and 2
		text, _ := os.ReadFile(filepath.Join(c.dir, name))
		if _, rest, found := strings.Cut(string(text), "oom_kill "); found {
			_, _ = fmt.Sscan(rest, &n)
		}
	}
	return n
}
