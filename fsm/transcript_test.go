package fsm

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/transcript"
)

var rewrite = flag.Bool("rewrite", false, "write the replies of the machine into the transcripts")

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
	runTranscriptWith(t, file, func(l partsLog, out *reply.Recorder, words []string) { l.do(out, words...) })
}

// runTranscriptWith runs each command of a transcript with do.
func runTranscriptWith(t *testing.T, file string, do typeCheck) {
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	steps, err := transcript.Parse(f)
	f.Close()
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel)) // as in a new cluster
	for i := range steps {
		s := &steps[i]
		l.stamp += s.Advance.Milliseconds()
		if s.Args == nil {
			continue
		}
		out := reply.Recorder{Protocol3: strings.HasSuffix(file, "_resp3.txt")}
		do(partsLog{l}, &out, s.Args)
		if !out.Complete() {
			t.Errorf("%s:%d: %q: the reply is incomplete:\n%s", file, s.Line, s.Args, out.String())
		}
		if got := out.String(); got != s.Want {
			if *rewrite {
				s.Want = got
				continue
			}
			t.Errorf("%s:%d: %q: got\n%swant\n%s", file, s.Line, s.Args, got, s.Want)
		}
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(transcript.Format(steps)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	l.check()
}
