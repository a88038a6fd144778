//go:build linux

package operations

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestReadme: the make targets and links in README.md must exist. So must the flags in README.md, the Dockerfile,
// docker-compose.yml and the Makefile.
func TestReadme(t *testing.T) { harness.Simulated(t, testReadme) }

func testReadme(t *harness.T) {
	readme, makefile := t.ReadRepository("README.md"), t.ReadRepository("Makefile")
	for _, m := range regexp.MustCompile("(?m)(?:^    |`)make ([a-z-]+)").FindAllStringSubmatch(readme, -1) {
		if !strings.Contains(makefile, "\n"+m[1]+":") {
			t.Errorf("README.md mentions make %s, which the Makefile does not have", m[1])
		}
	}
	for _, m := range regexp.MustCompile(`\]\(([^)#:]+)\)`).FindAllStringSubmatch(readme, -1) {
		if _, err := os.Stat(filepath.Join(harness.Repository, m[1])); err != nil {
			t.Errorf("README.md has a broken link: %v", err)
		}
	}
	flags := t.ReadRepository("cmd/redraft/testdata/stable/flags.txt")
	for _, name := range []string{"README.md", "Dockerfile", "docker-compose.yml", "Makefile"} {
		for line := range strings.SplitSeq(t.ReadRepository(name), "\n") {
			if !strings.Contains(line, "redraft") && !strings.Contains(line, "$(BIN)") && !strings.Contains(line, "- --") {
				continue
			}
			for _, m := range regexp.MustCompile(`[ "]--([a-z-]+)`).FindAllStringSubmatch(line, -1) {
				// flags of subcommands
				if !strings.Contains(flags, "redraft --"+m[1]+"\n") && !slices.Contains([]string{"nodes", "host", "ready", "from"}, m[1]) &&
					!strings.Contains(line, "docker") && !strings.Contains(line, "COPY") && !strings.Contains(line, "HEALTHCHECK") {
					t.Errorf("%s uses --%s, which is not a flag: %s", name, m[1], line)
				}
			}
		}
	}
}

// TestMakeRun starts a node with the flags that `make run` uses, but on another port.
func TestMakeRun(t *testing.T) { harness.Simulated(t, testMakeRun) }

func testMakeRun(t *harness.T) {
	recipe := regexp.MustCompile(`(?m)^run:.*\n(?:\t.*\n)*?\t\$\(BIN\) (.*)$`).FindStringSubmatch(t.ReadRepository("Makefile"))
	if recipe == nil {
		t.Fatal("the Makefile has no recipe for run")
	}
	p := t.NewNode("run")
	p.Args = append(strings.Fields(recipe[1]), p.Args...)
	p.Start().Ready()
	p.Must("SET", "greeting", "hello")
	if got := p.Must("GET", "greeting"); got != "hello" {
		t.Errorf("GET: %v", got)
	}
	p.Stop()
}

// TestOperationsReadme runs the commands of README.md for one machine. The commands for several machines are in TestSeveralMachines, and
// those for containers in TestCompose.
func TestOperationsReadme(t *testing.T) { harness.Processes(t, testOperationsReadme) }

func testOperationsReadme(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "make", "curl")
	h := newHosts(t, 1)[0]
	await := func(script string, texts ...string) {
		t.Helper()
		redistest.Eventually(t, script, func() error {
			out, _ := h.run(script)
			return hasInOrder(out, texts)
		})
	}
	start := pageCommands(t, "README.md", "## Start three nodes")
	h.must("rm -rf data; make; " + start[0] + " >/run/cluster.log 2>&1 &")
	await("redis-cli -p 7003 RAFT MEMBERS", "voter\n1", "voter\n1", "voter\n1")
	await("for port in 7001 7002 7003; do redis-cli -p $port RAFT READY; done", "OK", "OK", "OK")
	await(strings.Join(start[1:], "\n"), "OK", "hello", "Healthy", "leader")
	h.must("curl -s "+regexp.MustCompile(`<(http://.*?)>`).FindStringSubmatch(t.ReadRepository("README.md"))[1], "127.0.0.1:7001")

	h.must("kill -KILL $(redis-cli -p 7001 INFO server | grep ^process_id | tr -dc 0-9)")
	await("redis-cli -p 7002 SET greeting welcome; redis-cli -p 7003 GET greeting", "OK", "welcome")
	command := regexp.MustCompile(`\S*redraft --port 7001 .*`).FindString(h.must("cat /run/cluster.log"))
	h.must(command + " >/run/node.log 2>&1 &")
	await("redis-cli -p 7001 GET greeting", "welcome")

	h.must("sudo make install")
	checkManual(h, "/usr/local/share/doc/redraft")
	checkShellFiles(h, "/usr/local", "redraft.1", "site-functions")
	everyday := pageCommands(t, "docs/operations.md", "## Commands to remember")
	h.must(strings.Join(everyday, "\n"), "--bootstrap-expect", "READY", "backup.rdb", "leader", "TRANSFER")

	if harness.Nightly() { // package undo has the short form
		undo := pageCommands(t, "docs/undo.md", "## Bring the keys back")[:2]
		checkUndo(h, undo)
		h.must("redraft spread -p 7001")
		checkUndo(h, undo)
	}

	// An untracked file changes the build information, and a new build may take longer than await waits.
	h.must("rm -f backup.rdb before.rdb; make")
	h.must("(" + pageCommands(t, "README.md", "## Run one node, or the tests")[0] + "\n) >/run/run.log 2>&1 &")
	await("redis-cli PING", "PONG")
}

// checkUndo flushes the nodes of `make cluster`, and writes new keys. After the commands, they must have the old keys and the new ones.
func checkUndo(h *host, commands []string) {
	const old, fresh = 100_000, 1000
	write := func(first, last int) {
		h.must(fmt.Sprintf("seq %d %d | sed 's/.*/SET key:& &/' | redis-cli -p 7001 --pipe", first, last), "errors: 0")
	}
	h.must("redis-cli -p 7002 FLUSHALL", "OK")
	write(1, old)
	h.must("redis-cli -p 7002 FLUSHALL", "OK")
	write(old+1, old+fresh)
	h.must(strings.Join(commands, "\n"), fmt.Sprintf("(keys: %d)", old), fmt.Sprintf(" %d keys restored", old))
	h.must(fmt.Sprintf(`[ "$(seq -f key:%%.0f %[1]d | xargs redis-cli -p 7003 MGET)" = "$(seq %[1]d)" ] && echo equal`, old+fresh), "equal")
}
