package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/server/config"
)

// readRepository returns the content of a file in the repository.
func readRepository(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(repository, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestReadme: the make targets and links in README.md must exist. So must the flags in README.md, the Dockerfile,
// docker-compose.yml and the Makefile.
func TestReadme(t *testing.T) {
	readme, makefile := readRepository(t, "README.md"), readRepository(t, "Makefile")
	for _, m := range regexp.MustCompile("(?m)(?:^    |`)make ([a-z-]+)").FindAllStringSubmatch(readme, -1) {
		if !strings.Contains(makefile, "\n"+m[1]+":") {
			t.Errorf("README.md mentions make %s, which the Makefile does not have", m[1])
		}
	}
	for _, m := range regexp.MustCompile(`\]\(([^)#:]+)\)`).FindAllStringSubmatch(readme, -1) {
		if _, err := os.Stat(filepath.Join(repository, m[1])); err != nil {
			t.Errorf("README.md has a broken link: %v", err)
		}
	}
	flags := newFlags(&options{config: config.New()})
	for _, name := range []string{"README.md", "Dockerfile", "docker-compose.yml", "Makefile"} {
		for _, line := range strings.Split(readRepository(t, name), "\n") {
			if !strings.Contains(line, "redraft") && !strings.Contains(line, "$(BIN)") && !strings.Contains(line, "- --") {
				continue
			}
			for _, m := range regexp.MustCompile(`[ "]--([a-z-]+)`).FindAllStringSubmatch(line, -1) {
				if flags.Lookup(m[1]) == nil && !slices.Contains([]string{"nodes", "host", "ready", "from"}, m[1]) && // of subcommands
					!strings.Contains(line, "docker") && !strings.Contains(line, "COPY") && !strings.Contains(line, "HEALTHCHECK") {
					t.Errorf("%s uses --%s, which is not a flag: %s", name, m[1], line)
				}
			}
		}
	}
}

// TestMakeRun starts a node with the flags that `make run` uses, but on another port.
func TestMakeRun(t *testing.T) {
	recipe := regexp.MustCompile(`(?m)^run:.*\n(?:\t.*\n)*?\t\$\(BIN\) (.*)$`).FindStringSubmatch(readRepository(t, "Makefile"))
	if recipe == nil {
		t.Fatal("the Makefile has no recipe for run")
	}
	p := newNode(t, "run")
	p.args = append(strings.Fields(recipe[1]), p.args...)
	p.start().ready()
	p.must("SET", "greeting", "hello")
	if got := p.must("GET", "greeting"); got != "hello" {
		t.Errorf("GET: %v", got)
	}
	p.stop()
}

// TestOperationsReadme runs the commands of README.md for one machine. Those for several are in TestSeveralMachines, and those for
// containers in TestCompose.
func TestOperationsReadme(t *testing.T) {
	operationsOnly(t)
	requirePrograms(t, "make", "curl")
	h := newHosts(t, 1)[0]
	await := func(script string, texts ...string) {
		t.Helper()
		eventually(t, script, func() error {
			out, _ := h.run(script)
			return hasInOrder(out, texts)
		})
	}
	start := pageCommands(t, "README.md", "## Start three nodes")
	h.must("rm -rf data; make; " + start[0] + " >/run/cluster.log 2>&1 &")
	await("redis-cli -p 7003 RAFT MEMBERS", "voter\n1", "voter\n1", "voter\n1")
	await("for port in 7001 7002 7003; do redis-cli -p $port RAFT READY; done", "OK", "OK", "OK")
	h.must(strings.Join(start[1:], "\n"), "OK", "hello", "is the leader")
	h.must("curl -s "+regexp.MustCompile(`<(http://.*?)>`).FindStringSubmatch(readRepository(t, "README.md"))[1], "127.0.0.1:7001")

	h.must("kill -KILL $(redis-cli -p 7001 INFO server | grep ^process_id | tr -dc 0-9)")
	await("redis-cli -p 7002 SET greeting welcome; redis-cli -p 7003 GET greeting", "OK", "welcome")
	command := regexp.MustCompile(`\S*redraft --port 7001 .*`).FindString(h.must("cat /run/cluster.log"))
	h.must(command + " >/run/node.log 2>&1 &")
	await("redis-cli -p 7001 GET greeting", "welcome")

	h.must("sudo make install")
	h.must(strings.Join(pageCommands(t, "README.md", "## Administration"), "\n"), "--bootstrap-expect", "READY", "backup.rdb", "leader", "TRANSFER")

	h.must(pageCommands(t, "README.md", "## Other ways to start")[0] + " >/run/run.log 2>&1 &")
	await("redis-cli PING", "PONG")
}
