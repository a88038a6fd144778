package replicas

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/redraftdb/redraft/snapshot/meter"
)

const (
	keepAlive = time.Second // interval between the newlines sent to a replica that is waiting for an export
	fileChunk = 64 << 10    // bytes of an export that a replica has to accept within the timeout
)

// errGone ends the goroutine of a replica that the Hub has removed.
var errGone = errors.New("the connection was closed")

// Conn is the connection of a replica. The Hub calls all methods except Write with its mutex locked, so they must not block.
type Conn interface {
	// Write sends all of b, or returns an error. It needs no deadline, but must return after Disconnect.
	Write(b []byte) (int, error)
	// Disconnect closes the connection.
	Disconnect()
	// LastReceived returns when the replica last sent anything. A replica that loads a snapshot sends only newlines.
	LastReceived() time.Time
}

// Request holds what a client has sent with REPLCONF, and then with SYNC or PSYNC.
type Request struct {
	Host, Port   string  // where the replica listens
	Content      Content // what its snapshot contains
	OnlySnapshot bool    // the replica does not want the stream: REPLCONF rdb-only
	PSYNC2       bool    // it understands an id after +CONTINUE: REPLCONF capa psync2
	Urgent       bool    // its export begins without Settings.Delay

	// PSYNC is false for SYNC. Such a client does not know about offsets, and acknowledges nothing.
	PSYNC bool
	// From is the replica's position, with the stream ID that replicas see. The ID is "?" if the replica has no data.
	From Position
}

// Replica is a client that gets a snapshot, the stream, or both. Its methods may be called from any goroutine.
type Replica struct {
	hub     *Hub
	conn    Conn
	request Request
	asked   time.Time
	wake    chan struct{} // signals that the replica has an export, or that the stream has grown
	gone    chan struct{} // closed when the Hub removes it

	// The mutex of the Hub guards these.
	state        State
	export       *export   // set from when the replica gets an export until it has been sent
	cursor       cursor    // the next stream byte to send; invalid until the replica's export begins, if it needs one
	acknowledged int64     // the highest offset that the replica has acknowledged
	heard        time.Time // when it last accepted a chunk of its export, or acknowledged an offset
	overSoft     time.Time // when the replica reached the soft limit; zero if it is below the limit
	why          error     // why the replica was removed; nil if nothing went wrong
}

// Acknowledge records REPLCONF ACK.
func (r *Replica) Acknowledge(offset int64) {
	r.hub.mu.Lock()
	defer r.hub.mu.Unlock()
	r.acknowledged = max(r.acknowledged, offset)
	r.heard = time.Now()
}

// Pending returns how many bytes of the stream have not been sent to the replica.
func (r *Replica) Pending() int64 {
	r.hub.mu.Lock()
	defer r.hub.mu.Unlock()
	return r.pending()
}

// Close removes the replica, and disconnects it. It does not wait, and may be called more than once.
func (r *Replica) Close() {
	r.hub.mu.Lock()
	defer r.hub.mu.Unlock()
	r.hub.dropIf(nil, func(other *Replica) bool { return other == r })
}

func (r *Replica) wantsStream() bool { return !r.request.OnlySnapshot }

func (r *Replica) addr() string { return net.JoinHostPort(r.request.Host, r.request.Port) }

// pending is like Pending, but the caller holds the mutex.
func (r *Replica) pending() int64 {
	if !r.cursor.valid() {
		return 0
	}
	return r.hub.backlog.last.end() - r.cursor.offset
}

// exceedsSoft reports whether the replica has been at the soft limit for too long. The caller holds the mutex.
func (r *Replica) exceedsSoft(l Limit, now time.Time) bool {
	switch {
	case l.Soft == 0 || r.pending() < l.Soft:
		r.overSoft = time.Time{}
		return false
	case r.overSoft.IsZero():
		r.overSoft = now
	}
	return now.Sub(r.overSoft) > l.SoftFor
}

// lastHeard returns the time of the replica's last sign of life. The caller holds the mutex.
func (r *Replica) lastHeard() time.Time {
	if t := r.conn.LastReceived(); r.state == Online && t.After(r.heard) {
		return t
	}
	return r.heard
}

// silence returns how long the replica has shown no sign of life, or 0 if none is expected. The caller holds the mutex.
func (r *Replica) silence(now time.Time) time.Duration {
	if r.state == Waiting || (r.state == Online && !r.request.PSYNC) {
		return 0
	}
	return now.Sub(r.lastHeard())
}

// The functions below run on the goroutine of the replica.

// resume continues the stream from the backlog. id is the ID of the stream, as replicas see it.
func (r *Replica) resume(id string) error {
	r.hub.log.Info("a replica continues from the backlog", "replica", r.addr(), "offset", r.request.From.Offset, "bytes", r.Pending())
	line := "+CONTINUE\r\n"
	if r.request.PSYNC2 {
		line = "+CONTINUE " + id + "\r\n"
	}
	if err := r.write([]byte(line)); err != nil {
		return err
	}
	return r.sendStream()
}

