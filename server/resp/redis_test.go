package resp

import (
	"bytes"
	"errors"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// protocolCase is an input that a client sends at once, and the replies of Redis 7.0.
type protocolCase struct {
	in, out string
	closes  bool // the server closes the connection because of the input
}

const (
	ping = "*1\r\n$4\r\nPING\r\n"
	pong = "+PONG\r\n"
)

func protocolError(text string) string { return "-ERR Protocol error: " + text + "\r\n" }

// protocolCases returns the cases for a client that is authenticated, or needs no password.
func protocolCases() []protocolCase {
	return slices.Concat(headerCases(), inlineCases(), closeCases())
}

func headerCases() []protocolCase {
	invalidCount, invalidBulk := protocolError("invalid multibulk length"), protocolError("invalid bulk length")
	dollar := func(got string) string { return protocolError("expected '$', got '" + got + "'") }
	return []protocolCase{
		// The number of arguments.
		{"*0\r\n" + ping, pong, false},
		{"*-1\r\n" + ping, pong, false},
		{"*-9223372036854775808\r\n" + ping, pong, false},
		{"*-9223372036854775809\r\n" + ping, invalidCount, true},
		{"*2147483648\r\n" + ping, invalidCount, true},
		{"*1048576\r\n", "", false},
		{"*\r\n" + ping, invalidCount, true},
		{"*+1\r\n$4\r\nPING\r\n", invalidCount, true},
		{"*01\r\n$4\r\nPING\r\n", invalidCount, true},
		{"*-0\r\n" + ping, invalidCount, true},
		{"* 1\r\n$4\r\nPING\r\n", invalidCount, true},
		{"*1x\r\n$4\r\nPING\r\n", invalidCount, true},
		{"*1\n$4\r\nPING\r\n", invalidCount, true},
		{"*1", "", false},
		{"*1\r", "", false},
		// The length of an argument.
		{"*1\r\n+PING\r\n", dollar("+"), true},
		{"*1\r\n\r\n", dollar(" "), true},
		{"*1\r\n\n\r\n", dollar(" "), true},
		{"*1\r\n\xff\r\n", dollar("\xff"), true},
		{"*1\r\n+", "", false},
		{"*1\r\n\x00\r\n", "", false},
		{"*1\r\n$-1\r\n", invalidBulk, true},
		{"*1\r\n$\r\n", invalidBulk, true},
		{"*1\r\n$+4\r\nPING\r\n", invalidBulk, true},
		{"*1\r\n$04\r\nPING\r\n", invalidBulk, true},
		{"*1\r\n$-0\r\n\r\n", invalidBulk, true},
		{"*1\r\n$536870912\r\n", "", false},
		{"*1\r\n$536870913\r\n", invalidBulk, true},
		{"*1\r\n$99999999999999999999\r\n", invalidBulk, true},
		{"*2\r\n$4\r\nECHO\r\n$0\r\n\r\n", "$0\r\n\r\n", false},
		// Bytes that Redis ignores.
		{"*1\rX$4\r\nPING\r\n", pong, false},
		{"*1\r\r$4\r\nPING\r\n", pong, false},
		{"*1\r\n$4\rXPING\r\n", pong, false},
		{"*1\r\n$4\r\nPINGXX" + ping, pong + pong, false},
	}
}

func inlineCases() []protocolCase {
	quotes := protocolError("unbalanced quotes in request")
	return []protocolCase{
		{"\r\n\n  \r\n\t\n" + ping, pong, false},
		{"PING\n" + ping, pong + pong, false},
		{"PING\r\r\n", pong, false},
		{"\rPING\r\n", pong, false},
		{" PING x\r\n", "$1\r\nx\r\n", false},
		{"PING\tx\r\n", "$1\r\nx\r\n", false},
		{"PING \v\fa\r\n", "$1\r\na\r\n", false},
		{"PING a\vb\r\n", "$3\r\na\vb\r\n", false},
		{"PING \"\"\r\n", "$0\r\n\r\n", false},
		{"\"PING\" 'x'\r\n", "$1\r\nx\r\n", false},
		{`PING "\x41\n\r\t\b\a\q\x4\xZZ\"\\"` + "\r\n", "$14\r\nA\n\r\t\b\aqx4xZZ\"\\\r\n", false},
		{`PING 'a\nb\'c'` + "\r\n", "$6\r\na\\nb'c\r\n", false},
		{"PING \\n\r\n", "$2\r\n\\n\r\n", false},
		{"PING a\"b\"\r\n", "$2\r\nab\r\n", false},
		{"PING \xa0x\x85\r\n", "$3\r\n\xa0x\x85\r\n", false},
		{"PING \"a\r\n" + ping, quotes, true},
		{"PING 'a\r\n" + ping, quotes, true},
		{"PING \"a\\\r\n" + ping, quotes, true},
		{"PING \"a\"b\r\n", quotes, true},
		{"PING 'a'b\r\n", quotes, true},
		{"PI\x00NG\r\n" + ping, "", false},
		{"PING \"a\x00b\"\r\n" + ping, "", false},
		{"PING", "", false},
	}
}

func closeCases() []protocolCase {
	invalidCount, quotes := protocolError("invalid multibulk length"), protocolError("unbalanced quotes in request")
	return []protocolCase{
		// The commands before an error must be answered first.
		{ping + "PING x\r\n*x\r\n" + ping, pong + "$1\r\nx\r\n" + invalidCount, true},
		{ping + "PING 'x\r\n", pong + quotes, true},
		{ping + "*1\r\n$4\r\nPI", pong, false},
		// HTTP.
		{"POST / HTTP/1.1\r\nHost: x\r\n\r\n" + ping, "", true},
		{"*1\r\n$4\r\nPoSt\r\n" + ping, "", true},
		{"host: x\r\n" + ping, "", true},
		{ping + "HOST:\r\n", "", true},
		// Lines without an end.
		{"PING " + strings.Repeat("x", 65531), "", false},
		{"PING " + strings.Repeat("x", 65532), protocolError("too big inline request"), true},
		{"PI\x00NG " + strings.Repeat("x", 65531), protocolError("too big inline request"), true},
		{"*" + strings.Repeat("1", 65535), "", false},
		{"*" + strings.Repeat("1", 65536), protocolError("too big mbulk count string"), true},
		{"*1\r\n$" + strings.Repeat("1", 65535), "", false},
		{"*1\r\n$" + strings.Repeat("1", 65536), protocolError("too big bulk count string"), true},
		{"*1\r\n\x00" + strings.Repeat("\r", 65536), protocolError("too big bulk count string"), true},
	}
}

// noAuthCases returns the cases for a client that needs the password "secret".
func noAuthCases() []protocolCase {
	count, bulk := protocolError("unauthenticated multibulk length"), protocolError("unauthenticated bulk length")
	denied := "-NOAUTH Authentication required.\r\n"
	eleven := "*11\r\n" + strings.Repeat("$4\r\nPING\r\n", 11)
	echo := "*2\r\n$4\r\nECHO\r\n$16385\r\n" + strings.Repeat("x", 16385) + "\r\n"
	auth := "*2\r\n$4\r\nAUTH\r\n$6\r\nsecret\r\n"
	return []protocolCase{
		{"*10\r\n", "", false},
		{"*11\r\n", count, true},
		{"*1\r\n$16384\r\n", "", false},
		{"*1\r\n$16385\r\n", bulk, true},
		{"*2147483648\r\n", protocolError("invalid multibulk length"), true},
		{"*1\r\n$536870913\r\n", protocolError("invalid bulk length"), true},
		{ping + "*11\r\n", denied + count, true},
		{"PING " + strings.Repeat("x", 20000) + "\r\n", denied, false},
		{auth + echo, "+OK\r\n$16385\r\n" + strings.Repeat("x", 16385) + "\r\n", false},
		{auth + eleven, "+OK\r\n-ERR wrong number of arguments for 'ping' command\r\n", false},
		{"AUTH secret\r\n" + ping, "+OK\r\n" + pong, false},
		{"POST /\r\n", "", true},
	}
}

// commandErrors matches errors that do not concern the protocol. exchange replaces them by the same text, because the test server
// has only a few commands.
var commandErrors = regexp.MustCompile(`(?m)^-ERR (unknown command|wrong number of arguments).*$`)

// exchange sends in, and returns all replies. If closes is set, the server is expected to close the connection. Otherwise
// exchange closes the sending side.
func exchange(t *testing.T, addr, in string, closes bool) string {
	t.Helper()
	c, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := io.WriteString(c, in); err != nil {
		t.Fatal(err)
	}
	if !closes {
		_ = c.(*net.TCPConn).CloseWrite()
	}
	out, err := io.ReadAll(c)
	// A reset means that the server closed the connection without reading all input.
	if err != nil && !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("%.200q: %v", in, err)
	}
	return commandErrors.ReplaceAllString(string(out), "-ERR any")
}

