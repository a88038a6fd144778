package clients

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/transcript"
)

// conversation is a connection over which transcripts are run.
type conversation struct {
	protocol int
	talk     *harness.Wire
	// without has the names of the transcripts to skip, with the reasons.
	without map[string]string
	// before is called before each command that may be disturbed; it may be nil.
	before func(line int)
}

// transcripts reads the transcripts of package fsm, by file name.
func transcripts(t *harness.T) map[string][]transcript.Step {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(harness.Repository, "fsm", "testdata", "*.txt"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no transcripts: %v", err)
	}
	files := map[string][]transcript.Step{}
	for _, path := range paths {
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		files[filepath.Base(path)], err = transcript.Parse(f)
		_ = f.Close()
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
	}
	return files
}

// attempts is how many times a transcript is tried. Short deadlines pass in real time here, and on a busy machine a key may expire before
// the next command.
const attempts = 20

// run runs all transcripts as subtests.
func (c *conversation) run(t *harness.T) {
	for name, steps := range transcripts(t) {
		t.Run(strings.TrimSuffix(name, ".txt"), func(t *harness.T) {
			if reason, out := c.without[name]; out {
				t.Logf("skipped: %s", reason)
				return
			}
			c.talk.T = t
			for i := 1; ; i++ {
				line, timed, err := c.attempt(steps)
				if err == nil {
					return
				}
				if !timed || i == attempts {
					t.Fatalf("%s:%d: %v", name, line, err)
				}
				t.Logf("%s:%d: trying again, because the commands may have been too slow: %v", name, line, err)
			}
		})
	}
}

// attempt runs a transcript up to the first unexpected reply. timed reports whether the result of that command depends on time.
func (c *conversation) attempt(steps []transcript.Step) (line int, timed bool, err error) {
	for _, words := range [][]string{{"SELECT", "0"}, {"FLUSHALL"}} {
		if got := c.retry(words); got != "+OK\n" {
			return 0, false, fmt.Errorf("%q: %s", words, got)
		}
	}
	for i, s := range steps {
		if s.Advance > 0 {
			time.Sleep(s.Advance + s.Advance/5) // the leader's clock may be up to a tenth slower
		}
		if s.Args == nil {
			continue
		}
		timed := timeCounts(steps, i)
		if c.before != nil && !timed {
			c.before(s.Line)
		}
		got := c.retry(s.Args)
		want := asProtocol(s.Want, c.protocol)
		nested := c.protocol == 3 && makesPairs(s.Args) && flat(got) == flat(want)
		places := c.protocol == 3 && showsPlaces(s.Args) && numbers(got) == numbers(want)
		if got != want && !nested && !places {
			return s.Line, timed, fmt.Errorf("%q: got\n%swant\n%s", s.Args, got, want)
		}
	}
	return 0, false, nil
}

// makesPairs reports whether a command returns pairs. These are nested arrays in RESP3, and a flat array in RESP2.
func makesPairs(words []string) bool {
	name := strings.ToUpper(words[0])
	return slices.Contains([]string{"HRANDFIELD", "ZPOPMIN", "ZPOPMAX", "XREAD", "XREADGROUP"}, name) ||
		slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, "WITHSCORES") })
}

// showsPlaces reports whether a command returns coordinates. These are doubles in RESP3, and strings in RESP2.
func showsPlaces(words []string) bool {
	return strings.EqualFold(words[0], "GEOPOS") ||
		slices.ContainsFunc(words, func(w string) bool { return strings.EqualFold(w, "WITHCOORD") })
}

// numbers returns a reply in which all numbers have the form of doubles, including those that are strings.
func numbers(reply string) string {
	lines := strings.Split(reply, "\n")
	for i, line := range lines {
		text := strings.TrimLeft(line, " ")
		if f, err := strconv.ParseFloat(strings.Trim(text, `,"`), 64); err == nil {
			lines[i] = line[:len(line)-len(text)] + "," + strconv.FormatFloat(f, 'g', -1, 64)
		}
	}
	return strings.Join(lines, "\n")
}

// retry sends a command until a leader executes it. The errors that it ignores guarantee that the command was not applied.
func (c *conversation) retry(words []string) string {
	for deadline := time.Now().Add(redistest.Timeout); ; time.Sleep(time.Millisecond) {
		got := c.talk.Do(words...)
		again := strings.HasPrefix(got, "-CLUSTERDOWN") || strings.HasPrefix(got, "-TRYAGAIN")
		if !again || c.before == nil || time.Now().After(deadline) {
			return got
		}
	}
}

// timeCounts reports whether a step is close to a step that waits or reads a TTL.
func timeCounts(steps []transcript.Step, at int) bool {
	const near = 8
	for i := max(0, at-1); i < min(len(steps), at+near); i++ {
		s := steps[i]
		if s.Advance > 0 || len(s.Args) > 0 && strings.HasSuffix(strings.ToUpper(s.Args[0]), "TTL") {
			return true
		}
	}
	return false
}

