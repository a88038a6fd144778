package link

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
)

func TestPeerAddresses(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		client := startLink(t, "client", func(o *Options) { o.Advertise = "client.example:1" })
		server := startLink(t, "server", func(o *Options) {
			o.Handle = func(ctx context.Context, _ string, _ byte, _ int, _ []byte) ([]byte, error) {
				return []byte(Caller(ctx).Addr), nil
			}
		})
		if got, err := client.Call(testContext(t), server.Addr(), 0, 0, nil); string(got) != client.Addr() {
			t.Errorf("the caller has the address %q, %v", got, err)
		}
		if got, err := client.PeerAt(testContext(t), server.Addr()); got != (Peer{ID: "server", Addr: server.Addr()}) {
			t.Errorf("the listener is %v, %v", got, err)
		}
	})
}

// TestAddressInProof: a dialer of an earlier version sends no address, and an address that was changed on its way is rejected.
func TestAddressInProof(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		l := startLink(t, "l")
		for _, test := range []struct {
			mark, proved, sent string
			want               error
		}{
			{"", "", "", nil},
			{"address?", "\x00\x03a:1", "\x00\x03a:1", nil},
			{"address?", "\x00\x03a:1", "\x00\x03b:1", ErrSecret},
		} {
			conn := dialRaw(t, l.Addr())
			h := hello{purpose: purposeCalls, node: "x"}
			copy(h.nonce[:], test.mark)
			_, _ = conn.Write(h.encode())
			header := make([]byte, 3)
			_, _ = io.ReadFull(conn, header)
			_, second, err := readHelloBody(conn, header, int(binary.BigEndian.Uint16(header[1:])))
			if err != nil {
				t.Fatal(err)
			}
			third := proof(l.options.Secret, dialerLabel, h.encode(), slices.Concat(second, []byte(test.proved)))
			_, _ = conn.Write(append(third, test.sent...))
			if err := readCode(conn); !errors.Is(err, test.want) {
				t.Errorf("sending %q: got %v, want %v", test.sent, err, test.want)
			}
		}
	})
}

// TestGuardedStreams: a stream that is already open carries nothing once its peer is no longer admitted.
func TestGuardedStreams(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		var fenced atomic.Bool
		admits := func(Peer, bool) bool { return !fenced.Load() }
		client, server := startLink(t, "client").GuardedStreams(1, admits), startLink(t, "server").GuardedStreams(1, admits)
		addr := raft.ServerAddress(server.Addr().String())
		out, err := client.Dial(addr, time.Second)
		if err != nil {
			t.Fatal(err)
		}
		in, _ := server.Accept()
		if _, err := out.Write([]byte("late")); err != nil {
			t.Fatal(err)
		}
		fenced.Store(true)
		_, err = in.Read(make([]byte, 4))
		wantErrors(t, err, errNotAdmitted)
		_, err = out.Write([]byte("more"))
		wantErrors(t, err, errNotAdmitted)
		_, err = client.Dial(addr, time.Second)
		wantErrors(t, err, ErrGroup)
	})
}
