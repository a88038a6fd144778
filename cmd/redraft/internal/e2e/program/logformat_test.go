package program

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// A jsonLine is a line of a log with log-format json.
type jsonLine struct {
	Pid                             int
	Role, Timestamp, Level, Message string

	// Only `redraft dev` writes these fields.
	Process, Node string
	Port          int
	NodePid       int `json:"node_pid"`
}

// parseLog returns the lines of a log. Each must be a JSON object with the fields that Valkey writes.
func parseLog(t *harness.T, text string) (lines []jsonLine) {
	t.Helper()
	for line := range strings.Lines(text) {
		var l jsonLine
		err := json.Unmarshal([]byte(line), &l)
		if err != nil || l.Pid == 0 || slices.Contains([]string{l.Role, l.Timestamp, l.Level, l.Message}, "") {
			t.Fatalf("%q is not a line of a JSON log: %v", line, err)
		}
		lines = append(lines, l)
	}
	return lines
}

// findLine returns the first line whose message contains text.
func findLine(t *harness.T, lines []jsonLine, text string) jsonLine {
	t.Helper()
	i := slices.IndexFunc(lines, func(l jsonLine) bool { return strings.Contains(l.Message, text) })
	if i < 0 {
		t.Fatalf("no message contains %q: %+v", text, lines)
	}
	return lines[i]
}

// TestLogFormat: all lines must be JSON, including those of the libraries and of scripts. CONFIG SET must change the format at once.
func TestLogFormat(t *testing.T) { harness.Simulated(t, testLogFormat) }

func testLogFormat(t *harness.T) {
	p := t.NewNode("node", "--log-format", "json", "--loglevel", "debug", "--hz", "50").Start().Ready()
	say := func(text string) { p.Must("EVAL", "redis.log(redis.LOG_WARNING, ARGV[1])", "0", text) }
	say("quote \" and \xff")
	p.AwaitOutput("quote ", 1)
	lines := parseLog(t, p.LogText())
	findLine(t, lines, "raft: ")
	findLine(t, lines, "some directives of the configuration have no effect")
	if first, last := findLine(t, lines, "redraft is starting"), lines[len(lines)-1]; first.Role != "replica" || last.Role != "primary" {
		t.Errorf("the role must follow the leadership: %+v, then %+v", first, last)
	}

	for _, test := range []struct{ format, timestamp, want string }{
		{"legacy", "legacy", `\d+:M \d\d \w{3} \d{4} [\d:.]{12} [#*] `},
		{"logfmt", "milliseconds", `time=\d+ level=\w+ msg=`},
	} {
		p.Must("CONFIG", "SET", "log-format", test.format, "log-timestamp-format", test.timestamp)
		say("now-" + test.format)
		p.AwaitOutput("now-"+test.format, 1)
		if !regexp.MustCompile(`(?m)^` + test.want + `.*now-` + test.format).MatchString(p.LogText()) {
			t.Errorf("no line has the format %s:\n%s", test.format, p.LogText())
		}
	}
}

// TestStartErrorsInJSON: the error with which a node exits must follow log-format, however early it occurs.
func TestStartErrorsInJSON(t *testing.T) { harness.Simulated(t, testStartErrorsInJSON) }

func testStartErrorsInJSON(t *harness.T) {
	running := t.NewNode("running").Start().Ready()
	missing := filepath.Join(t.TempDir(), "missing", "file")
	for want, args := range map[string][]string{
		"neither a file": {missing},
		"--no-such":      {"--no-such", "--port", "x"},
		"logfile":        {"--logfile", missing},
		"in use":         {"--port", running.Port(), "--dir", t.TempDir()},
	} {
		out, errs, status := t.Redraft(append(args, "--log-format", "json")...)
		parseLog(t, out)
		if line := findLine(t, parseLog(t, errs), want); status != 1 || line.Level != "error" {
			t.Errorf("%q: status %d, %+v", args, status, line)
		}
	}
}

// TestDevInJSON: if its nodes log JSON, `redraft dev` must print nothing else, even when it fails.
func TestDevInJSON(t *testing.T) { harness.Processes(t, testDevInJSON) }

func testDevInJSON(t *harness.T) {
	dev, nodes := newDev(t, "--nodes", "1", "--", "--log-format", "json")
	dev.Start()
	redistest.Eventually(t, "dev to be ready", dev.Logs(`"message":"ready. `))
	out, errs, status := t.Redraft(dev.Args...)
	if line := findLine(t, parseLog(t, out+errs), nodes[0].Addr+" is in use"); status != 1 || line.Level != "error" {
		t.Errorf("a second dev: status %d, %+v", status, line)
	}
	dev.Stop()
	lines := parseLog(t, dev.LogText())
	start, row := findLine(t, lines, "redraft is starting"), findLine(t, lines, "a node is running")
	if start.Process != "node1" || row.Process != "dev" || row.Node != "node1" || row.NodePid != start.Pid || row.Port == 0 {
		t.Errorf("got %+v and %+v", start, row)
	}
}
