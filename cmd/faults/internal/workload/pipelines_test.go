package workload

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/node"
)

// TestSharedConn: two clients send before the first reply arrives. Each command gets its own reply, and the outcome that the reply implies.
func TestSharedConn(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	client, _ := node.Dialer(func(context.Context, string) (net.Conn, error) { return near, nil }).Dial(t.Context(), "")
	shared := &sharedConn{conn: &levelConn{Client: client}, h: &history.History{Began: time.Now()}, timeout: time.Hour}
	both := [][]string{{"INCR", "k"}, {"GET", "k"}}
	var running sync.WaitGroup
	for id, pipeline := range [][]request{
		{{commands: both[:1]}, {wrapper: "MULTI", commands: both}, {wrapper: "MULTI", commands: both[:1]}},
		{{wrapper: "EVAL", commands: both}, {wrapper: "EVAL", commands: both[:1]}, {wrapper: "MULTI", commands: both[:1]}, {commands: both[1:]}},
	} {
		running.Go(func() { shared.do(&worker{load: new(Load), id: id}, pipeline) })
		if _, err := far.Read(make([]byte, 4096)); err != nil {
			t.Fatal(err)
		}
	}
	_, _ = io.WriteString(far, "-NOTAPPLIED x\r\n"+"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n$1\r\n1\r\n"+"+OK\r\n-MOVED\r\n-EXECABORT\r\n"+
		"*2\r\n-MISCONF\r\n$1\r\n1\r\n"+"-UNCERTAIN\r\n"+"+OK\r\n+QUEUED\r\n")
	_ = far.Close()
	running.Wait()

	var got []string
	shared.h.Count(func(e *history.Event) bool {
		got = append(got, fmt.Sprintf("%d/%d %v%s", e.Client, e.Seq, e, map[history.Outcome]string{history.NotApplied: "!"}[e.Outcome]))
		return true
	})
	want := []string{"0/1 INCR k -> NOTAPPLIED x!", "0/2 INCR k -> 1", "0/2 GET k -> 1", "0/3 INCR k -> EXECABORT!",
		"1/4 INCR k -> MISCONF!", "1/4 GET k -> 1", "1/5 INCR k -> ?", "1/6 INCR k -> ?", "1/7 GET k -> ?"}
	if !slices.Equal(got, want) {
		t.Errorf("the events are\n%q, want\n%q", got, want)
	}
}
