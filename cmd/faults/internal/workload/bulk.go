package workload

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// This file implements the clients whose writes are so large that they go through the log in parts. Each client is the only writer of its
// key. A write replaces the whole value with copies of a unique token, so a read shows which write it sees, and whether it sees all of it.

const (
	bulkElements = 2500
	elementBytes = 1000
)

// element pads a token to elementBytes.
func element(token string) string { return token + strings.Repeat(".", elementBytes-len(token)) }

// A bulkForm is a way to write bulkElements elements to a key, and to read them.
type bulkForm struct {
	name  string
	write func(key, element string) [][]string
	read  []string // the command that reads the elements, without the key
}

func bulkForms() []bulkForm {
	return []bulkForm{
		{"value", func(key, e string) [][]string {
			return [][]string{{"SET", key, strings.Repeat(e, bulkElements)}}
		}, []string{"GET"}},
		{"transaction", func(key, e string) [][]string {
			return inTransaction(append([][]string{{"DEL", key}}, slices.Repeat([][]string{{"RPUSH", key, e}}, bulkElements)...))
		}, []string{"LRANGE", "0", "-1"}},
		{"script", func(key, e string) [][]string {
			const script = "for i, e in ipairs(ARGV) do redis.call('HSET', KEYS[1], i, e) end return 1"
			return [][]string{append([]string{"EVAL", script, "1", key}, slices.Repeat([]string{e}, bulkElements)...)}
		}, []string{"HVALS"}},
	}
}

func inTransaction(commands [][]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
}

// A register is what the only writer of a key knows about its value.
type register struct {
	read         []string // the command that reads the key
	current      string   // the token of the last write that was acknowledged or seen; empty for none
	pending      []string // the tokens of writes that may still take effect
	acknowledged int
	violations   error
}

// wrote records the outcome of the write of a token.
func (r *register) wrote(token string, err error) {
	result := outcome(err)
	switch {
	case result == history.Unknown:
		r.pending = append(r.pending, token)
	case err == nil:
		r.current = token
		r.acknowledged++
	case result == history.Acknowledged:
		r.violated("a write got the error %v", err)
	}
}

// saw checks the answer to a linearizable read.
func (r *register) saw(answer any) {
	value := joined(answer)
	// The token runs up to and including the first semicolon. It is empty if the first element has no semicolon.
	token := value[:strings.IndexByte(value[:min(len(value), elementBytes)], ';')+1]
	i := slices.Index(r.pending, token)
	switch {
	case value != "" && value != strings.Repeat(element(token), bulkElements):
		r.violated("write %q is half applied: %d of %d elements in %d bytes", token, strings.Count(value, token), bulkElements, len(value))
	case i >= 0:
		r.current = token
		r.pending = slices.Delete(r.pending, i, i+1)
	case token != r.current:
		r.violated("a read saw write %q, want %q or one of %q", token, r.current, r.pending)
	}
}

func (r *register) violated(format string, args ...any) {
	r.violations = errors.Join(r.violations, fmt.Errorf("%v: %s", r.read, fmt.Sprintf(format, args...)))
}

// joined returns the strings of an answer, concatenated.
func joined(answer any) string {
	list, isList := answer.([]any)
	if !isList {
		text, _ := answer.(string)
		return text
	}
	var b strings.Builder
	for _, e := range list {
		b.WriteString(joined(e))
	}
	return b.String()
}

// writeBulk alternately writes and reads a key until the load stops, each time through a random node.
func (c *worker) writeBulk(form bulkForm, r *register) {
	key := "bulk:" + form.name + "{" + testbed.BusyTag(c.id) + "}"
	r.read = slices.Insert(slices.Clone(form.read), 1, key)
	for ; c.runs(); c.seq++ {
		_, err := c.askAny(form.write(key, element(c.token()))...)
		r.wrote(c.token(), err)
		if answer, err := c.askAny([]string{"RAFT", "CONSISTENCY", "linearizable"}, r.read); err == nil {
			r.saw(answer)
		}
		c.sleep(time.Duration(c.rnd.IntN(1500*min(c.load.Pace, 8))) * time.Millisecond)
	}
}

// Large writes values, transactions and scripts that go through the log in parts, and adds to keys that are larger than an entry.
type Large struct {
	registers []register
	added     queueLog // what was added to the large keys
}

// Prepare implements Workload.
func (*Large) Prepare(l *Load) error { return storeLargeKeys(l.cluster) }

// Start implements Workload.
func (w *Large) Start(l *Load) {
	w.registers = make([]register, len(bulkForms()))
	for i, form := range bulkForms() {
		c := l.newClient("large " + form.name)
		l.spawn(func() { c.writeBulk(form, &w.registers[i]) })
	}
	c := l.newClient("large keys")
	l.spawn(func() { w.added = c.addToLargeKeys() })
}

// Check implements Workload.
func (w *Large) Check(l *Load) (violations error) {
	for i := range w.registers {
		r := &w.registers[i]
		answer, err := l.cluster.Ask(r.read...)
		if err == nil {
			r.saw(answer)
		}
		violations = errors.Join(violations, err, r.violations)
	}
	return errors.Join(violations, checkLargeKeys(l.cluster, w.added))
}

// Writes returns the number of large writes that were acknowledged, and must be called after the clients have stopped.
func (w *Large) Writes() (n int) {
	for _, r := range w.registers {
		n += r.acknowledged
	}
	return n
}

// String implements Workload.
func (w *Large) String() string { return fmt.Sprintf("%d large writes", w.Writes()) }
