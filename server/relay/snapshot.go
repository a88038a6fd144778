package relay

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// A kindSnapshot connection lets the origin read a member's snapshot of a group. The origin asks for each piece, so nothing waits in the
// connection while the origin reads other snapshots.

const (
	// maxPiece is the maximum number of bytes in an answer.
	maxPiece = 1 << 20
	// snapshotTimeout limits the wait for the first answer, which the member sends only after it has taken the snapshot. pieceTimeout
	// limits the wait for later answers.
	snapshotTimeout = 30 * time.Minute
	pieceTimeout    = time.Minute
)

// The first byte of an answer.
const (
	answerData  = 0
	answerError = 1
)

// An OpenFunc opens a snapshot of a group, and returns its size in bytes.
type OpenFunc func(group int) (io.ReadCloser, int64, error)

// serveSnapshot answers with the size of a snapshot, and then with a piece for each request. An empty piece marks the end.
func serveSnapshot(conn net.Conn, group int, open OpenFunc) {
	file, size, err := open(group)
	if err == nil {
		defer func() { _ = file.Close() }() // the file was only read
	}
	data := binary.BigEndian.AppendUint64(nil, uint64(size))
	var buf []byte
	for {
		usable := sendAnswer(conn, data, err)
		if !usable {
			return
		}
		var request [4]byte
		if _, err := io.ReadFull(conn, request[:]); err != nil {
			return
		}
		want := int(min(binary.BigEndian.Uint32(request[:]), maxPiece))
		if len(buf) < want {
			buf = make([]byte, want)
		}
		var n int
		n, err = io.ReadFull(file, buf[:want])
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = nil // not an error here: the origin detects a truncated snapshot by its checksum
		}
		data = buf[:n]
	}
}

// sendAnswer sends data or, if answerErr is not nil, the text of that error. It reports whether the connection can still be used.
func sendAnswer(conn net.Conn, data []byte, answerErr error) bool {
	kind := byte(answerData)
	if answerErr != nil {
		kind, data = answerError, fmt.Appendf(nil, "%.1000s", answerErr)
	}
	_ = conn.SetWriteDeadline(time.Now().Add(pieceTimeout)) // if it fails, so does the write
	answer := net.Buffers{binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(data))), data}
	_, err := answer.WriteTo(conn)
	return err == nil && answerErr == nil
}

// OpenSnapshot asks the member at the other end of a new connection for a snapshot of a group. It returns a reader for the snapshot, and
// its size. The caller closes conn.
func OpenSnapshot(conn net.Conn, group int) (io.Reader, int64, error) {
	var size [8]byte
	r := snapshotReader{conn}
	n, err := r.ask(opening(kindSnapshot, uint64(group)), size[:], snapshotTimeout)
	if err == nil && n != len(size) {
		err = errMalformed
	}
	return r, int64(binary.BigEndian.Uint64(size[:])), err
}

type snapshotReader struct{ conn net.Conn }

// Read implements io.Reader. Each call is a request.
func (r snapshotReader) Read(p []byte) (int, error) {
	n, err := r.ask(binary.BigEndian.AppendUint32(nil, uint32(min(len(p), maxPiece))), p, pieceTimeout)
	if err == nil && n == 0 && len(p) > 0 {
		err = io.EOF
	}
	return n, err
}

// ask sends a request, and reads the data of its answer into p.
func (r snapshotReader) ask(request, p []byte, timeout time.Duration) (int, error) {
	var head [5]byte
	_ = r.conn.SetDeadline(time.Now().Add(timeout)) // if it fails, so does the write
	_, err := r.conn.Write(request)
	if err == nil {
		_, err = io.ReadFull(r.conn, head[:])
	}
	n := int(binary.BigEndian.Uint32(head[1:]))
	if head[0] == answerError {
		p = make([]byte, min(n, maxPiece))
	}
	if err == nil && (n > len(p) || head[0] > answerError) {
		return 0, errMalformed
	}
	if err == nil {
		_, err = io.ReadFull(r.conn, p[:n])
	}
	switch {
	case err != nil:
		return 0, fmt.Errorf("the connection to the member has broken: %v", err) // without %w: io.EOF is not the end of the snapshot
	case head[0] == answerError:
		return 0, errors.New(string(p))
	}
	return n, nil
}
