package harness

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// Pipeline is a connection for sending pipelined commands. In these commands, @ stands for Tag, a hash tag, and _ for a space within an
// argument. In replies, Tag is turned back into @.
type Pipeline struct {
	*client.Conn
	t   *T
	Tag string
}

// NewPipeline connects to a node. The connection is closed at the end of the test.
func NewPipeline(t *T, p *Node, tag string) Pipeline {
	t.Helper()
	conn, err := p.Connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return Pipeline{conn, t, tag}
}

// Send encodes each line as a RESP command, and sends them all in one write.
func (c Pipeline) Send(lines ...string) {
	c.t.Helper()
	if err := c.send(lines); err != nil {
		c.t.Fatal(err)
	}
}

func (c Pipeline) send(lines []string) error {
	_ = c.SetDeadline(time.Now().Add(redistest.Timeout))
	var b []byte
	for _, line := range lines {
		b = appendCommand(b, strings.ReplaceAll(line, "@", c.Tag))
	}
	_, err := c.Write(b)
	return err
}

// Encode returns commands in RESP. Spaces separate their words, and _ stands for a space within a word.
func Encode(lines ...string) (b []byte) {
	for _, line := range lines {
		b = appendCommand(b, line)
	}
	return b
}

// appendCommand appends one command to b, in the format of Encode.
func appendCommand(b []byte, line string) []byte {
	words := strings.Split(line, " ")
	b = fmt.Appendf(b, "*%d\r\n", len(words))
	for _, w := range words {
		b = fmt.Appendf(b, "$%d\r\n", len(w))
		b = append(b, strings.ReplaceAll(w, "_", " ")...)
		b = append(b, "\r\n"...)
	}
	return b
}

// Reply returns the next reply as text. It returns only the first word of an error, and "closed" if the connection was closed.
func (c Pipeline) Reply() string {
	_ = c.SetDeadline(time.Now().Add(redistest.Timeout))
	answer, err := c.Receive()
	var refusal client.Error
	switch {
	case errors.As(err, &refusal):
		word, _, _ := strings.Cut(string(refusal), " ")
		return word
	case errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET):
		return "closed"
	case err != nil:
		return err.Error()
	}
	return strings.ReplaceAll(fmt.Sprint(answer), c.Tag, "@")
}

// Expect checks the next replies.
func (c Pipeline) Expect(replies ...string) {
	c.t.Helper()
	for _, want := range replies {
		if got := c.Reply(); got != want {
			c.t.Fatalf("got %.200q, want %.200q", got, want)
		}
	}
}

// Run sends commands in one write, and checks their replies. In pairs, each command is followed by its expected reply.
func (c Pipeline) Run(pairs ...string) {
	c.t.Helper()
	var lines, replies []string
	for pair := range slices.Chunk(pairs, 2) {
		lines = append(lines, pair[0])
		replies = append(replies, pair[1])
	}
	c.Send(lines...)
	c.Expect(replies...)
}

// Check is like Run, but returns an error instead of failing the test, so that other goroutines can use it. An expected reply of "" means
// that the command gets no reply.
func (c Pipeline) Check(pairs ...string) error {
	var lines []string
	for pair := range slices.Chunk(pairs, 2) {
		lines = append(lines, pair[0])
	}
	if err := c.send(lines); err != nil {
		return err
	}
	for pair := range slices.Chunk(pairs, 2) {
		if pair[1] == "" {
			continue
		}
		if got := c.Reply(); got != pair[1] {
			return fmt.Errorf("%.100s: got %.200q, want %.200q", pair[0], got, pair[1])
		}
	}
	return nil
}

// ID returns the id of the client.
func (c Pipeline) ID() string {
	c.Send("CLIENT ID")
	return c.Reply()
}
