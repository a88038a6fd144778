package resp

import (
	"bytes"
	"io"
	"net"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestConnSplitReads(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for range 150 {
		in := randomRequests(r, r.IntN(30))
		if r.IntN(2) == 0 {
			in = corrupt(r, in)
		}
		authenticated := r.IntN(4) > 0
		conn, c := newScripted(authenticated, bytes.Clone(in))
		stream, answer := passedOn(t, conn, c)
		for name, pieces := range map[string][][]byte{"bytes": cutBytes(bytes.Clone(in)), "random": cutRandom(r, bytes.Clone(in))} {
			conn, c := newScripted(authenticated, pieces...)
			if s, a := passedOn(t, conn, c); s != stream || a != answer {
				t.Fatalf("input %q\nwhole:  %q %q\n%s: %q %q", in, stream, answer, name, s, a)
			}
		}
	}
}

func TestConnReference(t *testing.T) {
	t.Parallel()
	r := newRand(t)
	for range 300 {
		in := randomRequests(r, 1+r.IntN(20))
		if r.IntN(3) > 0 {
			in = corrupt(r, in)
		}
		checkAgainstReference(t, in, r.IntN(3) > 0, cutRandom(r, bytes.Clone(in)))
	}
}

func TestConnLongLines(t *testing.T) {
	t.Parallel()
	ping := "*1\r\n$4\r\nPING\r\n"
	ones := func(n int) string { return strings.Repeat("1", n) }
	for _, c := range []struct{ name, in, answer string }{
		{"inline at the limit", "PING " + ones(65531) + "\n", ""},
		{"inline over the limit", "PING " + ones(65532) + "\n", errInlineTooBig},
		{"inline without end", "PING " + ones(65531), ""},
		{"inline over without end", "PING " + ones(65532), errInlineTooBig},
		{"hidden by a NUL", "PI\x00NG\r\n" + ones(65529), ""},
		{"hidden over the limit", "PI\x00NG\r\n" + ones(65530), errInlineTooBig},
		{"count at the limit", "*" + ones(65535), ""},
		{"count over the limit", "*" + ones(65536), errCountTooBig},
		{"count at the limit, ended", "*" + ones(65535) + "\r\n", errCount},
		{"length at the limit", "*1\r\n$" + ones(65535), ""},
		{"length over the limit", "*1\r\n$" + ones(65536), errBulkTooBig},
	} {
		for _, before := range []string{"", ping} {
			for cut, pieces := range map[string][][]byte{"whole": {[]byte(before + c.in)}, "bytes": cutBytes([]byte(before + c.in))} {
				conn, script := newScripted(true, pieces...)
				_, answer := passedOn(t, conn, script)
				want := ""
				if c.answer != "" {
					want = "-ERR " + c.answer + "\r\n"
				}
				if answer != want {
					t.Errorf("%s after %q, %s: answered %q, want %q", c.name, before, cut, answer, want)
				}
			}
		}
	}
}

func TestConnLimitsChange(t *testing.T) {
	t.Parallel()
	o := testOptions(func(l *Limits) { l.MaxBulk = 4 })
	request := []byte("*1\r\n$4\r\nPING\r\n")
	c := &scriptedConn{pieces: [][]byte{request}}
	conn := NewConn(c, o)
	if batch, err := conn.readCommands(); err != nil || len(batch) != len(request) {
		t.Fatalf("read %q, %v", batch, err)
	}
	o.Limits.Store(&Limits{MaxBulk: 3, MaxArgs: 10, MaxQuery: 1 << 20})
	c.pieces = [][]byte{request}
	if _, err := conn.readCommands(); err == nil || err.Error() != errBulk {
		t.Fatalf("over the new limit: %v", err)
	}
}

func TestConnAuthentication(t *testing.T) {
	t.Parallel()
	long := AppendCommand(nil, bytes.Fields([]byte("PING 1 2 3 4 5 6 7 8 9 10 11")))
	for _, known := range []bool{true, false} {
		conn, c := newScripted(false, append([]byte("AUTH secret\r\n*1\r\n$4\r\nPING\r\n"), long...))
		if batch, err := conn.readCommands(); err != nil || string(batch) != "*2\r\n$4\r\nAUTH\r\n$6\r\nsecret\r\n"+ping {
			t.Fatalf("readCommands returned %q, %v", batch, err)
		}
		if c.answer.Len() > 0 {
			t.Fatalf("answered %q before AUTH was executed", c.answer.String())
		}
		conn.SetAuthenticated(known)
		batch, err := conn.readCommands()
		if known && string(batch) != string(long) {
			t.Fatalf("after AUTH: %q, %v", batch, err)
		}
		if !known && c.answer.String() != "-ERR "+errCountNoAuth+"\r\n" {
			t.Fatalf("after a wrong AUTH: %q, %v; answered %q", batch, err, c.answer.String())
		}
	}
}

func TestConnQueryLimit(t *testing.T) {
	t.Parallel()
	var reported []*CloseError
	o := testOptions(func(l *Limits) { l.MaxQuery = 1 << 20 })
	o.OnClose = func(_ *Conn, r *CloseError) { reported = append(reported, r) }
	c := &scriptedConn{pieces: [][]byte{[]byte("*2\r\n$4\r\nECHO\r\n$5000000\r\n"), make([]byte, 5000000)}}
	conn := NewConn(c, o)
	conn.SetAuthenticated(true)
	_, err := conn.readCommands()
	if len(reported) != 1 || error(reported[0]) != err || reported[0].Reason != CloseQueryBuffer || c.answer.Len() > 0 {
		t.Fatalf("above the limit of the query buffer: readCommands returned %v, OnClose got %v, the client got %q", err, reported, c.answer.String())
	}
	if left := 5000000 - len(c.pieces[0]); left > 2<<20 || cap(conn.buf) > 2<<20 {
		t.Fatalf("%d bytes were read under a limit of 1 MiB, into a buffer of %d", left, cap(conn.buf))
	}
}

// TestRefusedInputIsFreed: the connection of a refused client stays open for a while, so that it can read the error. Meanwhile it must not
// keep the memory that the server is short of.
func TestRefusedInputIsFreed(t *testing.T) {
	t.Parallel()
	const head = "*2\r\n$4\r\nECHO\r\n$5000000\r\n"
	granted := int64(0)
	o := testOptions(func(*Limits) {})
	o.TakeMemory = func(n int64) bool {
		granted += n
		return granted < 2<<20
	}
	conn := NewConn(&scriptedConn{pieces: [][]byte{[]byte(ping + head), make([]byte, 5000000)}}, o)
	conn.SetAuthenticated(true)
	batch, err := conn.readCommands()
	if err != nil {
		t.Fatal(err)
	}
	conn.ReadAhead()
	if string(batch) != ping {
		t.Errorf("the command in use has become %q", batch)
	}
	_, _ = conn.readCommands()
	if e := conn.closeErr.Load(); e == nil || e.Reason != CloseQueryBuffer || !bytes.HasPrefix(e.Query, []byte(head)) {
		t.Errorf("the connection has ended with %+v", e)
	}
	if used, free := conn.QueryBuffer(); used+free > minBuffer {
		t.Errorf("the query buffer still has %d bytes", used+free)
	}
}

func TestCloseErrorQuery(t *testing.T) {
	t.Parallel()
	ping := "*1\r\n$4\r\nPING\r\n"
	for _, c := range []struct {
		in, query string
		cause     CloseReason
	}{
		{ping + "*x\r\n" + ping, "*x\r\n" + ping, CloseProtocolError},
		{ping + "*1\r\n$x\r\nrest", "$x\r\nrest", CloseProtocolError},
		{"PING 'a\nrest", "PING 'a\nrest", CloseProtocolError},
		{ping + "*11\r\n", "*11\r\n", CloseProtocolError},
		{ping + "POST / HTTP/1.1\r\nHost: x\r\n", "POST / HTTP/1.1\r\nHost: x\r\n", CloseHTTP},
		{"*1\r\n$5\r\nhOST:\r\n", "*1\r\n$5\r\nhOST:\r\n", CloseHTTP},
	} {
		conn, script := newScripted(false, []byte(c.in))
		var reported *CloseError
		conn.options.OnClose = func(_ *Conn, r *CloseError) { reported = r }
		passedOn(t, conn, script)
		if reported == nil || reported.Reason != c.cause || string(reported.Query) != c.query {
			t.Errorf("input %q: OnClose got %+v", c.in, reported)
		}
		if c.cause == CloseHTTP {
			if n, err := conn.Write([]byte("+PONG\r\n")); n != 7 || err != nil || script.answer.Len() > 0 {
				t.Errorf("%q: answered %q (%d, %v)", c.in, script.answer.String(), n, err)
			}
		}
	}
}

// TestConnHTTP sends commands with names that occur in HTTP. As in Redis, the connection must be closed when such a command is
// complete, and not before.
func TestConnHTTP(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"POST", "Host:", "POSTS"} {
		long := AppendCommand(nil, [][]byte{[]byte(name), make([]byte, 2*maxBuffer)})
		for _, cut := range []int{0, 1} {
			conn, c := newScripted(true, append([]byte("PING\r\n"), long[:len(long)-cut]...))
			commands := parseAll(t, conn)
			r, want := conn.closeErr.Load(), 1
			if cut == 0 && !isHTTP([]byte(name)) {
				want = 2
			}
			if len(commands) != want || c.answer.Len() > 0 || (r != nil) != (cut == 0 && isHTTP([]byte(name))) {
				t.Errorf("%s: %d commands, refusal %v, answered %q", name, len(commands), r, c.answer.String())
			}
		}
	}
}

