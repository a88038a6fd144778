package main

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
)

// output returns what the program prints for a short run at the newest level.
func output(t *testing.T, seed uint64, shown span) string {
	t.Helper()
	var out strings.Builder
	err := run(options{entries: 1500, seed: seed, levels: []uint64{fsm.NewestLevel}, shown: shown}, &out)
	if err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// totals returns the words of the last line that have digests.
func totals(t *testing.T, output string) []string {
	t.Helper()
	_, line, _ := strings.Cut(output, " total ")
	words := strings.Fields(line)
	if len(words) != int(topicCount) {
		t.Fatalf("the output does not end with a digest for each topic:\n%s", output)
	}
	return words
}

// TestTemplatesAreCommands finds mistakes in the templates. A run would skip such a template, as if its command came in a later version.
func TestTemplatesAreCommands(t *testing.T) {
	table, err := newCommandTable()
	if err != nil {
		t.Fatal(err)
	}
	for _, template := range slices.Concat(writeTemplates(), readTemplates(), slices.Concat(largeScenarios()...)) {
		args := bytes.Fields([]byte(template))
		for name := range bytes.SplitSeq(args[0], []byte("|")) {
			args[0] = name
			if _, found := table.Lookup(args); found != command.Found {
				t.Errorf("%s: there is no such command, or it takes other arguments", template)
			}
		}
	}
}

func TestDigests(t *testing.T) {
	first := output(t, 1, span{})

	t.Run("the same seed gives the same digests", func(t *testing.T) {
		again := output(t, 1, span{})
		if again != first {
			t.Errorf("the first run printed\n%s\nand the second\n%s", first, again)
		}
	})

	t.Run("another seed changes every digest", func(t *testing.T) {
		for _, word := range totals(t, output(t, 2, span{})) {
			if strings.Contains(first, word) {
				t.Errorf("both seeds give %s", word)
			}
		}
	})

	t.Run("every topic has data", func(t *testing.T) {
		shown := output(t, 1, span{1, 1500})
		for _, observation := range []string{
			` items entry `, ` replies reply "`, ` snapshots snapshot nil "REDIS`, ` replicas stream `, `SELECT\r\n`, ` feed frames `,
			` moves step `, `redraft-move-take`, ` calls applied `,
		} {
			if !strings.Contains(shown, observation) {
				t.Errorf("no observation contains %s", observation)
			}
		}
		episodeLine, _, _ := strings.Cut(first, "\n")
		if !strings.HasSuffix(shown, episodeLine+"\n") {
			t.Error("showing the observations has changed the digests")
		}
	})
}
