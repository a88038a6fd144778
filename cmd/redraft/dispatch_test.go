package main

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cmdline"
)

// inDirWith changes to a new directory that has these files.
func inDirWith(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

// TestMistakes: the error must say what the user may have meant, and must not echo a password.
func TestMistakes(t *testing.T) {
	inDirWith(t, map[string]string{"typo": "requirpass sesame", "flag": "restore x", "dashes": "--port 1", "bare": "port"})
	for line, want := range map[string]string{
		"pnig":                       "did you mean ping?",
		"pnig -a sesame":             "did you mean ping?",
		"pnig -h 127.0.0.1":          "did you mean ping?",
		"bakup file.rdb":             "did you mean backup?",
		"backup.conf":                "`redraft help` lists",
		"redis://:sesame@127.0.0.1":  "neither a file nor a subcommand",
		"--port 1 ping":              "has to be the first argument",
		"-asesame ping":              "a subcommand comes before its flags",
		"-h 127.0.0.1 ping":          "a subcommand comes before its flags",
		"-port 1":                    "did you mean --port?",
		"--requirpass sesame":        "did you mean --requirepass?",
		"--check_config":             "did you mean --check-config?",
		"typo":                       "did you mean requirepass?",
		"flag":                       "for the command line only",
		"dashes":                     "has no dashes",
		"bare":                       "needs a value",
		"restore --to-lates":         "did you mean --to-latest?",
		"recover --prot 1":           "did you mean --port?",
		"help maxmemroy":             "did you mean maxmemory?",
		"completion bsah":            "did you mean bash?",
		"undo":                       "`redraft export --dir DIR --before-flush last before.rdb`",
		"help undo":                  "`redraft export --dir DIR --before-flush last before.rdb`",
		"shard -a sesame":            "`redraft spread`",
		"join 127.0.0.1:7001":        "--join HOST:PORT",
		"member add 127.0.0.1:7004":  "--join HOST:PORT",
		"help member add":            "--join HOST:PORT",
		"[::1]:7001":                 "`redraft status [::1]:7001`",
		"user:sesame@127.0.0.1:7001": "`redraft help` lists",
		"ping -h -a sesame":          "want a host",
	} {
		_, got, _ := execute(strings.Fields(line)...)
		if !strings.Contains(got, want) || strings.Contains(got, "sesame") {
			t.Errorf("redraft %s: %s; want %s", line, got, want)
		}
	}
}

func TestFileNamedLikeSubcommand(t *testing.T) {
	inDirWith(t, map[string]string{"completion": "port 7000", "check": "port 7000", "version": "", "man": ".TH REDRAFT 1"})
	for line, want := range map[string]bool{"completion": true, "completion --port 1": true, "completion bash": false,
		"completion --help": false, "check": false, "version": false, "version --port 1": false, "man": false} {
		got := false
		program := newProgram()
		program.Stdout, program.Stderr = io.Discard, io.Discard
		program.RunNode = func(*cmdline.Line) error {
			got = true
			return nil
		}
		program.Main(strings.Fields(line))
		if got != want {
			t.Errorf("redraft %s runs a node: %v, want %v", line, got, want)
		}
	}
	if out, _ := printed(t, "completion", "--check-config"); !strings.Contains(out, "port 7000") {
		t.Errorf("the file was not read: %s", out)
	}
}
