package migrator

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/server/internal/dial"
)

const (
	bufferBytes = 64 << 10 // size of the read buffer; also the longest line, and the longest reply that link.ask accepts
	idLength    = 40       // length of a replication ID, and of the mark at the end of a snapshot
	offsetLimit = 1 << 62  // a source's offset must be smaller, so that adding to it does not overflow
)

// A link is a connection to a source. One goroutine may read, and any goroutine may send.
type link struct {
	conn    net.Conn
	timeout time.Duration
	in      *bufio.Reader
	broken  error // the first error from reading conn

	received *atomic.Int64 // counts the bytes that are read; may be nil

	sending waitlock.Mutex
}

// openLink connects to a server. The connection is closed when ctx ends.
func openLink(ctx context.Context, addr string, s Settings) (*link, error) {
	connecting := ctx
	if s.Timeout > 0 {
		var cancel context.CancelFunc
		connecting, cancel = context.WithTimeout(ctx, s.Timeout)
		defer cancel()
	}
	conn, err := dial.TCP(connecting, s.Dialer, addr, s.TLS)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	l := &link{conn: conn, timeout: s.Timeout}
	l.in = bufio.NewReaderSize(l, bufferBytes)
	return l, nil
}

// Read reads from the connection, for l.in. It never returns io.EOF: the stream has no end, so a closed connection is an error.
func (l *link) Read(p []byte) (int, error) {
	if l.broken != nil {
		return 0, l.broken
	}
	_ = l.conn.SetReadDeadline(time.Now().Add(l.timeout)) // if the connection is closed, the Read below reports it
	n, err := l.conn.Read(p)
	if l.received != nil {
		l.received.Add(int64(n))
	}
	switch {
	case errors.Is(err, io.EOF):
		err = errors.New("the source has closed the connection")
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = fmt.Errorf("the source has sent nothing for %v (repl-timeout)", l.timeout)
	}
	l.broken = err
	return n, err
}

func (l *link) write(b []byte) error {
	l.sending.Lock()
	defer l.sending.Unlock()
	_ = l.conn.SetWriteDeadline(time.Now().Add(l.timeout)) // if the connection is closed, the Write below reports it
	_, err := l.conn.Write(b)
	return err
}

// send sends a command.
func (l *link) send(words ...string) error {
	b := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, w := range words {
		b = fmt.Appendf(b, "$%d\r\n%s\r\n", len(w), w)
	}
	return l.write(b)
}

// sendNewline sends the keepalive of a replica that has no offset yet.
func (l *link) sendNewline() error { return l.write([]byte("\n")) }

// nextLine returns the next line that is not empty, without its line ending. A source sends empty lines while it prepares a snapshot.
func (l *link) nextLine() (string, error) {
	for {
		b, err := l.in.ReadSlice('\n')
		if err != nil {
			return "", err
		}
		if line := strings.TrimRight(string(b), "\r\n"); line != "" {
			return line, nil
		}
	}
}

// ask sends a command, and returns the first line of the reply, including its type byte. For a bulk string it returns "$" followed by the
// contents.
func (l *link) ask(words ...string) (string, error) { return l.askUpTo(bufferBytes, words...) }

// askUpTo is like ask, but accepts a string of up to limit bytes.
func (l *link) askUpTo(limit uint64, words ...string) (string, error) {
	if err := l.send(words...); err != nil {
		return "", err
	}
	line, err := l.nextLine()
	if err != nil {
		return "", err
	}
	return l.readValue(line, limit, words[0])
}

// askWords is like ask, but for a reply that may contain arrays and integers. It returns all values that are not arrays, in order.
func (l *link) askWords(words ...string) (values []string, err error) {
	const maxValues = 1000
	if err := l.send(words...); err != nil {
		return nil, err
	}
	for read, total := 0, 1; read < total; read++ {
		line, err := l.nextLine()
		if err != nil {
			return nil, err
		}
		// An array header only adds to the number of values that remain to be read.
		if line[0] == '*' {
			n, err := strconv.Atoi(line[1:])
			if err == nil && n >= 0 && n <= maxValues-total {
				total += n
				continue
			}
		}
		if line[0] != ':' {
			line, err = l.readValue(line, bufferBytes, words[0])
			if err != nil {
				return nil, err
			}
		}
		values = append(values, line)
	}
	return values, nil
}

// readValue reads the rest of a status, an error or a string whose first line is line. name is the command, for error messages.
func (l *link) readValue(line string, limit uint64, name string) (string, error) {
	if line[0] == '+' || line[0] == '-' {
		return line, nil
	}
	n, err := strconv.ParseUint(line[1:], 10, 64)
	if line[0] != '$' || err != nil || n > limit {
		return "", fmt.Errorf("the answer to %s is not that of a Redis server: %.60q", name, line)
	}
	b := make([]byte, n+2)
	_, err = io.ReadFull(l.in, b)
	return "$" + string(b[:n]), err
}