func checkCases(t *testing.T, addr string, cases []protocolCase) {
	t.Helper()
	for _, c := range cases {
		want := commandErrors.ReplaceAllString(c.out, "-ERR any")
		if got := exchange(t, addr, c.in, c.closes); got != want {
			t.Errorf("%.200q: answered %.200q, want %.200q", c.in, got, want)
		}
	}
}

// TestProtocolCases runs the cases on a Conn. TestRedisProtocolCases runs them on redis-server, which shows that the expected
// replies are those of Redis.
func TestProtocolCases(t *testing.T) {
	t.Parallel()
	checkCases(t, startServer(t, *testOptions(nil), ""), protocolCases())
	checkCases(t, startServer(t, *testOptions(nil), "secret"), noAuthCases())
}

func TestRedisProtocolCases(t *testing.T) {
	t.Parallel()
	checkCases(t, redistest.StartTCP(t), protocolCases())
	checkCases(t, redistest.StartTCP(t, "--requirepass", "secret"), noAuthCases())
}

// TestRedisRandomStreams sends random input, and compares the replies with those of redis-server.
func TestRedisRandomStreams(t *testing.T) {
	t.Parallel()
	redis := redistest.StartTCP(t)
	ours := startServer(t, *testOptions(nil), "")
	r := newRand(t)
	for range 400 {
		in := string(corrupt(r, randomRequests(r, 1+r.IntN(6))))
		if want, got := exchange(t, redis, in, false), exchange(t, ours, in, false); got != want {
			t.Fatalf("%q:\nRedis replied   %q\nredraft replied %q", in, want, got)
		}
	}
}

// TestRedisInline compares how redraft and redis-server split random lines into arguments. EVAL returns the arguments.
func TestRedisInline(t *testing.T) {
	t.Parallel()
	redis := redistest.StartTCP(t)
	ours := startServer(t, *testOptions(nil), "")
	r := newRand(t)
	for range 600 {
		var in bytes.Buffer
		for range 1 + r.IntN(3) {
			in.WriteString(`EVAL "return ARGV" 0 `)
			for range r.IntN(12) {
				in.WriteByte(" \t\v\f\r\"\"''\\\\nrtbaxX4fFab\x80"[r.IntN(24)])
			}
			in.WriteString([]string{"\n", "\r\n"}[r.IntN(2)])
		}
		if want, got := exchange(t, redis, in.String(), false), exchange(t, ours, in.String(), false); got != want {
			t.Fatalf("%q:\nRedis replied   %q\nredraft replied %q", in.String(), want, got)
		}
	}
}
