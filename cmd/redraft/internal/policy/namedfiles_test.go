package policy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestNamedFiles: the Go files that docs and comments mention must exist. They are named by their path in the repository, or
// relative to the file that mentions them.
func TestNamedFiles(t *testing.T) {
	named := regexp.MustCompile(`[\w./-]*\w\.go\b`)
	exists := func(path string) bool {
		_, err := os.Stat(path)
		return err == nil
	}
	err := filepath.WalkDir(repository, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".") && d.Name() != ".."):
			return fs.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, ".md"):
			return nil
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for i, line := range strings.Split(string(text), "\n") {
			if strings.HasSuffix(path, ".go") {
				_, line, _ = strings.Cut(line, "// ")
			}
			if !strings.Contains(line, ".go") {
				continue // the regular expression is slow
			}
			for _, name := range named.FindAllString(line, -1) {
				if !exists(filepath.Join(repository, name)) && !exists(filepath.Join(filepath.Dir(path), name)) {
					t.Errorf("%s:%d mentions %s, which does not exist", strings.TrimPrefix(path, repository+"/"), i+1, name)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
