package load

import (
	"bufio"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"
)

func TestReplySize(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		in   string
		size int
		ok   bool
	}{
		{"", 0, true}, {"+OK\r", 0, true}, {"+OK\r\n+", 5, true}, {"-ERR x\r\n", 8, true}, {":12\r\n", 5, true},
		{"$-1\r\n$", 5, true}, {"$3\r\nab", 0, true}, {"$3\r\nabc\r\n+", 9, true}, {"$x\r\n", 0, false}, {"%1\r\n", 0, false},
		{"*2\r\n:1\r\n", 0, true}, {"*2\r\n:1\r\n:2\r\n+", 12, true}, {"*1\r\n?\r\n", 0, false},
	} {
		if size, ok := replySize([]byte(c.in)); size != c.size || ok != c.ok {
			t.Errorf("replySize(%q) = %d, %t, want %d, %t", c.in, size, ok, c.size, c.ok)
		}
	}
}

// serve answers each request of a connection with the reply for the command's name, and sends the request to seen.
func serve(conn net.Conn, replies map[string]string, seen chan<- string) {
	defer func() { _ = conn.Close() }()
	in := bufio.NewReader(conn)
	line := func() string {
		s, err := in.ReadString('\n')
		if err != nil {
			return ""
		}
		return strings.TrimSpace(s)
	}
	for {
		head := line()
		if head == "" {
			return
		}
		var words []string
		for range int(head[1] - '0') {
			line()
			words = append(words, line())
		}
		select {
		case seen <- strings.Join(words, " "):
		default:
		}
		if _, err := io.WriteString(conn, replies[words[0]]); err != nil {
			return
		}
	}
}

// listen starts a server that answers with the given replies. seen receives the requests.
func listen(t *testing.T, replies map[string]string) (addr string, seen chan string) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	seen = make(chan string, 100_000)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go serve(conn, replies, seen)
		}
	}()
	return l.Addr().String(), seen
}

func TestFillWritesEachKeyOnce(t *testing.T) {
	t.Parallel()
	addr, seen := listen(t, map[string]string{"SET": "+OK\r\n"})
	r, err := Run(Options{Addrs: []string{addr}, Connections: 3, Pipeline: 7, Mix: []Share{{Set, 1}}, Keys: 1000, ValueSize: 4, Fill: true})
	if err != nil || r.Commands != 1000 || len(r.Errors) > 0 {
		t.Fatalf("the result is %+v, %v, want 1000 commands without errors", r, err)
	}
	keys := map[string]bool{}
	for range 1000 { // all requests were answered, so seen has them
		keys[strings.Fields(<-seen)[1]] = true
	}
	if len(keys) != 1000 || !keys[Key(0)] || !keys[Key(999)] {
		t.Errorf("%d different keys were written, want 1000", len(keys))
	}
}

// TestThreads: each connection logs in once, and the results of all threads add up.
func TestThreads(t *testing.T) {
	t.Parallel()
	addr, seen := listen(t, map[string]string{"AUTH": "+OK\r\n", "GET": "-ERR no\r\n"})
	r, err := Run(Options{Addrs: []string{addr}, Password: "secret", Threads: 3, Connections: 5, Pipeline: 1, Mix: []Share{{Get, 1}}, Keys: 1})
	if err != nil {
		t.Fatal(err)
	}
	counts := map[string]int{}
	for len(seen) > 0 {
		counts[<-seen]++
	}
	gets := counts["GET "+Key(0)]
	if full := gets+5 == cap(seen); counts["AUTH secret"] != 5 || gets == 0 || (r.Errors["ERR no"] != gets && !full) {
		t.Errorf("the server has got %v, and the errors are %v", counts, r.Errors)
	}
}

// TestTokensAreNew: a repeated token, even from an earlier run, would not be a write.
func TestTokensAreNew(t *testing.T) {
	t.Parallel()
	addr, seen := listen(t, map[string]string{"RAFT": "+OK\r\n"})
	tokens := map[string]bool{}
	for range 2 {
		r, err := Run(Options{Addrs: []string{addr}, Connections: 3, Pipeline: 7, Mix: []Share{{SetOnce, 1}}, Keys: 100, ValueSize: 4, Fill: true})
		if err != nil {
			t.Fatal(err)
		}
		for range r.Total {
			tokens[strings.Fields(<-seen)[2]] = true
		}
	}
	if len(tokens) != 200 {
		t.Errorf("%d different tokens were sent, want 200", len(tokens))
	}
}