// TestConnBatches checks which commands readCommands returns in one batch.
func TestConnBatches(t *testing.T) {
	t.Parallel()
	one, two := ping, string(AppendCommand(nil, [][]byte{[]byte("ECHO"), make([]byte, 1000)}))
	for _, c := range []struct {
		in   string
		want []string
	}{
		{one + two + one, []string{one + two + one}},
		{one + "*0\r\n" + two + one + two[:10], []string{one + two + one}},
		{"\r\n" + one + "\r\n*-1\r\n*0\r\n" + one, []string{one + one}},
		{one + "PING\r\n" + two + two, []string{one + ping + two + two}},
		{"PING\nPING\n", []string{ping + ping}},
		{one + "PING\n\nPING\n" + two + "PING\nPI", []string{one + ping + ping + two + ping}},
		{"PING\nPING 'x\nPING\n", []string{ping}},
		{one + "*x\r\n", []string{one}},
		{one + "PING 'x\r\n", []string{one}},
	} {
		conn, _ := newScripted(true, []byte(c.in))
		var got []string
		for {
			batch, err := conn.readCommands()
			if err != nil {
				break
			}
			got = append(got, string(batch))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("input %.100q\n got batches %.100q\nwant %.100q", c.in, got, c.want)
		}
	}
}

// TestConnAnnouncedLength: the buffer must not grow because of a length that a client has only announced.
func TestConnAnnouncedLength(t *testing.T) {
	t.Parallel()
	conn, _ := newScripted(true, []byte("*1048576\r\n$536870912\r\nx"))
	passedOn(t, conn, &scriptedConn{})
	if cap(conn.buf) > minBuffer {
		t.Errorf("the buffer has %d bytes after only a header has arrived", cap(conn.buf))
	}
}

