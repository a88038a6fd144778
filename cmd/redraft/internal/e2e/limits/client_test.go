package limits

import (
	"bufio"
	"cmp"
	"fmt"
	"net"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// A client sends commands and reads replies of any size without keeping them. Like many libraries, it sends everything before it reads.
type client struct {
	node    *harness.Node
	conn    net.Conn
	in      *bufio.Reader
	out     *bufio.Writer // keeps its first error for Flush
	pending int           // replies that are not read yet
}

func dial(node *harness.Node) *client {
	conn, err := node.T.Dial(node.Addr)
	if err != nil {
		node.T.Fatal(err)
	}
	node.T.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(5 * time.Minute))
	return &client{node: node, conn: conn, in: bufio.NewReaderSize(conn, 16*kib), out: bufio.NewWriterSize(conn, 16*kib)}
}

// An argument is a text, which is padded with spaces to a given size.
type argument struct {
	text string
	size int
}

var spaces = []byte(strings.Repeat(" ", mib))

// pieces returns arguments that are at most each bytes long, and add up to total bytes.
func pieces(text string, total, each int) (args []argument) {
	for ; total > 0; total -= each {
		args = append(args, argument{text, min(total, each)})
	}
	return args
}

// send sends a command that consists of the words of a line and further arguments.
func (c *client) send(line string, more ...argument) *client {
	words := strings.Fields(line)
	_, _ = fmt.Fprintf(c.out, "*%d\r\n", len(words)+len(more))
	for _, word := range words {
		c.write(argument{text: word})
	}
	for _, a := range more {
		c.write(a)
	}
	c.pending++
	return c
}

func (c *client) write(a argument) {
	_, _ = fmt.Fprintf(c.out, "$%d\r\n%s", max(a.size, len(a.text)), a.text)
	for left := a.size - len(a.text); left > 0; left -= len(spaces) {
		_, _ = c.out.Write(spaces[:min(left, len(spaces))])
	}
	_, _ = c.out.WriteString("\r\n")
}

// firstError reads the pending replies up to the first one that is or contains an error, and returns that or "".
func (c *client) firstError() (text string) {
	if err := c.out.Flush(); err != nil {
		return err.Error()
	}
	for ; c.pending > 0 && text == ""; c.pending-- {
		text = c.read()
	}
	return text
}

// must reads the pending replies, none of which may be an error.
func (c *client) must() *client {
	c.node.T.Helper()
	if text := c.firstError(); text != "" {
		c.node.T.Fatal(text)
	}
	return c
}

// read reads a reply, and returns its first error or "". If the node has closed the connection, it returns the reason from the log.
func (c *client) read() (text string) {
	line, err := c.in.ReadSlice('\n')
	if err != nil {
		return c.whyClosed(err)
	}
	line = line[:len(line)-len("\r\n")]
	n, _ := strconv.Atoi(string(line[1:]))
	switch {
	case line[0] == '-':
		return string(line)
	case line[0] == '*':
		for range n {
			text = cmp.Or(text, c.read())
		}
	case line[0] == '$' && n >= 0:
		if _, err := c.in.Discard(n + len("\r\n")); err != nil {
			return c.whyClosed(err)
		}
	}
	return text
}

func (c *client) whyClosed(err error) string {
	const message = "client disconnected: "
	redistest.Eventually(c.node.T, "the reason for "+err.Error(), c.node.Logs(message))
	return regexp.MustCompile(message + ".*").FindString(c.node.LogText())
}
