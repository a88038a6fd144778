package versions

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/transcript"
)

var record = flag.Bool("record", false, "TestTranscriptsReference writes the replies of the real servers into the transcripts")

// as86 are the flags of a node that answers as Redis 8.6.
var as86 = []string{"--redis-version", "8.6", "--enable-debug-command", "yes"}

// A recording is a transcript with the replies of a real server. It runs on one connection to a new server. The connection uses RESP2, or
// RESP3 if the name of the file ends in _resp3.txt.
type recording struct {
	path   string
	server redistest.Reference // the name of the file's directory
}

// eachRecording runs a test for each transcript in testdata. runner is one of the harness's runners.
func eachRecording(t *testing.T, runner func(*testing.T, func(*harness.T)), test func(*harness.T, recording)) {
	t.Parallel()
	paths, err := filepath.Glob("testdata/*/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	for _, path := range paths {
		r := recording{path, redistest.Reference(filepath.Base(filepath.Dir(path)))}
		t.Run(string(r.server)+"-"+strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			runner(t, func(t *harness.T) { test(t, r) })
		})
	}
}

// play sends the commands to a server, and calls differs for each reply that is not the recorded one.
func (r recording) play(t *harness.T, p *harness.Node, differs func(s *transcript.Step, got string)) []transcript.Step {
	text, err := os.ReadFile(r.path)
	if err != nil {
		t.Fatal(err)
	}
	steps, err := transcript.Parse(strings.NewReader(string(text)))
	if err != nil {
		t.Fatalf("%s: %v", r.path, err)
	}
	protocol := 2
	if strings.HasSuffix(r.path, "_resp3.txt") {
		protocol = 3
	}
	wire := t.DialWire(p.Addr, protocol)
	for i, s := range steps {
		if s.Args == nil {
			time.Sleep(s.Advance + s.Advance/5) // the leader's clock may be up to a tenth slower
		} else if got := wire.Do(s.Args...); got != s.Want {
			differs(&steps[i], got)
		}
	}
	return steps
}

// check fails the test unless a server gives the recorded replies.
func (r recording) check(t *harness.T, p *harness.Node) {
	r.play(t, p, func(s *transcript.Step, got string) {
		t.Errorf("%s:%d: %q: got\n%swant\n%s", r.path, s.Line, s.Args, got, s.Want)
	})
}

// TestTranscriptsReference shows that the transcripts have the replies of the real servers.
func TestTranscriptsReference(t *testing.T) {
	eachRecording(t, harness.Loopback, func(t *harness.T, r recording) {
		p := t.StartReference(r.server)
		if !*record {
			r.check(t, p)
			return
		}
		steps := r.play(t, p, func(s *transcript.Step, got string) { s.Want = got })
		if err := os.WriteFile(r.path, []byte(transcript.Format(steps)), 0o644); err != nil {
			t.Fatal(err)
		}
	})
}

// TestTranscriptsNode runs the transcripts on a single node.
func TestTranscriptsNode(t *testing.T) {
	eachRecording(t, harness.AlwaysSimulated, func(t *harness.T, r recording) { r.check(t, t.NewNode("node", as86...).Start().Ready()) })
}

// TestTranscriptsFollower runs the transcripts at a follower. Afterwards all nodes must have the same data.
func TestTranscriptsFollower(t *testing.T) {
	eachRecording(t, harness.AlwaysSimulated, func(t *harness.T, r recording) {
		nodes := t.StartCluster(3, as86...)
		r.check(t, nodes[(harness.Leader(t, nodes)+1)%len(nodes)])
		harness.Agree(t, nodes)
	})
}
