package migrator

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/snapshot"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	testTimeout = time.Minute
	firstID     = "1111111111111111111111111111111111111111"
	secondID    = "2222222222222222222222222222222222222222"
	ownID       = "3333333333333333333333333333333333333333"
)

// A rig is a machine that follows a fake source. Every second proposal is applied, but reported as failed.
type rig struct {
	t        *testing.T
	machine  *fsm.Machine
	migrator *Migrator
	listener *net.TCPListener
	deposed  atomic.Bool
	full     atomic.Bool // proposals are refused
	settings atomic.Pointer[Settings]

	log       sync.Mutex // held while an entry is applied; a test holds it to delay entries
	index     uint64
	proposals int
}

func newRig(t *testing.T, s Settings) *rig { return newRigAt(t, s, fsm.NewestLevel) }

func newRigAt(t *testing.T, s Settings, level uint64) *rig {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{t: t, machine: fsm.New(), listener: listener}
	r.configure(s)
	r.migrator = New(Config{Machine: r.machine, Log: slog.New(slog.DiscardHandler), MaxItem: 2 * batchBytes, Propose: r.propose,
		Settings: func() Settings { return *r.settings.Load() }, Leads: func() bool { return !r.deposed.Load() },
		OwnID: func() string { return ownID }, CatchUp: func(context.Context) error { return nil }})
	r.migrator.retryAfter = time.Millisecond
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { r.migrator.Run(ctx) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
		_ = listener.Close()
	})
	r.apply(fsm.SetLevel(level), nil)
	r.follow()
	return r
}

func (r *rig) configure(s Settings) {
	s.Host, s.Port = "node", "7"
	if s.Timeout == 0 {
		s.Timeout = testTimeout
	}
	r.settings.Store(&s)
}

// follow does what REPLICAOF does.
func (r *rig) follow() {
	r.apply(fsm.FollowSource(r.listener.Addr().String()), nil)
	r.migrator.Check()
}

func (r *rig) apply(item []byte, out any) {
	r.log.Lock()
	defer r.log.Unlock()
	r.index++
	r.machine.Apply(r.index, 1, time.Now().UnixMilli(), r.index, [][]byte{item}, []any{out})
}

func (r *rig) propose(_ context.Context, item []byte, out reply.Sink) error {
	if err := r.machine.CheckItem(item); err != nil || len(item) > r.migrator.c.MaxItem {
		r.t.Errorf("an item of %d bytes: %v", len(item), err)
	}
	if r.full.Load() {
		return errors.New("the disks are full")
	}
	r.apply(item, out)
	r.proposals++
	if r.proposals%2 == 1 {
		return errors.New("the outcome is unknown")
	}
	return nil
}

// expect runs a client's command in database db, and checks the beginning of the reply.
func (r *rig) expect(db int, line, want string) {
	r.t.Helper()
	var out reply.Recorder
	r.apply(logitem.Append(nil, db, bytes.Fields([]byte(line))), &out)
	if !strings.HasPrefix(out.String(), want) {
		r.t.Fatalf("%s: got %.100q, want %q", line, out.String(), want)
	}
}

// await waits for a condition. If the test fails, it shows the state of the migration.
func (r *rig) await(what string, holds func() bool) {
	r.t.Helper()
	if redistest.Poll(testTimeout, holds) != nil {
		_, problem := r.migrator.Link()
		r.t.Fatalf("waiting for %s: the source is %+v, and the link has the problem %q", what, r.machine.Source(), problem)
	}
}

// expectStop waits until the migration has stopped, and checks the reason.
func (r *rig) expectStop(reason string) {
	r.t.Helper()
	r.await("a stop", func() bool { return r.machine.Source().Stopped != "" })
	if got := r.machine.Source().Stopped; !strings.Contains(got, reason) {
		r.t.Fatalf("the migration has stopped with %q, want %q", got, reason)
	}
}

// A fakeSource is the source's end of a connection. It knows no option of REPLCONF, like Redis 2.8.0.
type fakeSource struct {
	*rig
	net.Conn
	commands commandReader
	heard    []string // the commands before PSYNC
}

