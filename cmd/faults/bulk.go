package faults

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// This file has the clients whose writes go through the log in parts. Each is the only one that writes its key. A write replaces the whole
// value by copies of a unique token, so a read shows which write it sees, and whether all of it.

const (
	firstBulkClient = 202 // above the numbers of the searchers
	bulkElements    = 2500
	elementBytes    = 1000
	bulkPatience    = 4 * time.Second
	leastBulk       = 5 // acknowledged large writes without which a run proves nothing
)

// element returns a token with padding.
func element(token string) string { return token + strings.Repeat(".", elementBytes-len(token)) }

// A bulkForm is a way to write bulkElements elements to a key, and to read them.
type bulkForm struct {
	name  string
	write func(key, element string) [][]string
	read  []string // without the key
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
	read         []string // the command
	current      string   // the token of the last write that was acknowledged or seen; empty for none
	pending      []string // the tokens of writes that may still take effect
	acknowledged int
	violations   error
}

func (r *register) wrote(token string, err error) {
	switch how := outcome(err); {
	case how == history.Unknown:
		r.pending = append(r.pending, token)
	case err == nil:
		r.current = token
		r.acknowledged++
	case how == history.Acknowledged:
		r.violated("a write got the error %v", err)
	}
}

// saw checks the answer to a linearizable read.
func (r *register) saw(answer any) {
	value := joined(answer)
	token := value[:strings.IndexByte(value[:min(len(value), elementBytes)], ';')+1]
	switch i := slices.Index(r.pending, token); {
	case value != "" && value != strings.Repeat(element(token), bulkElements):
		r.violated("write %q is half applied: %d of %d elements in %d bytes", token, strings.Count(value, token), bulkElements, len(value))
	case i >= 0:
		r.current, r.pending = token, slices.Delete(r.pending, i, i+1)
	case token != r.current:
		r.violated("a read saw write %q, want %q or one of %q", token, r.current, r.pending)
	}
}

func (r *register) violated(format string, args ...any) {
	r.violations = errors.Join(r.violations, fmt.Errorf("%v: %s", r.read, fmt.Sprintf(format, args...)))
}

// joined returns the strings of an answer as one.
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

// writeBulk writes and reads a key in turn until the end, each time through a random node.
func (c *worker) writeBulk(form bulkForm, r *register) {
	key := "bulk:" + form.name + "{" + busyTag(c.id) + "}"
	r.read = slices.Insert(slices.Clone(form.read), 1, key)
	for ; !c.end.Load(); c.seq++ {
		_, err := c.askAny(form.write(key, element(c.token()))...)
		r.wrote(c.token(), err)
		if answer, err := c.askAny([]string{"RAFT", "CONSISTENCY", "linearizable"}, r.read); err == nil {
			r.saw(answer)
		}
		time.Sleep(time.Duration(c.rnd.IntN(1500)) * time.Millisecond)
	}
}

// askAny sends commands to a random node on a new connection, and returns the answer to the last one.
func (c *worker) askAny(commands ...[]string) (answer any, err error) {
	conn := c.connect(c.nodes[c.rnd.IntN(len(c.nodes))])
	if conn == nil {
		return nil, errNotSent
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(bulkPatience))
	if len(commands) > 1 { // the others must not run if this is refused
		if _, err := conn.Do(commands[0]...); err != nil {
			return nil, errNotSent
		}
		commands = commands[1:]
	}
	err = conn.Send(commands...)
	for i := 0; i < len(commands) && outcome(err) != history.Unknown; i++ {
		answer, err = conn.Receive()
	}
	return answer, err
}

// errNotSent stands for the reply to a command that has reached no node.
const errNotSent = node.ErrorReply("NOTAPPLIED the command was not sent")

// bulkClients has what the clients of large writes and of large keys have seen.
type bulkClients struct {
	registers []register
	added     queueLog // to the large keys
}

// start starts the clients. client returns the one with a number from 0 on.
func (b *bulkClients) start(running *sync.WaitGroup, client func(i int) *worker) {
	b.registers = make([]register, len(bulkForms()))
	for i, form := range bulkForms() {
		running.Go(func() { client(i).writeBulk(form, &b.registers[i]) })
	}
	running.Go(func() { b.added = client(len(b.registers)).addToLargeKeys() })
}

func (b *bulkClients) acknowledged() (n int) {
	for _, r := range b.registers {
		n += r.acknowledged
	}
	return n
}

// checkBulk reads the keys once more, and records the violations.
func (r *Run) checkBulk() {
	for i := range r.bulk.registers {
		reg := &r.bulk.registers[i]
		if answer, ok := r.finalAnswer(reg.read...); ok {
			reg.saw(answer)
		}
		r.addViolation(reg.violations)
	}
	r.checkLargeKeys()
}

// finalAnswer returns the answer to a read after the faults. If there is none, that is a violation.
func (r *Run) finalAnswer(words ...string) (answer any, ok bool) {
	answer, err := r.cluster.askFirst(words...)
	return answer, !r.addViolation(err)
}