// TestConnLongCommands reads long commands that arrive in pieces. The memory that is allocated for them must be limited.
func TestConnLongCommands(t *testing.T) {
	r := newRand(t)
	many := [][]byte{[]byte("ECHO")}
	for i := range 20000 {
		many = append(many, []byte(strconv.Itoa(i)))
	}
	mixed := [][]byte{[]byte("ECHO")}
	for range 50 {
		mixed = append(mixed, make([]byte, r.IntN(1<<r.IntN(19))))
	}
	for name, command := range map[string][][]byte{
		"one long argument": {[]byte("ECHO"), make([]byte, 1<<20)},
		"many short ones":   many,
		"many of any size":  mixed,
		"a long name":       {make([]byte, 100000)},
	} {
		long := AppendCommand(nil, command)
		in := bytes.Join([][]byte{[]byte("*1\r\n$4\r\nPING\r\n"), long, []byte("PING\r\n"), long, long[:len(long)-1]}, nil)
		for _, pieces := range [][][]byte{{bytes.Clone(in)}, cutRandom(r, bytes.Clone(in))} {
			checkAgainstReference(t, in, true, pieces)
		}
		conn, _ := newScripted(true, cutRandom(r, long)...)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		batch, err := conn.readCommands()
		runtime.ReadMemStats(&after)
		if err != nil || string(batch) != string(long) {
			t.Fatalf("%s: read %d bytes, %v", name, len(batch), err)
		}
		if total := int(after.TotalAlloc - before.TotalAlloc); total > 5*len(long) {
			t.Errorf("%s: %d bytes were allocated, want at most 5 times the command's length", name, total)
		}
	}
}

