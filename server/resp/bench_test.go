package resp

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/tidwall/redcon"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/socket"
)

// loopConn is a connection that returns the same input again and again.
type loopConn struct {
	scriptedConn
	data []byte
	at   int
}

func (c *loopConn) Read(p []byte) (int, error) {
	n := copy(p, c.data[c.at:])
	c.at += n
	if c.at == len(c.data) {
		c.at = 0
	}
	return n, nil
}

func benchmarkRequest(size int) []byte {
	return AppendCommand(nil, [][]byte{[]byte("SET"), []byte("key:000000000001"), bytes.Repeat([]byte("x"), size)})
}

// BenchmarkConn measures the cost of a pipelined command: in readCommands, in redcon's parser, and in both.
func BenchmarkConn(b *testing.B) {
	for _, size := range []int{3, 64, 1024, 16 << 10} {
		request := benchmarkRequest(size)
		stream := bytes.Repeat(request, max(1, 64<<10/len(request)))
		b.Run(fmt.Sprintf("conn/%d", size), func(b *testing.B) {
			conn := NewConn(&loopConn{data: stream}, testOptions(nil))
			conn.SetAuthenticated(true)
			b.SetBytes(int64(len(request)))
			b.ReportAllocs()
			for left := b.N * len(request); left > 0; {
				batch, err := conn.readCommands()
				if err != nil {
					b.Fatal(err)
				}
				left -= len(batch)
			}
		})
		parse := func(b *testing.B, next func() ([]byte, error)) {
			b.SetBytes(int64(len(request)))
			b.ReportAllocs()
			var args [][]byte
			for left := b.N; left > 0; {
				batch, err := next()
				for ; err == nil && len(batch) > 0; left-- {
					_, args, _, batch, err = redcon.ReadNextCommand(batch, args)
				}
				if err != nil {
					b.Fatal(err)
				}
			}
		}
		b.Run(fmt.Sprintf("redcon/%d", size), func(b *testing.B) {
			parse(b, func() ([]byte, error) { return stream, nil })
		})
		b.Run(fmt.Sprintf("both/%d", size), func(b *testing.B) {
			conn := NewConn(&loopConn{data: stream}, testOptions(nil))
			conn.SetAuthenticated(true)
			parse(b, conn.readCommands)
		})
	}
}

func BenchmarkInline(b *testing.B) {
	line := []byte(`SET key:000000000001 "some \x41 value"`)
	b.ReportAllocs()
	for range b.N {
		command.SplitLine(line)
	}
}

// BenchmarkConnWrite measures a short reply over TCP to a client that reads it.
func BenchmarkConnWrite(b *testing.B) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	defer ln.Close()
	client := dial(b, ln.Addr().String())
	go func() { _, _ = io.Copy(io.Discard, client) }()
	accepted, err := ln.Accept()
	if err != nil {
		b.Fatal(err)
	}
	defer accepted.Close()
	for _, timed := range []bool{false, true} {
		conn := NewConn(socket.Of(accepted), testOptions(nil))
		if timed {
			conn.direct = nil
		}
		b.Run(fmt.Sprintf("timed=%v", timed), func(b *testing.B) {
			for b.Loop() {
				if _, err := conn.Write([]byte("+OK\r\n")); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
