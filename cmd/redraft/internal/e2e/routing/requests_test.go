package routing

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

// class says which replies a mishap may cause for a command.
type class int

const (
	reads           class = iota
	readsAtomically       // EXEC or a script without writes
	travels               // a read between writes. It is answered like a read, or shares their unknown outcome
	flushes               // a write to all keys
	readsAll              // a read of all keys, which needs every group
	writes                // also EXEC and scripts
	queues                // MULTI, and the commands before EXEC
	blocks                // a blocking command that finds an element
	waits                 // a blocking command that waits from before the mishap until after it
	watched               // EXEC after WATCH
)

// step is a command of a request. Each write appends letters of its own to the list @log, so the list shows which writes were applied, how
// often, and in which order.
type step struct {
	class class
	line  string
	reply string // without a mishap; # stands for the length of @log after the step
	adds  string // the letters
}

// kind is a kind of request. Its steps are sent in one write.
type kind struct {
	name   string
	before []string // commands and their replies, before the mishap
	steps  []step
}

const (
	pushScript   = "return_redis.call('rpush',KEYS[1],ARGV[1])"
	lengthScript = "return_redis.call('llen',KEYS[1])"
)

func kinds() []kind {
	push := func(letter string) step { return step{writes, "RPUSH @log " + letter, "#", letter} }
	eval := func(letter string) step { return step{writes, "EVAL " + pushScript + " 1 @log " + letter, "#", letter} }
	queue := func(line string) step { return step{queues, line, "QUEUED", ""} }
	length := step{reads, "LLEN @log", "#", ""}
	get := step{reads, "GET @k", "v", ""}
	multi := step{queues, "MULTI", "OK", ""}
	set := []string{"SET @k v", "OK"}
	return []kind{
		{"reads", set, []step{get, length, {reads, "MGET @k @none", "[v <nil>]", ""}}},
		{"writes", nil, []step{push("a"), push("b"), push("c")}},
		{"mixed pipeline", set, []step{push("a"), {travels, length.line, "#", ""}, {travels, get.line, "v", ""}, push("b"), length}},
		{"script and transaction", nil, []step{eval("a"), multi, queue("RPUSH @log b"), {writes, "EXEC", "[#]", "b"}, push("c")}},
		{"transaction", nil, []step{multi, queue("RPUSH @log a"), queue("LLEN @log"), queue("RPUSH @log b"),
			{writes, "EXEC", "[1 1 2]", "ab"}}},
		{"transaction that reads", set, []step{multi, queue("GET @k"), {readsAtomically, "EXEC", "[v]", ""}}},
		{"scripts", nil, []step{eval("a"), eval("b")}},
		{"script that reads", []string{"RPUSH @l x", "1"},
			[]step{{readsAtomically, "EVAL #!lua_flags=no-writes\n" + lengthScript + " 1 @l", "1", ""}}},
		{"blocking command", []string{"RPUSH @l a z", "2"}, []step{{blocks, "BLMOVE @l @log LEFT RIGHT 0", "a", "a"}}},
		{"blocked client", nil, []step{{waits, "BLMOVE @l @log LEFT RIGHT 0", "a", "a"}}},
		{"WATCH", nil, []step{{reads, "WATCH @log", "OK", ""}, multi, queue("RPUSH @log a"), {watched, "EXEC", "[#]", "a"}}},
		{"earlier WATCH", []string{"WATCH @log", "OK"}, []step{multi, queue("RPUSH @log a"), {watched, "EXEC", "[#]", "a"}}},
		{"changed key", []string{"WATCH @k", "OK", "SET @k v", "OK"}, []step{multi, queue("RPUSH @log z"), {watched, "EXEC", "<nil>", ""}}},
		{"all keys", set, []step{{readsAll, "KEYS @k", "[@k]", ""}}},
	}
}

// allowed holds the replies that each class may get, separated by spaces. An error is given by its first word, and the usual reply by "ok".
// A class that is missing must get its usual reply, except that readsAtomically falls back to reads.
type allowed map[class]string

func (a allowed) has(c class, reply string) bool {
	if c == travels {
		return a.has(reads, reply) || reply == "UNCERTAIN" && a.has(writes, reply)
	}
	if c == readsAtomically && a[c] == "" {
		c = reads
	}
	return a[c] == "" && reply == "ok" || slices.Contains(strings.Fields(a[c]), reply)
}

