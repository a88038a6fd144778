package policy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// TestConsensusPage: the tests and files that docs/internals/consensus.md names must exist, and the page must have all rules.
func TestConsensusPage(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(repository, "docs/internals/consensus.md"))
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	var tests strings.Builder
	for _, dir := range []string{"cluster", "fsm", "server", "cmd/redraft"} {
		err := filepath.WalkDir(filepath.Join(repository, dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, "_test.go") {
				return err
			}
			b, err := os.ReadFile(path)
			tests.Write(b)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	named := regexp.MustCompile(`\bTest[A-Z]\w+`).FindAllString(page, -1)
	for _, name := range named {
		if !strings.Contains(tests.String(), "func "+name+"(") {
			t.Errorf("docs/internals/consensus.md names the test %s, which does not exist", name)
		}
	}
	for _, name := range regexp.MustCompile(`\b(?:cluster|server|cmd/redraft|fsm)/[\w/]+\.go\b`).FindAllString(page, -1) {
		if _, err := os.Stat(filepath.Join(repository, name)); err != nil {
			t.Errorf("docs/internals/consensus.md names the file %s, which does not exist", name)
		}
	}
	for rule := 1; rule <= 19; rule++ {
		if !regexp.MustCompile(`(?m)^\*\*` + regexp.QuoteMeta(strconv.Itoa(rule)) + `\. `).MatchString(page) {
			t.Errorf("docs/internals/consensus.md lacks rule %d", rule)
		}
	}
}
