package session

import (
	"cmp"
	"strconv"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
	"github.com/redraftdb/redraft/server/resp"
)

// status holds the session state that other goroutines may read, for CLIENT LIST, INFO and the client limits.
type status struct {
	created  time.Time
	active   atomic.Int64                  // when the last batch began or ended, in ms since the epoch
	command  atomic.Pointer[commands.Info] // the last command
	shown    atomic.Pointer[profile]       // what CLIENT LIST shows
	queued   atomic.Int32                  // number of commands in the transaction; -1 without one
	executed atomic.Int64                  // number of commands; see recorder.publish

	// Sizes in bytes; see clientFigures.
	argBytes, multiBytes, replyRoom, replyPeak atomic.Int64

	listsNodes atomic.Bool // the client has sent CLUSTER NODES

	// Only the session uses these.
	sentInfo bool            // the client has sent INFO without arguments
	options  *router.Options // the router's copy of some profile settings, which status.show keeps up to date
}

// profile holds the session settings that other goroutines may read. A profile is immutable: status.show replaces it.
type profile struct {
	name, libName, libVersion string
	user                      string
	userGeneration            uint64 // the user's generation; a later user with the same name has a different one
	configuredUser            bool   // the user comes from the configuration, so changes to the cluster's users do not end the session
	db                        int
	resp                      int
	readOnly                  bool // READONLY was called; it has an effect only in cluster mode
	noEvict                   bool
	imports                   bool // CLIENT IMPORT-SOURCE
	noTouch                   bool
	monitor                   bool
	redirects                 bool // CLIENT CAPA redirect
}

// capabilities returns a letter for each capability that CLIENT CAPA has announced.
func (p *profile) capabilities() string {
	if p.redirects {
		return "r"
	}
	return ""
}

// age returns the seconds since the client connected.
func (c *status) age(now time.Time) int64 { return int64(now.Sub(c.created).Seconds()) }

// idle returns the seconds since the client was last active.
func (c *status) idle(now time.Time) int64 { return max(0, now.UnixMilli()-c.active.Load()) / 1000 }

// profile returns the session's current profile.
func (c *status) profile() *profile {
	if p := c.shown.Load(); p != nil {
		return p
	}
	return &profile{}
}

// show replaces the session's profile with a copy to which change has been applied.
func (c *status) show(change func(p *profile)) {
	p := *c.profile()
	change(&p)
	c.shown.Store(&p)
	c.options.NoTouch = p.noTouch
	c.options.ReadOnly = p.readOnly
	c.options.Redirects = p.redirects
	c.options.Imports = p.imports
}

// clientFigures are the sizes of a session's buffers and state for CLIENT LIST and INFO, in bytes.
type clientFigures struct {
	queued, spare int64 // query buffer: bytes received but not executed, and unused bytes
	args          int64 // arguments of the current command; only CLIENT LIST and CLIENT INFO set it
	multi         int64 // commands of the transaction
	room, peak    int64 // capacity of the reply buffer, and its recent peak usage
	waiting       int64 // replies and pushed messages that have not been sent
	written       int64 // output that has been sent, but is freed only with the rest of its buffer
	pieces        int64 // number of buffers that hold the pending output
	chosen        int64 // subscriptions, client name, and library name and version
}

// figures returns the current sizes. They are read one after the other, so they may be slightly inconsistent.
func (s *session) figures() clientFigures {
	f := clientFigures{
		args: s.status.argBytes.Load(), multi: s.status.multiBytes.Load(),
		room: s.status.replyRoom.Load(), peak: s.status.replyPeak.Load(), waiting: s.conn.Waiting.Load() + s.replica.unsent(),
		written: s.conn.Written.Load(), chosen: s.subs.subscriber.Size(),
	}
	f.queued, f.spare = s.conn.RESP.QueryBuffer()
	p := s.status.profile()
	f.chosen += int64(len(p.name) + len(p.libName) + len(p.libVersion))
	if f.waiting > 0 {
		f.pieces++
	}
	if pushed := s.outbox.Size(); pushed > 0 {
		f.waiting += pushed
		f.pieces++
	}
	return f
}

