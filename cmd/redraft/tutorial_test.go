package main

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// tutorialStep is a block of commands in docs/tutorial.md.
type tutorialStep struct {
	heading string   // of its section, without the # signs
	where   string   // its first line, which names the hosts
	script  string   // the whole block
	output  []string // the texts that the page shows as its output; nil if it shows none
}

// tutorialSteps returns the blocks in the sections whose headings begin with one of the prefixes, in the order of the prefixes.
func tutorialSteps(t *testing.T, prefixes ...string) []tutorialStep {
	t.Helper()
	var all, chosen []tutorialStep
	heading := ""
	parts := regexp.MustCompile("(?ms)^##+ ([^\n]*)$|^```(sh|text)\n(.*?)^```$")
	for _, m := range parts.FindAllStringSubmatch(readRepository(t, "docs/tutorial.md"), -1) {
		switch m[2] {
		case "sh":
			where, _, _ := strings.Cut(m[3], "\n")
			all = append(all, tutorialStep{heading: heading, where: where, script: m[3]})
		case "text":
			all[len(all)-1].output = strings.FieldsFunc(m[3], func(r rune) bool { return r == '\n' || r == '…' })
		default:
			heading = m[1]
		}
	}
	for _, prefix := range prefixes {
		before := len(chosen)
		for _, s := range all {
			if strings.HasPrefix(s.heading, prefix) {
				chosen = append(chosen, s)
			}
		}
		if len(chosen) == before {
			t.Fatalf("the tutorial has no commands under %q", prefix)
		}
	}
	return chosen
}

// runOn runs the step on each host that it names. A step whose output the page shows is repeated until it has that output, as a reader would
// do it. Any other step must succeed at once.
func (s tutorialStep) runOn(t *testing.T, hosts []*host) {
	t.Helper()
	hosts = slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool { return s.where != "# on all hosts" && !strings.Contains(s.where, h.addr) })
	if len(hosts) == 0 {
		t.Fatalf("this block names no host:\n%s", s.script)
	}
	for _, h := range hosts {
		if s.output == nil {
			h.must(s.script)
			continue
		}
		eventually(t, "the output of this block on "+h.addr+":\n"+s.script, func() error {
			out, _ := h.run(s.script)
			return hasInOrder(out, s.output)
		})
	}
}

// TestOperationsTutorial runs the commands of docs/tutorial.md on three hosts: with the sample configuration, and with that of Debian's Redis.
func TestOperationsTutorial(t *testing.T) {
	operationsOnly(t)
	requirePrograms(t, "make", "ss", "redis-server") // the last for its configuration file
	bin := t.TempDir()
	var building sync.Mutex
	build := func(t *testing.T, hosts []*host) { // all hosts have the same bin/, so only the first `make` has work to do
		building.Lock()
		defer building.Unlock()
		for _, h := range hosts {
			h.must("mkdir -p bin; mount --bind " + bin + " bin")
		}
		for _, s := range tutorialSteps(t, "1.") {
			s.runOn(t, hosts)
		}
	}
	for name, sections := range map[string][]string{
		"sample": {"2.", "3.", "4.", "5.", "6.", "7.", "Without questions"},
		"Debian": {"2.", "With the redis.conf of Debian", "3.", "4.", "5.", "6.", "7."},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			hosts := newHosts(t, 3)
			build(t, hosts)
			for _, s := range tutorialSteps(t, sections...) {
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
func TestOperationsInstallServer(t *testing.T) {
	operationsOnly(t)
	h := newHosts(t, 1)[0]
	h.must("install " + program + " /usr/local/bin/redraft")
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

	h.must("systemctl stop redraft@7000; rmdir /run/systemd/system")
	out := h.must(script+"--yes --port 7000", "systemd does not run")
	start := regexp.MustCompile(`(?m)^    runuser .*$`).FindString(out)
	h.must(start+"\nredis-cli -p 7000 GET k", "kept")
	h.mustFail(start, "in use")
}
