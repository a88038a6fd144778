package policy

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// fakeFuzzer takes the place of go test. Its first $FAILURES calls print $OUTPUT and fail.
const fakeFuzzer = `echo >>"$CALLS"; [ "$(wc -l <"$CALLS")" -gt "$FAILURES" ] || { echo "$OUTPUT"; exit 1; }`

// fuzzScript returns the path of .ci/fuzz, which runs the targets of the repository that it is in. It starts several processes for each
// target, so without REDRAFT_NIGHTLY=1 it gets a repository with only one target in each top directory.
func fuzzScript(t *testing.T) string {
	t.Helper()
	scripts, err := filepath.Abs(filepath.Join(repository, ".ci"))
	if err != nil {
		t.Fatal(err)
	}
	if os.Getenv("REDRAFT_NIGHTLY") == "1" {
		return filepath.Join(scripts, "fuzz")
	}
	files := fstest.MapFS{}
	for _, dir := range []string{"cluster", "cmd", "fsm", "server", "snapshot"} {
		files[dir+"/fuzz_test.go"] = &fstest.MapFile{Data: []byte("func FuzzParse(f *testing.F) {}\n")}
	}
	files[".ci/fuzz"] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte(filepath.Join(scripts, "fuzz"))}
	root := t.TempDir()
	err = os.CopyFS(root, files)
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, ".ci/fuzz")
}

// TestFuzzScript: .ci/fuzz repeats a target only if the fuzzer took the end of its time for an error, and not for ever.
func TestFuzzScript(t *testing.T) {
	t.Parallel()
	script := fuzzScript(t)
	const timeUp = "    context deadline exceeded"
	for _, c := range []struct {
		name, output, failures string
		runs                   int // of the first target
		passes                 bool
	}{
		{"time is up once", timeUp, "1", 2, true},
		{"time is up every time", timeUp, "4", 3, false},
		{"failing input", timeUp + "\n    Failing input written to testdata", "1", 1, false},
		{"other error", "build failed", "1", 1, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			cmd := exec.Command(script, "sh", "-c", fakeFuzzer)
			cmd.Env = append(cmd.Environ(), "CALLS="+filepath.Join(t.TempDir(), "calls"), "FAILURES="+c.failures, "OUTPUT="+c.output)
			out, err := cmd.CombinedOutput()
			first, _, _ := strings.Cut(string(out), "\n")
			if runs := strings.Count(string(out), first+"\n"); runs != c.runs || (err == nil) != c.passes {
				t.Errorf("%d runs and error %v, want %d runs and success %t:\n%s", runs, err, c.runs, c.passes, out)
			}
			if strings.Count(string(out), "fuzz ./") <= c.runs {
				t.Errorf("the other targets did not run:\n%s", out)
			}
		})
	}
}
