// Package load sends requests to Redis servers and measures their throughput and latency.
//
// By default one thread drives all connections with epoll, so that most of the CPU time is left to servers on the same machine. Each
// connection works in a closed loop: it sends a batch of commands, waits for all replies, and sends the next batch. The latency of each
// command is the time that its whole batch took. With [Options.Outstanding], the batches of a connection overlap.
package load

import (
	"errors"
	"time"

	"github.com/redraftdb/redraft/server/stats"
)

// Options describe a run.
type Options struct {
	Addrs       []string      // host:port of the servers; connections are distributed over them in turn
	Connections int           // at least 1
	Pipeline    int           // commands in a batch, at least 1
	Mix         []Share       // at least one share
	Keys        int           // number of different keys, each of 16 bytes
	ValueSize   int           // bytes
	Fill        bool          // write each key once, in order, and stop; Duration is not used
	Duration    time.Duration // how long to measure, after a warm-up of 0.3 s
	Replicas    int           // if not 0, each batch with a write ends with WAIT for this many replicas
	While       func() error  // if not nil, it is called after the warm-up, and the run lasts until it returns; Duration is not used

	Password string // if not empty, each connection begins with AUTH
	Threads  int    // how many threads share the connections; 0 means 1. With Fill, one thread is used

	// KeysAt, if not nil, maps each address to the numbers of the keys that its connections use.
	KeysAt map[string][]int32

	// Requests holds the requests that [Prepared] picks from. Each is one command, encoded in RESP.
	Requests [][]byte

	// Exchanges holds what [Exchanged] picks from. The list is cut into equal parts, one for each connection, which do not overlap if its length
	// is a multiple of Connections. Pipeline must be 1, and Outstanding 0.
	Exchanges []Exchange

	// InTurn sends the commands of Mix one after the other, each as often as its weight says, instead of at random.
	InTurn bool

	// Outstanding, if not 0, is the number of commands that each connection keeps in flight, as if that many threads shared it. A batch
	// replaces the commands that have just completed, and is sent in chunks of Pipeline commands. A command is complete when its reply
	// arrives. If Replicas is set, a write is complete only when the reply to its batch's WAIT arrives.
	Outstanding int
}

// An Exchange is a sequence of commands that counts as one, such as a transaction.
type Exchange struct {
	Opening  []byte // if not nil, one command in RESP, whose reply is awaited before the others are sent
	Commands []byte // in RESP
	Replies  int    // how many replies Commands gets
}

// Share is a command and how often it is sent, relative to the others.
type Share struct {
	Command Command
	Weight  int
}

const (
	// WarmUp is the time at the start of a run that is not measured.
	WarmUp = 300 * time.Millisecond
	// grace is how long to wait for replies after the end of a run.
	grace = 8 * time.Second
)

// Result is what a run has measured.
type Result struct {
	Commands int                 // commands with a successful reply
	Duration time.Duration       // the duration of the measurement
	Latency  *stats.Distribution // the latency of the commands
	Errors   map[string]int      // error replies by their text
	Total    int                 // Commands, plus the commands that succeeded before or after the measurement
}

// Rate returns the number of successful commands per second.
func (r *Result) Rate() float64 { return float64(r.Commands) / r.Duration.Seconds() }

// Run runs a load until it is complete. An error means that a connection could not be opened, or has broken. Run needs Linux.
func Run(o Options) (*Result, error) {
	if o.Connections < 1 || o.Pipeline < 1 || o.Keys < 1 || len(o.Addrs) == 0 || len(o.Mix) == 0 {
		return nil, errors.New("load: connections, pipeline, keys, addresses and commands are required")
	}
	return run(o)
}
