package server

import (
	"os"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestPubsubTranscript: redraft and redis-server must both give the replies in testdata/pubsub.txt.
func TestPubsubTranscript(t *testing.T) {
	t.Parallel()
	t.Run("redraft", func(t *testing.T) { followTranscript(t, start(t).addr) })
	t.Run("redis-server", func(t *testing.T) { followTranscript(t, redistest.StartTCP(t)) })
}

// followTranscript sends the commands in testdata/pubsub.txt to a server, and checks the replies.
func followTranscript(t *testing.T, addr string) {
	text, err := os.ReadFile("testdata/pubsub.txt")
	if err != nil {
		t.Fatal(err)
	}
	connections := map[string]*client{}
	for i, line := range strings.Split(string(text), "\n") {
		if line == "" || line[0] == '#' {
			continue
		}
		name, rest := line[:1], line[2:]
		c := connections[name]
		if c == nil {
			c = dialAddr(t, addr)
			connections[name] = c
		}
		rest = strings.TrimPrefix(rest, " ")
		switch line[1] {
		case '>':
			c.send(rest)
		case '<':
			got, err := readReply(c.in)
			if err != nil {
				t.Fatalf("line %d, %s: %v", i+1, line, err)
			}
			if !fits(got, rest) {
				t.Fatalf("line %d, %s:\n got %s", i+1, line, got)
			}
		default:
			t.Fatalf("line %d has neither > nor < after the connection's name: %s", i+1, line)
		}
	}
}

// fits reports whether a reply matches want, in which … stands for any text.
func fits(got, want string) bool {
	parts := strings.Split(want, "…")
	last := len(parts) - 1
	got, ok := strings.CutPrefix(got, parts[0])
	if !ok || last == 0 {
		return ok && got == ""
	}
	for _, part := range parts[1:last] {
		_, got, ok = strings.Cut(got, part)
		if !ok {
			return false
		}
	}
	return strings.HasSuffix(got, parts[last])
}