// logIn authenticates the connection if there is a password, and returns the id of the server's cluster if it is a redraft node.
func (l *link) logIn(s Settings) (clusterID string, err error) {
	if s.Password != "" {
		words := []string{"AUTH", s.Password}
		if s.User != "" {
			words = []string{"AUTH", s.User, s.Password}
		}
		answer, err := l.ask(words...)
		if err != nil {
			return "", err
		}
		needsNone := strings.Contains(answer, "without any password") || strings.Contains(answer, "no password is set")
		if answer[0] == '-' && !needsNone {
			return "", fmt.Errorf("the source refuses masteruser and masterauth: %.200s", strings.ReplaceAll(answer[1:], s.Password, "…"))
		}
	}
	answer, err := l.ask("INFO", "raft") // other servers answer with nothing, or with an error if the user may not ask
	switch {
	case err != nil:
		return "", err
	case strings.HasPrefix(answer, "-NOAUTH"):
		return "", errors.New("the source needs a password; set it with CONFIG SET masterauth")
	case strings.HasPrefix(answer, "-DENIED"):
		return "", fmt.Errorf("the source refuses the connection: %.200s", answer[1:])
	}
	_, rest, isNode := strings.Cut(answer, "\nraft_cluster_id:")
	clusterID, _, _ = strings.Cut(rest, "\r")
	if isNode && clusterID == "" {
		return "", ErrStarting
	}
	return clusterID, nil
}

// ErrStarting is the error for a redraft node that does not belong to a cluster yet.
var ErrStarting = errors.New("that is a redraft node that is still starting")

// Identify returns the id of the cluster to which the redraft node at host:port belongs. It is empty for any other server.
func Identify(ctx context.Context, addr string, s Settings) (clusterID string, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	l, err := openLink(ctx, addr, s)
	if err != nil {
		return "", err
	}
	return l.logIn(s)
}

// A psyncReply is the source's answer to PSYNC.
type psyncReply struct {
	full           bool   // a snapshot comes before the stream
	id             string // ID of the stream
	offset         int64  // the replication offset reached so far; the stream continues at offset+1
	clusterUnknown bool   // the source did not say whether it is a node of a Redis Cluster
}

// handshake logs in as a replica, and asks for the stream with the given id, starting after offset. With an empty id it asks for a full
// sync.
func (l *link) handshake(s Settings, id string, offset int64) (psyncReply, error) {
	cluster, err := l.logIn(s)
	if err != nil {
		return psyncReply{}, err
	}
	if cluster != "" {
		return psyncReply{}, permanent("the source is a redraft node; send REPLICAOF NO ONE, " +
			"and use --join to become a member of its cluster")
	}
	clusterKnown := true // with OneShard, it does not matter whether the source is a node of a Redis Cluster
	if !s.OneShard {
		clusterKnown, err = l.checkAllSlots()
		if err != nil {
			return psyncReply{}, err
		}
	}
	for _, option := range [][]string{
		{"REPLCONF", "listening-port", s.Port},
		{"REPLCONF", "ip-address", s.Host},
		{"REPLCONF", "capa", "eof", "capa", "psync2"},
		{"REPLCONF", "version", "9.0.0"}, // otherwise Valkey sends an older format, which has no TTLs for hash fields
	} {
		// The reply is ignored, even if it is an error, because an old server may not know the option.
		if _, err := l.ask(option...); err != nil {
			return psyncReply{}, err
		}
	}
	request := []string{"PSYNC", "?", "-1"}
	if id != "" {
		request = []string{"PSYNC", id, strconv.FormatInt(offset+1, 10)}
	}
	answer, err := l.ask(request...)
	if err != nil {
		return psyncReply{}, err
	}
	psync, err := parsePsyncReply(answer, id, offset)
	psync.clusterUnknown = !clusterKnown
	return psync, err
}

// parsePsyncReply parses the answer to a PSYNC that was sent with the given stream id and offset.
func parsePsyncReply(answer, id string, offset int64) (psyncReply, error) {
	words := strings.Fields(answer)
	switch {
	case strings.HasPrefix(answer, "-ERR unknown command"):
		return psyncReply{}, permanent("the source has no PSYNC; use redraft import instead")
	case answer[0] == '-':
		return psyncReply{}, fmt.Errorf("the source refuses PSYNC: %.200s", answer[1:])
	case words[0] == "+CONTINUE" && id != "" && len(words) == 1:
		return psyncReply{id: id, offset: offset}, nil
	case words[0] == "+CONTINUE" && id != "" && len(words[1]) == idLength: // the stream has a new id, after a failover at the source
		return psyncReply{id: words[1], offset: offset}, nil
	case words[0] == "+FULLRESYNC" && len(words) >= 3 && len(words[1]) == idLength:
		if n, err := strconv.ParseInt(words[2], 10, 64); err == nil && n >= 0 && n < offsetLimit {
			return psyncReply{full: true, id: words[1], offset: n}, nil
		}
	}
	return psyncReply{}, fmt.Errorf("the answer to PSYNC is not that of a Redis server: %.100q", answer)
}
