package feed

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

func feedOn(more ...string) []string {
	return append([]string{"--changes-keep-bytes", "64mb"}, more...)
}

// A consumer applies the feed to a map of strings. APPEND shows every change that is lost, duplicated or out of order.
type consumer struct {
	t       *harness.T
	cursor  string
	options []string
	status  string
	data    map[string]string // by database and key
	seen    []string          // the commands of the last reply
	ids     []string          // the ids of its changes
}

func newConsumer(p *harness.Node, start string, options ...string) *consumer {
	p.T.Helper()
	c := &consumer{t: p.T, cursor: start, options: options, data: map[string]string{}}
	c.read(p)
	return c
}

func (c *consumer) request(more ...string) []string {
	return slices.Concat([]string{"RAFT", "CHANGES", c.cursor}, c.options, more)
}

// read applies one reply. It retries the command after errors that call for a retry.
func (c *consumer) read(p *harness.Node, more ...string) {
	c.t.Helper()
	redistest.Eventually(c.t, "a reply to RAFT CHANGES", func() error {
		answer, err := p.Ask(c.request(more...)...)
		if err == nil {
			c.apply(answer)
		} else if !harness.CertainlyNotApplied(err) {
			c.t.Fatalf("%s: %v", p.Name, err)
		}
		return err
	})
}

func (c *consumer) apply(answer any) {
	parts := answer.([]any)
	c.cursor = parts[0].(string)
	c.status = fmt.Sprint(parts[2])
	c.seen = nil
	c.ids = nil
	for _, change := range parts[1].([]any) {
		fields := change.([]any)
		key := fmt.Sprint(fields[2], " ", fields[3])
		if _, known := c.data[key]; known && fmt.Sprint(fields[4]) == "copy" {
			c.t.Errorf("%s is copied after the consumer has got it", key)
		}
		c.ids = append(c.ids, fields[0].(string))
		for _, command := range fields[5].([]any) {
			words := command.([]any)
			c.seen = append(c.seen, fmt.Sprintf("%.20s", words))
			switch words[0] {
			case "SET":
				c.data[key] = words[2].(string)
			case "APPEND":
				c.data[key] += words[2].(string)
			case "DEL":
				delete(c.data, key)
			case "FLUSHDB":
				clear(c.data)
			}
		}
	}
}

// expect reads one reply, and compares its commands and its status.
func (c *consumer) expect(p *harness.Node, want string, more ...string) {
	c.t.Helper()
	c.read(p, more...)
	if strings.Join(append(c.seen, c.status), " ") != want {
		c.t.Fatalf("%s returns %v and %s, want %s", p.Name, c.seen, c.status, want)
	}
}

// verify catches up at random nodes, and compares the data with database 0.
func (c *consumer) verify(nodes ...*harness.Node) {
	c.t.Helper()
	for c.status = ""; c.status != "current"; {
		c.read(nodes[rand.IntN(len(nodes))])
	}
	keys := harness.SortedTexts(nodes[0].Must("KEYS", "*"))
	if len(keys) != len(c.data) {
		c.t.Fatalf("the cluster has %d keys, and the consumer %d", len(keys), len(c.data))
	}
	for i, value := range nodes[0].Must(append([]string{"MGET", "none"}, keys...)...).([]any)[1:] {
		if got := c.data["0 "+keys[i]]; got != value {
			c.t.Fatalf("%s is %.200q, and the consumer has %.200q", keys[i], value, got)
		}
	}
}

// appendToAll appends a mark to each of 100 keys.
func appendToAll(p *harness.Node, mark string) {
	p.T.Helper()
	conn := harness.NewPipeline(p.T, p, "{tag}")
	var lines []string
	for i := range 100 {
		lines = append(lines, "APPEND k"+strconv.Itoa(i)+" "+mark)
	}
	conn.Send(lines...)
	for range lines {
		if reply := conn.Reply(); strings.Trim(reply, "0123456789") != "" {
			p.T.Fatal(reply)
		}
	}
}
