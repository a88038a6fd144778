package secretargs

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func lookupIn(variables []string) func(string) string {
	return func(name string) string {
		for _, assignment := range variables {
			if value, ok := strings.CutPrefix(assignment, name+"="); ok {
				return value
			}
		}
		return ""
	}
}

// TestHide: the secrets must be hidden, and Reveal must bring back every byte. In want, * stands for the placeholder.
func TestHide(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"node.conf --port 1 --cluster-secret-file f":       "node.conf --port 1 --cluster-secret-file f",
		"--requirepass s --port 1 --cluster-secret=s=\xff": "--requirepass * --port 1 --cluster-secret=*",
		"--requirepass --s --masterauth s":                 "--requirepass * --masterauth *",
		"--rename-command-override --requirepass s":        "--rename-command-override * *",
		"--user u on >s --rename-command CONFIG s --dir d": "--user * * * --rename-command * * --dir d",
		"--sentinel-password s --tls-key-file-pass=s":      "--sentinel-password * --tls-key-file-pass=*",
		"dev --nodes 3 -- --requirepass s":                 "dev --nodes 3 -- --requirepass *",
		"top --pass s --tls -a s":                          "top --pass * --tls -a *",
		"top -as -a=s --pass=s":                            "top * * --pass=*",
		"import --from=redis://:s@h --to redis://s@h":      "import --from=* --to *",
		"status -uredis://u:s@h":                           "status *",
		"cli CONFIG SET requirepass s":                     "cli * * * *",
	} {
		args := strings.Split(line, " ")
		shown, variables := Hide(args)
		if got := strings.ReplaceAll(strings.Join(shown, " "), placeholder, "*"); got != want {
			t.Errorf("%q is shown as %q, want %q", line, got, want)
		}
		if got, err := Reveal(shown, lookupIn(variables)); err != nil || !slices.Equal(got, args) {
			t.Errorf("%q is revealed as %q (error %v)", line, got, err)
		}
	}
}

// TestCopiedCommandLine: the placeholder must never become a password.
func TestCopiedCommandLine(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"--requirepass", "s"}, {"--requirepass=s"}} {
		shown, _ := Hide(args)
		if _, err := Reveal(shown, lookupIn(nil)); !errors.Is(err, errCopied) {
			t.Errorf("%q: got the error %v", shown, err)
		}
	}
}
