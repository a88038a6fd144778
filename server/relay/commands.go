package relay

import (
	"io"
	"strconv"
)

// MaxCommands is the maximum size of the commands of a request, in bytes. It leaves room for the header in a frame.
const MaxCommands = maxFrame + 1 - 1<<20 // 2 GiB minus 1 MiB

// Commands are the commands of a request, each a list of arguments. They are encoded while they are sent, so that a large command is not
// copied.
type Commands [][][]byte

// Size returns the length of the commands in RESP.
func (c Commands) Size() (size int) {
	for _, args := range c {
		size += headerSize(len(args))
		for _, arg := range args {
			size += headerSize(len(arg)) + len(arg) + len("\r\n")
		}
	}
	return size
}

func headerSize(n int) int {
	size := len("$0\r\n")
	for ; n >= 10; n /= 10 {
		size++
	}
	return size
}

// A frameWriter collects the short pieces of a frame, and writes long ones directly. After an error it writes nothing.
type frameWriter struct {
	conn io.Writer
	buf  []byte
	err  error
}

func (w *frameWriter) writeCommands(commands Commands) {
	for _, args := range commands {
		w.writeHeader('*', len(args))
		for _, arg := range args {
			w.writeHeader('$', len(arg))
			w.write(arg)
			w.buf = append(w.buf, "\r\n"...)
		}
	}
}

func (w *frameWriter) writeHeader(kind byte, n int) {
	w.buf = append(strconv.AppendInt(append(w.buf, kind), int64(n), 10), "\r\n"...)
}

func (w *frameWriter) write(b []byte) {
	if len(w.buf)+len(b) > maxCopied {
		w.flush()
	}
	if len(b) <= maxCopied {
		w.buf = append(w.buf, b...)
	} else if w.err == nil {
		_, w.err = w.conn.Write(b)
	}
}

func (w *frameWriter) flush() {
	if w.err == nil && len(w.buf) > 0 {
		_, w.err = w.conn.Write(w.buf)
	}
	w.buf = w.buf[:0]
}