// accept accepts the next connection, and answers the handshake up to a PSYNC, which must have these arguments.
func (r *rig) accept(psync string) *fakeSource {
	r.t.Helper()
	s := r.acceptOnly()
	for {
		line := s.next()
		name, rest, _ := strings.Cut(line, " ")
		switch name {
		case "PSYNC":
			if rest != psync {
				r.t.Fatalf("got %s, want PSYNC %s", line, psync)
			}
			return s
		case "AUTH":
			s.say("+OK\r\n")
		case "INFO":
			s.say("$0\r\n\r\n")
		default:
			s.say("-ERR Unrecognized REPLCONF option\r\n")
		}
		s.heard = append(s.heard, line)
	}
}

func (r *rig) acceptOnly() *fakeSource {
	r.t.Helper()
	_ = r.listener.SetDeadline(time.Now().Add(testTimeout))
	conn, err := r.listener.Accept()
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(testTimeout))
	return &fakeSource{rig: r, Conn: conn, commands: commandReader{in: bufio.NewReader(conn), limit: offsetLimit}}
}

// streaming returns a connection over which a snapshot with so many keys was loaded. Its stream is at offset 100.
func (r *rig) streaming(keys int) *fakeSource {
	r.t.Helper()
	s := r.accept("? -1")
	s.say(fullResync(firstID, rdbOf(keys, 1)))
	s.awaitAck(100)
	return s
}

// next returns the next command, or an empty string for a newline.
func (s *fakeSource) next() string {
	s.t.Helper()
	args, err := s.commands.next()
	if err != nil {
		s.t.Fatalf("reading from the replica: %v; the source is %+v", err, s.machine.Source())
	}
	return string(bytes.Join(args, []byte(" ")))
}

// say sends bytes. The replica may close the connection before it has read all of them.
func (s *fakeSource) say(text string) { _, _ = io.WriteString(s.Conn, text) }

func (s *fakeSource) hangUp() {
	_ = s.Conn.(*net.TCPConn).CloseWrite()
	s.expectClosed()
}

func (s *fakeSource) expectClosed() {
	s.t.Helper()
	var timeout net.Error
	if _, err := io.Copy(io.Discard, s.Conn); errors.As(err, &timeout) && timeout.Timeout() {
		s.t.Fatal("the replica does not close the connection")
	}
}

// awaitAck reads until an offset is acknowledged. No larger one may be.
func (s *fakeSource) awaitAck(offset int) {
	s.t.Helper()
	for got := -1; got != offset; {
		if _, _ = fmt.Sscanf(s.next(), "REPLCONF ACK %d", &got); got > offset {
			s.t.Fatalf("offset %d is acknowledged, want %d", got, offset)
		}
	}
}

// resp returns commands as a stream has them.
func resp(lines ...string) (stream string) {
	for _, line := range lines {
		words := strings.Fields(line)
		stream += fmt.Sprintf("*%d\r\n", len(words))
		for _, w := range words {
			stream += fmt.Sprintf("$%d\r\n%s\r\n", len(w), w)
		}
	}
	return stream
}

func rdbWith(write func(w *snapshot.Writer)) string {
	var b strings.Builder
	w := snapshot.NewWriter(&b)
	w.Header()
	write(w)
	_ = w.Close() // a Builder does not fail
	return b.String()
}

// rdbOf returns a snapshot with strings of a size, whose keys are k0, k1 and so on.
func rdbOf(keys, size int) string {
	return rdbWith(func(w *snapshot.Writer) {
		for i := range keys {
			w.Key(snapshot.TypeString, fmt.Append(nil, "k", i))
			w.Text(strings.Repeat("v", size))
		}
	})
}

// fullResync returns the answer to PSYNC with a snapshot at offset 100.
func fullResync(id, rdb string) string {
	return fmt.Sprintf("\n+FULLRESYNC %s 100\r\n\n\n$%d\r\n%s", id, len(rdb), rdb)
}