// TestTranscriptsRedis runs the transcripts on redis-server, which shows that the expected replies are those of Redis.
func TestTranscriptsRedis(t *testing.T) { harness.Loopback(t, testTranscriptsRedis) }

func testTranscriptsRedis(t *harness.T) {
	harness.RequirePrograms(t, "redis-server")
	path, err := exec.LookPath("redis-server")
	if err != nil {
		t.Fatal(err)
	}
	p := t.NewNode("redis")
	p.Bin = path
	p.Args = []string{"--port", p.Port(), "--save", "", "--dir", t.TempDir()}
	p.Start().Ready()
	without := map[string]string{
		"hash_field_expiry.txt": "redis-server 7.0.15 does not have the commands for the expiry of fields, which are from 7.4 and 8.0",
	}
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", protocol), func(t *harness.T) {
			(&conversation{protocol: protocol, talk: t.DialWire(p.Addr, protocol), without: without}).run(t)
		})
	}
}

// TestTranscriptsNode runs the transcripts on a single node.
func TestTranscriptsNode(t *testing.T) { harness.Simulated(t, testTranscriptsNode) }

func testTranscriptsNode(t *harness.T) {
	p := t.NewNode("node").Start().Ready()
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", protocol), func(t *harness.T) {
			(&conversation{protocol: protocol, talk: t.DialWire(p.Addr, protocol)}).run(t)
		})
	}
}

// TestTranscriptsCluster runs the transcripts on a follower, while leadership is transferred again and again.
func TestTranscriptsCluster(t *testing.T) { harness.Simulated(t, testTranscriptsCluster) }

func testTranscriptsCluster(t *harness.T) {
	nodes := t.StartCluster(3)
	ids := map[string]string{}
	for _, p := range nodes {
		id, err := p.Status("node_id")
		if err != nil {
			t.Fatal(err)
		}
		ids[p.Addr] = id
	}
	lead := harness.Leader(t, nodes)
	others := []*harness.Node{nodes[lead], nodes[(lead+1)%3]}
	follower := nodes[(lead+2)%3]
	asked, changes := 0, 0
	without := map[string]string{
		"hyperloglog_count.txt": "a change of leader may prevent that PFCOUNT stores its result; the replies are correct nevertheless",
	}
	c := &conversation{protocol: 2, talk: t.DialWire(follower.Addr, 2), without: without}
	c.before = func(int) {
		asked++
		if asked%12 != 0 {
			return
		}
		redistest.Eventually(c.talk.T, "a transfer of leadership", func() error { return transferLeadership(nodes, ids, others) })
		changes++
	}
	c.run(t)
	if changes < 5 {
		t.Errorf("leadership was transferred only %d times, want at least 5", changes)
	}
	t.Logf("leadership was transferred %d times", changes)
	harness.Agree(t, nodes)
}

// transferLeadership transfers the leadership to the first node in to that is not already the leader.
func transferLeadership(nodes []*harness.Node, ids map[string]string, to []*harness.Node) error {
	for _, p := range nodes {
		if state, err := p.Status("state"); err != nil || state != "leader" {
			continue
		}
		target := to[0]
		if target == p {
			target = to[1]
		}
		_, err := p.Ask("RAFT", "TRANSFER", ids[target.Addr])
		return err
	}
	return errors.New("no node reports that it is the leader")
}

// asProtocol converts the expected reply of a transcript to the form that it has in the given protocol.
func asProtocol(want string, protocol int) string {
	lines := strings.SplitAfter(want, "\n")
	for i, line := range lines {
		text := strings.TrimLeft(line, " ")
		if text == "" {
			continue
		}
		indent := line[:len(line)-len(text)]
		rest := strings.TrimSuffix(text[1:], "\n")
		switch kind := text[0]; {
		case protocol == 3 && strings.HasPrefix(text, "*_"):
			text = "_\n"
		case protocol == 3:
		case kind == '%':
			n, _ := strconv.Atoi(rest)
			text = fmt.Sprintf("*%d\n", 2*n)
		case kind == '~':
			text = "*" + rest + "\n"
		case kind == ',' || kind == '(':
			text = strconv.Quote(rest) + "\n"
		case text == "#t\n":
			text = ":1\n"
		case text == "#f\n":
			text = ":0\n"
		case kind == '=':
			_, quoted, _ := strings.Cut(rest, ":")
			text = quoted + "\n"
		}
		lines[i] = indent + text
	}
	return strings.Join(lines, "")
}

// flat returns a reply without its aggregates. RESP3 nests some replies that are flat arrays in RESP2.
func flat(reply string) string {
	var b strings.Builder
	for line := range strings.SplitSeq(reply, "\n") {
		if text := strings.TrimLeft(line, " "); text != "" && !strings.ContainsRune("*%~>", rune(text[0])) {
			b.WriteString(text + "\n")
		}
	}
	return b.String()
}