// synchronize sends a snapshot, and then the stream. publicID turns the id of a stream into the one that replicas see.
func (r *Replica) synchronize(publicID func(id string) string) error {
	log := r.hub.log.With("replica", r.addr())
	log.Info("a replica needs a snapshot", "stream", r.wantsStream(), "has_id", r.request.From.ID, "has_offset", r.request.From.Offset)
	e, err := r.awaitExport(publicID)
	if err != nil {
		return err
	}
	if err := r.sendExport(e); err != nil {
		return err
	}
	log.Info("a replica has got its snapshot", "bytes", e.size, "took", time.Since(r.asked).Round(time.Millisecond))
	if !r.wantsStream() {
		return nil
	}
	r.releaseExport()
	r.advance(Online)
	// A client that sent SYNC might not read the selected database from the snapshot. It does not count offsets, so it is safe to send
	// it an extra SELECT.
	if !r.request.PSYNC && e.db >= 0 {
		db := strconv.Itoa(e.db)
		if err := r.write(fmt.Appendf(nil, "*2\r\n$6\r\nSELECT\r\n$%d\r\n%s\r\n", len(db), db)); err != nil {
			return err
		}
	}
	return r.sendStream()
}

// awaitExport waits until the replica's export is complete. PSYNC is answered as soon as the offset is known.
func (r *Replica) awaitExport(publicID func(id string) string) (*export, error) {
	if err := r.await(r.wake); err != nil {
		return nil, err
	}
	r.hub.mu.Lock()
	e := r.export
	r.hub.mu.Unlock()
	if err := r.await(e.frozen); err != nil {
		return nil, err
	}
	if r.request.PSYNC && e.taken {
		if err := r.write(fmt.Appendf(nil, "+FULLRESYNC %s %d\r\n", publicID(e.position.ID), e.position.Offset)); err != nil {
			return nil, err
		}
	}
	if err := r.await(e.written); err != nil {
		return nil, err
	}
	if e.err != nil {
		_ = r.write([]byte(errorReply(e.err))) // the connection ends in any case
		return nil, e.err
	}
	return e, nil
}

// await waits for a channel, and sends newlines meanwhile, so that the replica does not give up.
func (r *Replica) await(c <-chan struct{}) error {
	ticker := time.NewTicker(keepAlive)
	defer ticker.Stop()
	for {
		select {
		case <-c:
			return nil
		case <-r.gone:
			return errGone
		case <-ticker.C:
			if err := r.write([]byte("\n")); err != nil {
				return err
			}
		}
	}
}

// sendExport sends the length of the file, and the file.
func (r *Replica) sendExport(e *export) error {
	r.advance(Fetching)
	if err := r.write(fmt.Appendf(nil, "$%d\r\n", e.size)); err != nil {
		return err
	}
	m := meter.New(e.size, meter.Bytes)
	defer m.Log(r.hub.log.With("replica", r.addr()), "sending a snapshot to a replica")()
	file := m.Reader(io.NewSectionReader(e.file, 0, e.size))
	buf := make([]byte, fileChunk)
	for left := e.size; left > 0; left -= fileChunk {
		chunk := buf[:min(left, fileChunk)]
		if _, err := io.ReadFull(file, chunk); err != nil {
			return fmt.Errorf("reading the snapshot: %w", err)
		}
		if err := r.write(chunk); err != nil {
			return err
		}
		r.advance(Fetching)
	}
	return nil
}

// advance sets the state, and restarts the timeout.
func (r *Replica) advance(s State) {
	r.hub.mu.Lock()
	defer r.hub.mu.Unlock()
	r.state = s
	r.heard = time.Now()
}

// sendStream sends the stream until the replica is removed, or a write fails.
func (r *Replica) sendStream() error {
	for sent := 0; ; {
		data, ok := r.next(sent)
		if !ok {
			return errGone
		}
		sent = len(data)
		if sent > 0 {
			if err := r.write(data); err != nil {
				return err
			}
			continue
		}
		select {
		case <-r.wake:
		case <-r.gone:
		}
	}
}

// next moves the cursor past the bytes that were sent, and returns the next bytes. ok is false if the replica was removed.
func (r *Replica) next(sent int) (data []byte, ok bool) {
	r.hub.mu.Lock()
	defer r.hub.mu.Unlock()
	if !r.cursor.valid() {
		return nil, false
	}
	r.cursor.moveTo(r.cursor.offset + int64(sent))
	return r.cursor.bytes(), true
}

func (r *Replica) write(b []byte) error {
	n, err := r.conn.Write(b)
	r.hub.sent.Add(int64(n))
	return err
}

// releaseExport ends the replica's use of its export, if it has one.
func (r *Replica) releaseExport() {
	r.hub.mu.Lock()
	e := r.export
	r.export = nil
	r.hub.mu.Unlock()
	if e != nil {
		e.release()
	}
}

// end removes the replica, and logs why. err is the error that ended its goroutine.
func (r *Replica) end(err error) {
	r.Close()
	r.releaseExport()
	switch { // r.why does not change after Close, so it can be read without the mutex
	case r.why != nil:
		r.hub.log.Warn("a replica was disconnected", "replica", r.addr(), "reason", r.why)
	case err != nil:
		r.hub.log.Info("the connection to a replica has ended", "replica", r.addr(), "reason", err)
	}
}
