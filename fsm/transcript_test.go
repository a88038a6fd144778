package fsm_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestTranscripts runs the transcripts in testdata on a machine, and compares the replies.
func TestTranscripts(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) { runTranscript(t, file) })
	}
}

func runTranscript(t *testing.T, file string) {
	machinetest.RunTranscript(t, file, func(l *machinetest.Log, out *reply.Recorder, words []string) { l.Do(out, words...) })
}
