//go:build linux

package operations

import (
	"regexp"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// pageStep is a block of commands on a page such as docs/tutorial.md.
type pageStep struct {
	page    string
	heading string   // the heading of its section, without the # signs
	where   string   // its first line, which names the hosts
	script  string   // the whole block
	output  []string // the texts that the page shows as its output; nil if it shows none
}

// pageSteps returns the blocks in the sections whose headings begin with one of the prefixes, in the order of the prefixes.
func pageSteps(t *harness.T, page string, prefixes ...string) []pageStep {
	t.Helper()
	var all, chosen []pageStep
	heading := ""
	exports := "" // each step has a shell of its own, but the reader keeps one
	export := regexp.MustCompile(`(?m)^export .*\n`)
	parts := regexp.MustCompile("(?ms)^##+ ([^\n]*)$|^```(sh|text)\n(.*?)^```$")
	for _, m := range parts.FindAllStringSubmatch(t.ReadRepository(page), -1) {
		switch m[2] {
		case "sh":
			where, _, _ := strings.Cut(m[3], "\n")
			all = append(all, pageStep{page: page, heading: heading, where: where, script: exports + m[3]})
			exports += export.FindString(m[3])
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
			t.Fatalf("%s has no commands under %q", page, prefix)
		}
	}
	return chosen
}

// runOn runs the step on each host that it names. A step whose output the page shows is repeated until it has that output, as a reader
// would do. Any other step must succeed at once.
func (s pageStep) runOn(t *harness.T, hosts []*host) {
	t.Helper()
	hosts = slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool {
		return s.where != "# on all hosts" && !strings.Contains(s.where, h.addr)
	})
	if len(hosts) == 0 {
		t.Fatalf("this block names no host:\n%s", s.script)
	}
	for _, h := range hosts {
		if s.output == nil {
			if out := h.must(s.script); strings.Contains(s.script, "--safe-to-stop") && !strings.Contains(out, "SAFE TO STOP") {
				t.Fatalf("the node was not stopped:\n%s", out) // the shell continues after a failure before &&
			}
			continue
		}
		redistest.Eventually(t, "the output of this block on "+h.addr+":\n"+s.script, func() error {
			out, _ := h.run(s.script)
			return hasInOrder(out, s.output)
		})
	}
}
