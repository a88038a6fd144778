package main

import (
	"errors"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// url returns the address of a server for import and compare.
func (p *process) url() string { return "redis://" + p.addr }

// mustAll sends commands over one connection. Their words are separated by spaces.
func (p *process) mustAll(commands ...string) {
	p.t.Helper()
	c, err := p.connect()
	if err != nil {
		p.t.Fatal(err)
	}
	defer c.close()
	for _, line := range commands {
		if _, err := c.do(strings.Fields(line)...); err != nil {
			p.t.Fatalf("%s: %s: %v", p.name, line, err)
		}
	}
}

// expectRun runs the program. Its output must contain each of want. expectRun returns the output.
func expectRun(t *testing.T, status int, args string, want ...string) string {
	t.Helper()
	stdout, stderr, got := execute(t, nil, program, strings.Fields(args)...)
	if got != status {
		t.Fatalf("%s: status %d, want %d:\n%s%s", args, got, status, stderr, stdout)
	}
	for _, w := range want {
		if !strings.Contains(stderr+stdout, w) {
			t.Errorf("%s: the output lacks %q:\n%s%s", args, w, stderr, stdout)
		}
	}
	return stderr + stdout
}

// startImport starts an import with --follow, and waits until it has copied all keys.
func startImport(t *testing.T, from string, to *process, flags ...string) *process {
	t.Helper()
	args := append([]string{"import", "--follow", "--from", from, "--to", to.url()}, flags...)
	p := (&process{t: t, name: "import", bin: program, args: args, log: filepath.Join(t.TempDir(), "import.log")}).start()
	p.awaitOutput("following: ", 1)
	return p
}

// awaitOutput waits until the output of a process has a text a number of times.
func (p *process) awaitOutput(text string, times int) {
	p.t.Helper()
	eventually(p.t, p.name+" to print "+text, func() error {
		if strings.Count(p.logText(), text) < times {
			return errors.New(p.logText())
		}
		return nil
	})
}

// endImport sends a signal to an import, and waits for its exit status.
func (p *process) endImport(signal syscall.Signal, status int) {
	p.t.Helper()
	if err := p.cmd.Process.Signal(signal); err != nil {
		p.t.Fatal(err)
	}
	select {
	case <-p.done:
	case <-time.After(testTimeout):
		p.t.Fatal("the import does not end")
	}
	if got := p.cmd.ProcessState.ExitCode(); got != status {
		p.t.Fatalf("the import has ended with status %d, want %d", got, status)
	}
}

// TestCopyBetweenClusters has what needs no redis-server: the flags, passwords, and the deadlines of fields.
func TestCopyBetweenClusters(t *testing.T) {
	from, to := newNode(t, "from").start(), newNode(t, "to").start()
	from.ready().mustAll("HSET h a 1 b 2", "HEXPIRE h 100000 FIELDS 1 a", "SELECT 5", "SET s v EX 100000",
		"ACL SETUSER reader on >secret ~* &* +@all")
	to.ready().mustAll("SELECT 7", "SET own v")
	source, target := " redis://reader:secret@"+from.addr, " --to "+to.url()

	expectRun(t, 1, "import"+target, "--from: write the address as")
	expectRun(t, 1, "import --changes never --from"+source+target, "--changes takes")
	expectRun(t, 1, "import --from redis://reader:wrong@"+from.addr+target, "WRONGPASS")
	expectRun(t, 1, "import --overwrite --from "+to.url()+target, "the same cluster")
	expectRun(t, 1, "import --from"+source+target, "holds 1 keys", "--overwrite")
	t.Setenv(sourcePasswordVariable, "secret")
	expectRun(t, 0, "import --overwrite --from redis://reader@"+from.addr+target, "holds 2 keys", "2 keys copied", "1 deleted")
	expectRun(t, 0, "compare --with"+source+target, "equal: 2 keys")
	to.mustAll("HPERSIST h FIELDS 1 a")
	expectRun(t, 1, "compare --with"+source+target, `database 0, key "h": the deadlines of fields differ`, "1 difference")
	to.mustAll("CONFIG SET requirepass other")
	expectRun(t, 1, "compare --with"+source+target, "connecting to redraft", "NOAUTH", targetPasswordVariable)
}
