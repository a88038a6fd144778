//go:build linux

package operations

import (
	"bufio"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// host is a machine that also has its own mounts and processes. A test may install programs, users and services on it as root: what it
// writes to /etc, /usr, /var, /run and the repository stays in the host's memory. testdata/host has stand-ins for systemctl and sudo.
type host struct {
	t      *harness.T
	addr   string // its IP address
	pid    int    // the pid of its first process; all other processes exit with it
	source string // the absolute path of the repository

	machine *machine
}

// newHosts starts n hosts, with the addresses 192.0.2.1, 192.0.2.2 and so on. It skips the test without root.
func newHosts(t *harness.T, n int) []*host {
	t.Helper()
	harness.RequirePrograms(t, "nsenter", "setpriv", "runuser", "useradd", "/usr/bin/python3", "systemd-analyze", "redis-cli")
	source, err := filepath.Abs(harness.Repository)
	if err != nil {
		t.Fatal(err)
	}
	var hosts []*host
	for _, m := range newMachines(t, n) {
		cmd := exec.Command(filepath.Join(source, "cmd/redraft/internal/e2e/operations/testdata/host/boot"), source)
		cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID}
		out, err := cmd.StdoutPipe()
		cmd.Stderr = cmd.Stdout
		if err == nil {
			err = m.Start(cmd)
		}
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
		if line, _ := bufio.NewReader(out).ReadString('\n'); line != "booted\n" {
			t.Fatalf("a host did not boot: %s", line)
		}
		h := &host{t, m.host(), cmd.Process.Pid, source, m}
		t.Cleanup(h.review)
		hosts = append(hosts, h)
	}
	return hosts
}

// hostTimeout returns the limit for a script on a host. It is long enough to compile the program. In the nightly run, some scripts compile
// it without the build cache, while other targets compete for the CPUs.
func hostTimeout() time.Duration {
	if harness.Nightly() {
		return 30 * time.Minute
	}
	return 10 * time.Minute
}

// run runs a shell script in the repository, up to its first command that fails. It returns both outputs. Every question of the script is
// answered with Enter.
func (h *host) run(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), hostTimeout())
	defer cancel()
	cmd := exec.CommandContext(ctx, "nsenter", "--target", fmt.Sprint(h.pid), "--mount", "--net", "--pid",
		"sh", "-ec", `cd "$0"; PATH=/usr/local/sbin:/usr/local/bin:$PATH; unset MAKEFLAGS MAKELEVEL`+"\n"+script, h.source)
	cmd.Stdin = strings.NewReader(strings.Repeat("\n", 10))
	cmd.WaitDelay = redistest.Timeout
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("on %s, this has failed with %w:\n%s\nIts output:\n%s", h.addr, err, script, out)
	}
	return string(out), err
}

// must is like run. The test fails unless the script succeeds, and its output has all the texts.
func (h *host) must(script string, texts ...string) string {
	h.t.Helper()
	out, err := h.run(script)
	if err == nil {
		err = hasInOrder(out, texts)
	}
	if err != nil {
		h.t.Fatal(err)
	}
	return out
}

// mustFail is like must, for a script that has to fail.
func (h *host) mustFail(script string, texts ...string) {
	h.t.Helper()
	out, err := h.run(script)
	if err == nil {
		h.t.Fatalf("%s has succeeded:\n%s", script, out)
	}
	if err := hasInOrder(out, texts); err != nil {
		h.t.Fatal(err)
	}
}

// hasInOrder returns an error unless output has all the texts, one after the other.
func hasInOrder(output string, texts []string) error {
	rest := output
	for _, text := range texts {
		var found bool
		_, rest, found = strings.Cut(rest, text)
		if !found {
			return fmt.Errorf("%q is missing in this output, or comes too early:\n%s", text, output)
		}
	}
	return nil
}

// review prints the end of the logs of the host if the test has failed.
func (h *host) review() {
	if h.t.Failed() {
		out, _ := h.run("tail -n 25 /run/*.log /run/units/*.journal /var/log/redraft/*")
		h.t.Logf("the logs of %s:\n%s", h.addr, out)
	}
}

// verifyUnit checks a unit and its drop-ins with systemd itself. systemd reports unknown settings without failing.
func (h *host) verifyUnit(name string) {
	h.t.Helper()
	if out := h.must("systemd-analyze verify " + name); strings.Contains(out, "redraft") {
		h.t.Errorf("systemd-analyze verify %s:\n%s", name, out)
	}
}