// request is a kind of request with its own connection and keys.
type request struct {
	kind
	conn    harness.Pipeline
	replies []string
}

func (r *request) waits() bool { return r.steps[0].class == waits }

func (r *request) send() {
	var lines []string
	for _, s := range r.steps {
		lines = append(lines, s.line)
	}
	r.conn.Send(lines...)
}

func (r *request) receive() {
	for len(r.replies) < len(r.steps) {
		r.replies = append(r.replies, r.conn.Reply())
	}
}

// verify reads @log through a connection, and checks the request.
func (r *request) verify(c harness.Pipeline, want allowed) error {
	c.Send("LRANGE @log 0 -1")
	log := strings.ReplaceAll(strings.Trim(c.Reply(), "[]"), " ", "")
	if err := r.compare(log, want); err != nil {
		return fmt.Errorf("%s: %w; replies %v, applied %q", r.name, err, r.replies, log)
	}
	return nil
}

// compare compares the replies with the letters of @log. A write with its usual reply is there once. A write with an unknown outcome may be
// there once. Any other write is not there.
func (r *request) compare(log string, want allowed) error {
	rest, late := log, 0 // late letters have an unknown outcome, and may have been applied only after a read behind them
	for i, s := range r.steps {
		var applied bool
		rest, applied = strings.CutPrefix(rest, s.adds)
		got := r.replies[i]
		for missing := range late + 1 {
			if got == strings.ReplaceAll(s.reply, "#", strconv.Itoa(len(log)-len(rest)-missing)) && (missing == 0 || s.adds == "") {
				got = "ok"
			}
		}
		if applied && got == "UNCERTAIN" {
			late += len(s.adds)
		}
		if !want.has(s.class, got) && !want.has(s.class, r.replies[i]) {
			return fmt.Errorf("%q may not get %s (allowed: %q)", s.line, r.replies[i], want[s.class])
		}
		if s.adds != "" && got != "UNCERTAIN" && got != "closed" && applied != (got == "ok") {
			return fmt.Errorf("the reply to %q contradicts its effect", s.line)
		}
	}
	if rest != "" {
		return fmt.Errorf("%q was applied twice, out of order, or against a WATCH", rest)
	}
	return nil
}

// round is one request of each kind at a place.
type round struct {
	place
	requests []*request
}

// newRound connects the clients, and runs what comes before the mishap. Each client begins with the commands and replies in first.
func (p place) newRound(first ...string) round {
	r := round{place: p}
	p.root.Must("SET", p.tag+"kept", "v")
	for _, k := range kinds() {
		one := &request{kind: k, conn: harness.NewPipeline(p.t, p.node, p.tag+p.newName())}
		one.conn.Run(slices.Concat(first, k.before)...)
		if one.waits() {
			one.send()
		}
		r.requests = append(r.requests, one)
	}
	letArrive()
	r.each(func(one *request) { one.conn.Send("DEL @none") }) // all at once, so that a relay opens a stream for each client
	r.each(func(one *request) { one.conn.Expect("0") })
	return r
}

// addFlush adds a FLUSHDB, which the place's group must refuse.
func (r *round) addFlush(first ...string) {
	one := &request{name: "flush", steps: []step{{flushes, "FLUSHDB", "OK", ""}}, conn: r.dial()}
	one.conn.Run(first...)
	r.requests = append(r.requests, one)
}

// letArrive lets simulated time pass, in which the nodes do all that they can with the commands that were sent.
func letArrive() { time.Sleep(20 * time.Millisecond) }

// each calls f for all requests except the blocked client's.
func (r round) each(f func(*request)) {
	for _, one := range r.requests {
		if !one.waits() {
			f(one)
		}
	}
}

func (r round) send()    { r.each((*request).send) }
func (r round) receive() { r.each((*request).receive) }

// verify serves the blocked client, and checks the replies and effects of all requests. The mishap must be over.
func (r round) verify(want allowed) {
	r.t.Helper()
	r.receive()
	r.Settle()
	r.root.MustEventually("DEL", r.tag) // entries with an unknown outcome are now committed or lost
	c := harness.NewPipeline(r.t, r.root, r.tag)
	c.Run("GET @kept", "v")
	for _, one := range r.requests {
		c.Tag = one.conn.Tag
		if one.waits() {
			c.Run("RPUSH @l a z", "2")
			one.receive()
		}
		if err := one.verify(c, want); err != nil {
			r.t.Error(err)
		}
	}
}
