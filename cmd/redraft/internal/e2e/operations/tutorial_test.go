//go:build linux

package operations

import (
	"regexp"
	"sync"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// TestOperationsTutorial runs the commands of docs/tutorial.md on three hosts: with the sample configuration, and with that of Debian's
// Redis.
func TestOperationsTutorial(t *testing.T) { harness.Processes(t, testOperationsTutorial) }

func testOperationsTutorial(t *harness.T) {
	harness.RequireOperations(t)
	harness.RequirePrograms(t, "make", "ss", "redis-server") // the last for its configuration file
	bin := t.TempDir()
	var building sync.Mutex
	build := func(t *harness.T, hosts []*host) { // all hosts have the same bin/, so only the first `make` has work to do
		building.Lock()
		defer building.Unlock()
		for _, h := range hosts {
			h.must("mkdir -p bin; mount --bind " + bin + " bin")
		}
		for _, s := range pageSteps(t, "docs/tutorial.md", "1.") {
			s.runOn(t, hosts)
		}
	}
	for name, sections := range map[string][]string{
		"sample": {"2.", "3.", "4.", "5.", "6.", "7."},
		"Debian": {"2.", "With Debian's redis.conf", "3.", "4.", "5.", "6.", "7."},
	} {
		t.Run(name, func(t *harness.T) {
			t.Parallel()
			hosts := newHosts(t, 3)
			build(t, hosts)
			for _, s := range pageSteps(t, "docs/tutorial.md", sections...) {
				s.runOn(t, hosts)
			}
			for _, s := range pageSteps(t, "docs/install.md", "Set up a service") {
				s.runOn(t, hosts)
			}
			hosts[0].verifyUnit("redraft@6379.service")
			for _, h := range hosts {
				h.must("redis-cli -a PASSWORD CONFIG REWRITE; redis-cli -a PASSWORD INFO server", "OK", "process_supervised:systemd")
			}
		})
	}
}

// TestOperationsInstallServer tests what the tutorial does not show of install_server.sh: other answers, a second run, mistakes, and a
// machine without systemd.
func TestOperationsInstallServer(t *testing.T) { harness.Processes(t, testOperationsInstallServer) }

func testOperationsInstallServer(t *harness.T) {
	harness.RequireOperations(t)
	h := newHosts(t, 1)[0]
	h.must("install " + t.Program() + " /usr/local/bin/redraft")
	const script = "docs/deploy/install_server.sh --program /usr/local/bin/redraft "

	for flags, says := range map[string]string{
		"--port 80": "from 1024", "--port many": "from 1024", "--port": "needs a value", "--colour red": "unknown flag",
		"--dir data": "absolute", "--dir '/var/a b'": "may only have", "--dir /tmp/data": "temporary", "--dir /var/lib": "cannot write",
	} {
		h.mustFail(script+"--yes "+flags, says)
	}
	h.mustFail(script+"</dev/null", "--yes")
	h.must("test ! -e /etc/redraft/6379.conf; stat -c %U /var/lib", "root")

	h.must(`printf '7000\n/etc/own/node.conf\n/var/log/own.log\n/usr/local/own/data\n' | `+script, "redraft@7000 runs")
	h.verifyUnit("redraft@7000.service")
	h.must("redis-cli -p 7000 SET k kept; redis-cli -p 7000 CONFIG REWRITE; cat /var/log/own.log", "OK", "OK", "ready for clients")
	h.must("test -L /etc/systemd/system/multi-user.target.wants/redraft@7000.service; stat -c %U /usr/local/own/data/node.json", "redraft")

	const state = "cat /etc/own/node.conf /etc/systemd/system/redraft@7000.service.d/* /run/units/*.pid"
	before := h.must("echo '# mine' >>/etc/own/node.conf; " + state)
	h.must(script+"--yes --port=7000", "/etc/own/node.conf exists", "/usr/local/own/data")
	h.mustFail(script+"--yes --port 7000 --dir /var/lib/other", "Edit the file")
	if after := h.must(state); after != before {
		t.Errorf("a second run has changed the files, or has restarted the node. Before:\n%s\nAfter:\n%s", before, after)
	}
	h.mustFail(script+"--yes --port 17000", "in use", "did not start")

	// Whoever controls a node can write configuration files and links. Root must not give that user files in other places because of them.
	const asNode, own = "runuser -u redraft -- ", "--yes --no-start --port 7001 --config /etc/own/7001.conf "
	h.must("mkdir /etc/empty.d; " + asNode + "ln -s /etc/empty.d /usr/local/own/data/link")
	for _, lines := range []string{`dir /etc/planted`, `dir /etc/empty.d`, `dir /var/lib/redraft/7001\nlogfile /etc/planted`,
		`dir /var/lib/redraft/7001\nlogfile /etc/planted/log`} {
		h.must(`printf 'port 7001\n` + lines + `\n' | ` + asNode + "tee /etc/own/7001.conf")
		h.mustFail(script+own, "cannot write", "run this script with --")
	}
	h.mustFail(script+"--yes --no-start --port 7002 --dir /usr/local/own/data/link", "cannot write")
	h.must("test ! -e /etc/planted; stat -c %U /etc/empty.d", "root")
	h.must(`printf 'port 7001\ndir /var/lib/named\nlogfile /var/log/named/log\n' >/etc/own/7001.conf`)
	h.must(script+own+"--dir /var/lib/named --logfile /var/log/named/log; stat -c %U /var/lib/named /var/log/named/log", "redraft\nredraft\n")

	h.must("systemctl stop redraft@7000; rmdir /run/systemd/system")
	out := h.must(script+"--yes --port 7000", "systemd does not run")
	start := regexp.MustCompile(`(?m)^    runuser .*$`).FindString(out)
	h.must(start+"\nredis-cli -p 7000 GET k", "kept")
	h.mustFail(start, "in use")
}
