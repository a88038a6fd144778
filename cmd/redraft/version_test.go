package main

import (
	"os"
	"strings"
	"testing"
)

// TestVersion: the program must have the newest version of the changelog, after which make dist names its files.
func TestVersion(t *testing.T) {
	changelog, err := os.ReadFile("../../docs/changelog.md")
	_, newest, _ := strings.Cut(string(changelog), "\n## ")
	newest, _, _ = strings.Cut(newest, "\n")
	if strings.TrimSuffix(version, "-dev") != newest {
		t.Errorf("the version is %s, and the changelog begins with %q (%v)", version, newest, err)
	}
	for _, arg := range []string{"version", "--version", "-v"} {
		if out, _ := printed(t, arg); !strings.HasPrefix(out, "redraft "+version+" (") {
			t.Errorf("redraft %s prints %q", arg, out)
		}
	}
}