// TestOutstanding: a transaction counts as one command, and only if all its parts and its WAIT succeed.
func TestOutstanding(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		exec, wait string
		want       int
	}{
		{"*2\r\n:1\r\n:1\r\n", ":1\r\n", 20}, {"*2\r\n:1\r\n-OOM\r\n", ":1\r\n", 10}, {"*2\r\n:1\r\n:1\r\n", ":0\r\n", 10},
	} {
		addr, _ := listen(t, map[string]string{"GET": "$-1\r\n", "MULTI": "+OK\r\n", "INCR": "+QUEUED\r\n", "EXPIRE": "+QUEUED\r\n",
			"EXEC": c.exec, "WAIT": c.wait})
		r, err := Run(Options{Addrs: []string{addr}, Connections: 1, Pipeline: 3, Outstanding: 8, Mix: []Share{{Get, 1}, {Transaction, 1}},
			InTurn: true, Keys: 20, Fill: true, Replicas: 1})
		if err != nil || r.Commands != c.want {
			t.Errorf("EXEC %q, WAIT %q: the result is %+v, %v, want %d commands", c.exec, c.wait, r, err, c.want)
		}
	}
}

// awaitRequests waits until n further requests have arrived. On a busy machine, a fixed wait might not be enough for even one.
func awaitRequests(seen chan string, n int) error {
	for range len(seen) + n {
		<-seen
	}
	return nil
}

func TestErrorsDoNotCount(t *testing.T) {
	t.Parallel()
	addr, seen := listen(t, map[string]string{"SET": "-OOM\r\n", "GET": "$2\r\nab\r\n", "WAIT": ":2\r\n"})
	o := Options{Addrs: []string{addr}, Connections: 5, Pipeline: 1, Mix: []Share{{Get, 1}, {Set, 1}}, Keys: 10, Replicas: 1}
	o.While = func() error { return awaitRequests(seen, 200) }
	r, err := Run(o)
	if err != nil || r.Commands == 0 || r.Errors["OOM"] == 0 || r.Latency.Total != uint64(r.Commands) {
		t.Fatalf("the result is %+v, %v, want successful commands, OOM errors, and a latency for each success", r, err)
	}
	o.Mix = []Share{{Incr, 1}}
	o.Replicas = 3
	addr, seen = listen(t, map[string]string{"INCR": ":1\r\n", "WAIT": ":2\r\n"})
	o.Addrs = []string{addr}
	r, err = Run(o)
	if err != nil || r.Commands != 0 || r.Errors["WAIT: too few replicas"] == 0 {
		t.Errorf("the result is %+v, %v, want only errors about too few replicas", r, err)
	}
}

// TestWhile: the run ends when the function returns, regardless of Duration, and returns its error.
func TestWhile(t *testing.T) {
	t.Parallel()
	addr, seen := listen(t, map[string]string{"SET": "+OK\r\n"})
	failure := errors.New("the function has failed")
	o := Options{Addrs: []string{addr}, Connections: 2, Pipeline: 1, Mix: []Share{{Set, 1}}, Keys: 10, ValueSize: 3, Duration: time.Hour,
		While: func() error { <-seen; return nil }}
	if r, err := Run(o); err != nil || r.Duration <= 0 || r.Duration >= time.Hour {
		t.Errorf("got %+v, error %v", r, err)
	}
	o.While = func() error { return failure }
	if _, err := Run(o); !errors.Is(err, failure) {
		t.Errorf("error %v, want that of the function", err)
	}
}

func TestConnectionsSendOwnExchanges(t *testing.T) {
	t.Parallel()
	keys := []string{"a", "b"}
	o := Options{Connections: len(keys), Pipeline: 1, Mix: []Share{{Exchanged, 1}}, Keys: 1}
	var seen []chan string
	for _, key := range keys {
		addr, requests := listen(t, map[string]string{"WATCH": "+OK\r\n", "INCR": ":1\r\n"})
		seen = append(seen, requests)
		o.Addrs = append(o.Addrs, addr)
		e := Exchange{Opening: AppendRequest(nil, "WATCH", key), Commands: AppendRequest(nil, "INCR", key), Replies: 1}
		o.Exchanges = append(o.Exchanges, e, e, e)
	}
	o.While = func() error {
		for i, key := range keys {
			for range 20 {
				if opening, command := <-seen[i], <-seen[i]; opening != "WATCH "+key || command != "INCR "+key {
					t.Errorf("connection %d sent %q and %q, want WATCH and INCR of %q", i, opening, command, key)
				}
			}
		}
		return nil
	}
	if r, err := Run(o); err != nil || len(r.Errors) > 0 {
		t.Errorf("the result is %+v, %v, want no errors", r, err)
	}
}
