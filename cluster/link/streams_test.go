package link

import (
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
)

// raftTransport starts raft's network transport on the streams of a group of l.
func raftTransport(t testing.TB, l *Link, group int) *raft.NetworkTransport {
	t.Helper()
	layer := l.Streams(group)
	transport := raft.NewNetworkTransport(layer, 3, 10*time.Second, io.Discard)
	t.Cleanup(func() {
		_ = transport.Close()
		transport.CloseStreams()
	})
	return transport
}

func TestStreamsCarryRaft(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		a, b := startLink(t, "a"), startLink(t, "b")
		from := raftTransport(t, a, 0)
		for _, group := range []int{0, 1} {
			raftTransport(t, b, group) // group 1 must not receive the messages of group 0
		}
		to := raftTransport(t, b, 0) // this replaces the first transport of group 0
		if string(to.LocalAddr()) != b.Addr() {
			t.Errorf("the local address is %s, want %s", to.LocalAddr(), b.Addr())
		}
		done := make(chan struct{})
		go func() {
			defer close(done)
			for range 20 {
				rpc := <-to.Consumer()
				rpc.Respond(&raft.AppendEntriesResponse{LastLog: rpc.Command.(*raft.AppendEntriesRequest).Term}, nil)
			}
		}()
		for term := range uint64(20) {
			var got raft.AppendEntriesResponse
			request := raft.AppendEntriesRequest{Term: term, Entries: []*raft.Log{{Data: make([]byte, term*10000)}}}
			if err := from.AppendEntries("b", raft.ServerAddress(b.Addr()), &request, &got); err != nil || got.LastLog != term {
				t.Fatalf("got %d, %v, want %d", got.LastLog, err, term)
			}
		}
		<-done
	})
}

func TestStreamsRouting(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		a := startLink(t, "a")
		b := startLink(t, "b", func(o *Options) {
			o.Advertise = "b.example:1"
			o.timeouts.handshake = 500 * time.Millisecond
		})
		addr := raft.ServerAddress(b.listener.Addr().String())
		if got := b.Streams(0).Addr(); got.String() != "b.example:1" || got.Network() != "tcp" {
			t.Errorf("the address is %v, want the advertised one", got)
		}
		_, err := a.Streams(7).Dial(addr, 5*time.Second)
		wantErrors(t, err, ErrNotSent, ErrGroup)
		_, err = a.Streams(1<<16).Dial(addr, 5*time.Second)
		wantErrors(t, err, errGroupID)

		six, seven := b.Streams(6), b.Streams(7)
		dialed, err := a.Streams(7).Dial(addr, 5*time.Second)
		if err != nil {
			t.Fatal(err)
		}
		accepted, err := seven.Accept()
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(600 * time.Millisecond) // the handshake timeout must not apply to the stream
		if _, err := dialed.Write([]byte("hello")); err != nil {
			t.Fatal(err)
		}
		got := make([]byte, 5)
		if _, err := io.ReadFull(accepted, got); err != nil || string(got) != "hello" {
			t.Fatalf("got %q, %v", got, err)
		}
		_ = seven.Close()
		if _, err := io.ReadFull(dialed, got); err == nil {
			t.Error("the stream is still open after its layer was closed")
		}
		if _, err := seven.Accept(); err == nil {
			t.Error("a closed layer accepts streams")
		}
		_, err = a.Streams(7).Dial(addr, 5*time.Second)
		wantErrors(t, err, ErrGroup)
		dialed, err = a.Streams(6).Dial(addr, 0)
		if err != nil {
			t.Fatal(err)
		}
		b.Close()
		if _, err := io.ReadFull(dialed, got); err == nil {
			t.Error("a stream is still open after its Link was closed")
		}
		_ = six.Close()
	})
}