// total returns the memory of the session: the sum of its sizes, and the structs that every session has.
func (f *clientFigures) total() int64 {
	return int64(unsafe.Sizeof(session{})+unsafe.Sizeof(resp.Conn{})+unsafe.Sizeof(push.Outbox{})+unsafe.Sizeof(pubsub.Subscriber{})) +
		f.queued + f.spare + f.args + f.multi + f.room + f.waiting + f.written + f.chosen
}

// clientLines are lines of CLIENT LIST. The methods add a field to the last line.
type clientLines []byte

func (l *clientLines) text(name, value string) {
	b := *l
	if len(b) > 0 && b[len(b)-1] != '\n' {
		b = append(b, ' ')
	}
	*l = append(append(append(b, name...), '='), resp.OneLine(value)...)
}

func (l *clientLines) number(name string, n int64) { l.text(name, strconv.FormatInt(n, 10)) }

// buffers adds the fields about memory and pending output.
func (l *clientLines) buffers(f clientFigures) {
	l.number("qbuf", f.queued)
	l.number("qbuf-free", f.spare)
	l.number("argv-mem", f.args)
	l.number("multi-mem", f.multi)
	l.number("rbs", f.room)
	l.number("rbp", f.peak)
	l.number("obl", 0) // replies are sent at the end of a batch; anything left over counts as omem
	l.number("oll", f.pieces)
	l.number("omem", f.waiting)
	l.number("tot-mem", f.total())
	if f.waiting > 0 {
		l.text("events", "rw")
	} else {
		l.text("events", "r")
	}
}

// appendLine appends the line of CLIENT LIST for the session.
func (s *session) appendLine(b []byte, now time.Time) []byte {
	l := clientLines(b)
	p := s.status.profile()
	totals := s.node.Machine.Dialect().Server.ClientTotals
	command := "NULL"
	if e := s.status.command.Load(); e != nil {
		command = e.Name
	}
	l.number("id", int64(s.id))
	l.text("addr", s.conn.Remote)
	l.text("laddr", s.conn.Bound)
	l.number("fd", int64(s.conn.Descriptor))
	l.text("name", p.name)
	l.number("age", s.status.age(now))
	l.number("idle", s.status.idle(now))
	tracking, redirect := s.node.Tracking.Describe(s.id)
	l.text("flags", s.flags(p, tracking))
	if letters := p.capabilities(); letters != "" { // Redis does not have the field
		l.text("capa", letters)
	}
	l.number("db", int64(p.db))
	l.number("sub", int64(s.subs.subscriber.Len(pubsub.Channel)))
	l.number("psub", int64(s.subs.subscriber.Len(pubsub.Pattern)))
	l.number("ssub", int64(s.subs.subscriber.Len(pubsub.ShardChannel)))
	l.number("multi", int64(s.status.queued.Load()))
	if totals {
		l.number("watch", s.client.WatchedKeys())
	}
	l.buffers(s.figures())
	l.text("cmd", command)
	l.text("user", p.user)
	l.number("redir", redirect)
	l.number("resp", int64(p.resp))
	l.text("lib-name", p.libName)
	l.text("lib-ver", p.libVersion)
	if totals {
		received, sent := s.conn.RESP.Traffic()
		l.number("io-thread", 0) // any thread serves any client
		l.number("tot-net-in", received)
		l.number("tot-net-out", sent)
		l.number("tot-cmds", s.status.executed.Load())
	}
	return l
}

// flags returns the flags of CLIENT LIST. trackingFlags holds the flags for CLIENT TRACKING.
func (s *session) flags(p *profile, trackingFlags string) string {
	flags := trackingFlags // t, R and B
	for _, f := range [...]struct {
		letter string
		set    bool
	}{
		{"O", p.monitor},
		{"S", s.replica.isReplica()},
		{"P", s.limit.class() == config.PubSubClient},
		{"x", s.status.queued.Load() >= 0},
		{"b", s.client.Blocked.Load() != nil},
		{"d", s.client.WatchedKeyChanged()},
		{"U", s.conn.IsUnix()},
		{"r", p.readOnly},
		{"e", p.noEvict},
		{"T", p.noTouch},
		{"I", p.imports},
	} {
		if f.set {
			flags += f.letter
		}
	}
	return cmp.Or(flags, "N")
}

// argBytes returns the total length of the arguments.
func argBytes(args [][]byte) int64 {
	n := 0
	for _, a := range args {
		n += len(a)
	}
	return int64(n)
}
