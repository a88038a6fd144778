package main

import (
	"bytes"
	"net"
	"time"
)

// Servers listen on directHost. With the flag -rtt they reach each other through delayedHost, where a proxy listens on the same ports.
const (
	directHost  = "127.0.0.1"
	delayedHost = "127.0.0.2"
)

// serveDelayed forwards the connections of a listener to an address, and delays their bytes in each direction. It returns when the
// listener is closed. A connection lasts until one of its ends closes it.
func serveDelayed(l net.Listener, addr string, delay time.Duration) {
	for {
		in, err := l.Accept()
		if err != nil {
			return
		}
		out, err := net.Dial("tcp", addr)
		if err != nil {
			_ = in.Close()
			continue
		}
		go copyDelayed(in, out, delay)
		go copyDelayed(out, in, delay)
	}
}

// copyDelayed copies from src to dst, and then closes dst. It keeps reading while earlier bytes wait, so delays do not add up.
func copyDelayed(dst, src net.Conn, delay time.Duration) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, 1024)
	go func() {
		defer close(chunks)
		buf := make([]byte, 64<<10)
		for {
			n, err := src.Read(buf)
			if err != nil {
				return
			}
			chunks <- chunk{bytes.Clone(buf[:n]), time.Now().Add(delay)}
		}
	}()
	for c := range chunks {
		sleepUntil(c.due)
		if _, err := dst.Write(c.data); err != nil {
			_ = src.Close()
		}
	}
	_ = dst.Close()
}
