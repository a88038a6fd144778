package policy

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// fakeFuzzer takes the place of go test. Its first $FAILURES calls print $OUTPUT and fail.
const fakeFuzzer = `echo >>"$CALLS"; [ "$(wc -l <"$CALLS")" -gt "$FAILURES" ] || { echo "$OUTPUT"; exit 1; }`

// TestFuzzScript: .ci/fuzz repeats a target only if the fuzzer took the end of its time for an error, and not for ever.
func TestFuzzScript(t *testing.T) {
	t.Parallel()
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
			cmd := exec.Command(filepath.Join(repository, ".ci/fuzz"), "sh", "-c", fakeFuzzer)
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