// TestTidy: the query buffer grows with what a client sends at once. Tidy frees it, but not with a part of a command in it.
func TestTidy(t *testing.T) {
	t.Parallel()
	many := []byte(strings.Repeat(ping, 1000))
	conn, script := newScripted(true, many, many, many, many, many, []byte(ping[:5]))
	total, largest := 0, 0
	for total < 5*len(many) {
		batch, err := conn.readCommands()
		if err != nil {
			t.Fatal(err)
		}
		total += len(batch)
		largest = max(largest, cap(conn.buf))
	}
	if largest <= minBuffer || largest > maxBuffer {
		t.Errorf("the buffer of a busy connection had %d bytes", largest)
	}
	if _, err := conn.Commands(); err != nil {
		t.Fatal(err)
	}
	conn.Tidy()
	if used, free := conn.QueryBuffer(); cap(conn.buf) != 0 || used != 0 || free != 0 {
		t.Errorf("the buffer of an idle connection has %d bytes, and is reported as %d and %d", cap(conn.buf), used, free)
	}
	if _, err := conn.Receive(); err != nil {
		t.Fatal(err)
	}
	conn.Tidy()
	script.pieces = [][]byte{[]byte(ping[5:])}
	if batch, err := conn.readCommands(); err != nil || string(batch) != ping {
		t.Errorf("a command that was received in two parts, with Tidy between them: %q, %v", batch, err)
	}
}

func TestConnWriteTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		var reported *CloseError
		o := testOptions(func(l *Limits) { l.WriteTimeout = 10 * time.Second })
		o.Sent = new(atomic.Int64)
		o.OnClose = func(_ *Conn, r *CloseError) { reported = r }
		conn := NewConn(server, o)
		go func() { // a slow client that reads
			p := make([]byte, 64<<10)
			for range 12 {
				time.Sleep(2 * time.Second)
				_, _ = io.ReadFull(client, p)
			}
		}()
		if n, err := conn.Write(make([]byte, 12*64<<10)); err != nil {
			t.Fatalf("writing to a slow client: %d, %v", n, err)
		}
		start := time.Now()
		n, err := conn.Write([]byte("+OK\r\n"))
		if n != 0 || reported == nil || err != error(reported) || reported.Reason != CloseWriteTimeout || time.Since(start) != 10*time.Second {
			t.Errorf("writing to a client that does not read: %d, %v after %v, want a timeout after 10s", n, err, time.Since(start))
		}
		if _, err := conn.Write([]byte("+OK\r\n")); err == nil {
			t.Error("a write after the timeout succeeded")
		}
		if _, err := client.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("the connection is not closed after the timeout: %v", err)
		}
		if o.Sent.Load() != 12*64<<10 {
			t.Errorf("Sent is %d bytes, want only those that the client has read", o.Sent.Load())
		}
	})
}

// A large command is not copied because of the inline commands around it, and a batch of copies is bounded.
func TestJoinedBatchesAreBounded(t *testing.T) {
	large := string(AppendCommand(nil, [][]byte{[]byte("ECHO"), make([]byte, 4*maxBuffer)}))
	conn, _ := newScripted(true)
	conn.buf = []byte("PING\n" + large + "*0\r\n" + large + strings.Repeat("PING\n", maxBuffer))
	var got []byte
	for batch, _ := conn.scan(); len(batch) > 0; batch, _ = conn.scan() {
		got = append(got, batch...)
		if len(conn.joined) > maxBuffer+len(ping) {
			t.Fatalf("a batch has %d copied bytes", len(conn.joined))
		}
	}
	if want := ping + large + large + strings.Repeat(ping, maxBuffer); string(got) != want {
		t.Errorf("the batches differ from the input: got %d bytes, want %d", len(got), len(want))
	}
}
