package machinetest

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/transcript"
)

// Rewrite holds the value of the -rewrite flag.
var Rewrite = flag.Bool("rewrite", false, "write the replies of the machine into the transcripts")

// RunTranscript passes each command of a transcript to runner, and compares the replies with the transcript.
func RunTranscript(t *testing.T, file string, runner Runner) {
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	steps, err := transcript.Parse(f)
	_ = f.Close()
	if err != nil {
		t.Fatalf("%s: %v", file, err)
	}
	l := NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel)) // as in a new cluster
	for i := range steps {
		s := &steps[i]
		l.Stamp += s.Advance.Milliseconds()
		if s.Args == nil {
			continue
		}
		out := reply.Recorder{Protocol3: strings.HasSuffix(file, "_resp3.txt")}
		runner(l, &out, s.Args)
		if !out.Complete() {
			t.Errorf("%s:%d: %q: the reply is incomplete:\n%s", file, s.Line, s.Args, out.String())
		}
		if got := out.String(); got != s.Want {
			if *Rewrite {
				s.Want = got
				continue
			}
			t.Errorf("%s:%d: %q: got\n%swant\n%s", file, s.Line, s.Args, got, s.Want)
		}
	}
	if *Rewrite {
		if err := os.WriteFile(file, []byte(transcript.Format(steps)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	l.Check()
}

// A Runner runs one command of a transcript on l and writes the reply to out. It may check some property before and after the command.
type Runner func(l *Log, out *reply.Recorder, words []string)
