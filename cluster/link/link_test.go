package link

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// testTimeouts returns intervals that are short enough for tests.
func testTimeouts() timeouts {
	return timeouts{
		handshake:  5 * time.Second,
		dial:       5 * time.Second,
		check:      10 * time.Millisecond,
		ping:       10 * time.Second,
		idle:       10 * time.Second,
		minBackoff: 5 * time.Millisecond,
		maxBackoff: 20 * time.Millisecond,
	}
}

// echo is a handler that returns the body of the request.
func echo(_ context.Context, _ string, _ byte, _ int, body []byte) ([]byte, error) {
	return body, nil
}

// startLink starts a Link for the node id, and closes it at the end of the test. The functions change its options.
func startLink(t *simtest.T, id string, change ...func(*Options)) *Link {
	t.Helper()
	o := Options{
		Listen:    t.FreeAddr(),
		Network:   t.Network,
		NodeID:    id,
		ClusterID: func() string { return "cluster-1" },
		Secret:    []byte("open sesame"),
		Handle:    echo,
		timeouts:  testTimeouts(),
	}
	for _, f := range change {
		f(&o)
	}
	l, err := Listen(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	return l
}

// testRand returns a source of random numbers and logs its seed.
func testRand(t testing.TB) *rand.Rand {
	t.Helper()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// testContext returns a context that expires after 2 minutes.
func testContext(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// raiseMax sets most to n if n is larger. It may be called concurrently.
func raiseMax(most *atomic.Int64, n int64) {
	for {
		seen := most.Load()
		if n <= seen || most.CompareAndSwap(seen, n) {
			return
		}
	}
}

// wantErrors fails the test unless err matches all of wants.
func wantErrors(t testing.TB, err error, wants ...error) {
	t.Helper()
	for _, want := range wants {
		if !errors.Is(err, want) {
			t.Fatalf("got error %v, want %v", err, want)
		}
	}
}

func TestCallsInAnyOrder(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		rng := testRand(t)
		handle := func(_ context.Context, from string, kind byte, group int, body []byte) ([]byte, error) {
			for range int(kind) % 4 {
				runtime.Gosched()
			}
			if kind%16 == 7 {
				return nil, fmt.Errorf("%s refused kind %d group %d, %d bytes", from, kind, group, len(body))
			}
			return append([]byte{kind, byte(group >> 8), byte(group)}, body...), nil
		}
		server := startLink(t, "server", func(o *Options) { o.Handle = handle })
		client := startLink(t, "client")
		ctx := testContext(t)
		var callers sync.WaitGroup
		for range 32 {
			source := rand.New(rand.NewPCG(rng.Uint64(), 0))
			callers.Go(func() {
				for range 100 {
					if err := randomCall(ctx, client, server.Addr(), source); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		callers.Wait()
	})
}

// randomCall makes a random call. The handler must return the kind, the group and the body, or an error.
func randomCall(ctx context.Context, from *Link, addr string, source *rand.Rand) error {
	kind, group := byte(source.Uint32()), int(source.Uint32N(1<<16))
	body := make([]byte, source.Uint32N(300))
	if source.Uint32N(20) == 0 {
		body = make([]byte, source.Uint32N(400<<10))
	}
	for rest := body; len(rest) >= 8; rest = rest[min(len(rest), 1+len(body)/64):] {
		binary.BigEndian.PutUint64(rest, source.Uint64())
	}
	want := append([]byte{kind, byte(group >> 8), byte(group)}, body...)
	got, err := from.Call(ctx, addr, kind, group, body)
	clear(body) // the caller may change the body once Call has returned
	if kind%16 == 7 {
		text := fmt.Sprintf("client refused kind %d group %d, %d bytes", kind, group, len(body))
		if !errors.Is(err, ErrRemote) || err.Error() != text {
			return fmt.Errorf("got error %v, want %q", err, text)
		}
		return nil
	}
	if err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("kind %d group %d: %d bytes and error %v, want %d bytes",
			kind, group, len(got), err, len(want))
	}
	return nil
}

func TestSizes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		limit := func(o *Options) { o.maxFrame = 4 << 20 }
		server := startLink(t, "server", limit, func(o *Options) {
			o.Handle = func(_ context.Context, _ string, kind byte, _ int, body []byte) ([]byte, error) {
				switch kind {
				case 1:
					return make([]byte, 4<<20), nil
				case 2:
					return nil, errors.New(strings.Repeat("x", 5<<20))
				}
				return body, nil
			}
		})
		client := startLink(t, "client", limit)
		ctx := testContext(t)
		for _, size := range []int{0, 1, firstAllocation, firstAllocation + 1, 1 << 20, 4<<20 - frameHeaderSize} {
			body := bytes.Repeat([]byte{byte(size + 1)}, size)
			got, err := client.Call(ctx, server.Addr(), 0, 0, body)
			if err != nil || !bytes.Equal(got, body) {
				t.Fatalf("a body of %d bytes: the answer has %d bytes, error %v", size, len(got), err)
			}
		}
		_, err := client.Call(ctx, server.Addr(), 0, 0, make([]byte, 4<<20-frameHeaderSize+1))
		wantErrors(t, err, ErrNotSent, errTooLarge)
		_, err = client.Call(ctx, server.Addr(), 0, 1<<16, nil)
		wantErrors(t, err, ErrNotSent, errGroupID)
		_, err = client.Call(ctx, server.Addr(), 1, 0, nil)
		wantErrors(t, err, ErrRemote)
		_, err = client.Call(ctx, server.Addr(), 2, 0, nil)
		wantErrors(t, err, ErrRemote)
		if len(err.Error()) != 4<<20-frameHeaderSize {
			t.Fatalf("the error text has %d bytes, want as many as fit into a frame", len(err.Error()))
		}
	})
}

// TestMaxInFlight: calls above the limit must wait in the client, and return ErrNotSent if they expire there. However long the
// handlers take, the connection must stay open, and priority calls must not wait.
func TestMaxInFlight(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		limits := testTimeouts()
		limits.handshake = time.Second
		limits.ping = 500 * time.Millisecond
		limits.idle = 500 * time.Millisecond
		configure := func(o *Options) {
			o.timeouts = limits
			o.Priority = func(kind byte) bool { return kind == 9 }
		}
		var running, most atomic.Int64
		release := make(chan struct{})
		server := startLink(t, "server", configure, func(o *Options) {
			o.Handle = func(ctx context.Context, _ string, kind byte, _ int, body []byte) ([]byte, error) {
				if kind == 9 {
					return body, nil
				}
				raiseMax(&most, running.Add(1))
				defer running.Add(-1)
				select {
				case <-release:
				case <-ctx.Done():
				}
				return body, nil
			}
		})
		client := startLink(t, "client", configure)
		ctx := testContext(t)
		results := make(chan error, maxInFlight+100)
		for range cap(results) {
			go func() {
				_, err := client.Call(ctx, server.Addr(), 0, 0, []byte("x"))
				results <- err
			}()
		}
		redistest.Eventually(t, "the limit of calls in flight to be reached", func() bool { return running.Load() == maxInFlight })
		short, cancel := context.WithTimeout(ctx, 1200*time.Millisecond) // longer than the timeouts of the Links
		defer cancel()
		_, err := client.Call(short, server.Addr(), 0, 0, []byte("x"))
		wantErrors(t, err, ErrNotSent, context.DeadlineExceeded)
		if _, err := client.Call(ctx, server.Addr(), 9, 0, nil); err != nil {
			t.Errorf("a priority call: %v", err)
		}
		close(release)
		for range cap(results) {
			if err := <-results; err != nil {
				t.Fatal(err)
			}
		}
		if most.Load() != maxInFlight {
			t.Errorf("%d handlers ran at once, want %d", most.Load(), maxInFlight)
		}
	})
}

// TestMaxInFlightBytes: the unanswered requests of a connection must together be no larger than the largest frame.
func TestMaxInFlightBytes(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		limit := func(o *Options) { o.maxFrame = 1 << 20 }
		var size, most atomic.Int64
		server := startLink(t, "server", limit, func(o *Options) {
			o.Handle = func(_ context.Context, _ string, _ byte, _ int, body []byte) ([]byte, error) {
				raiseMax(&most, size.Add(int64(len(body))))
				time.Sleep(time.Millisecond)
				size.Add(-int64(len(body)))
				return nil, nil
			}
		})
		client := startLink(t, "client", limit)
		var waiting sync.WaitGroup
		for i := range 40 {
			waiting.Go(func() {
				body := make([]byte, min(i*50<<10, 1<<20-frameHeaderSize))
				if _, err := client.Call(testContext(t), server.Addr(), 0, 0, body); err != nil {
					t.Error(err)
				}
			})
		}
		waiting.Wait()
		if most.Load() > 1<<20 {
			t.Errorf("requests of %d bytes were handled at once, want at most 1 MiB", most.Load())
		}
	})
}

func TestContextEnds(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		started := make(chan struct{}, 1)
		server := startLink(t, "server", func(o *Options) {
			o.Handle = func(ctx context.Context, _ string, kind byte, _ int, body []byte) ([]byte, error) {
				if kind == 1 {
					started <- struct{}{}
					<-ctx.Done()
				}
				return body, nil
			}
		})
		client := startLink(t, "client")
		ctx, cancel := context.WithCancel(testContext(t))
		go func() {
			<-started
			cancel()
		}()
		_, err := client.Call(ctx, server.Addr(), 1, 0, nil)
		wantErrors(t, err, ErrUnknown, context.Canceled)
		var unknown interface{ Unknown() bool }
		if !errors.As(err, &unknown) || !unknown.Unknown() {
			t.Errorf("the error %v does not have Unknown() == true", err)
		}
		_, err = client.Call(ctx, server.Addr(), 0, 0, nil)
		wantErrors(t, err, ErrNotSent, context.Canceled)
		// The connection must still work.
		if _, err := client.Call(testContext(t), server.Addr(), 0, 0, nil); err != nil {
			t.Fatal(err)
		}
	})
}

func TestReconnects(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		addr := t.FreeAddr()
		long := testTimeouts()
		long.minBackoff, long.maxBackoff = time.Hour, time.Hour
		slow := startLink(t, "slow", func(o *Options) { o.timeouts = long })
		client := startLink(t, "client")
		ctx := testContext(t)
		for _, want := range []bool{false, true, true} {
			_, err := slow.Call(ctx, addr, 0, 0, nil)
			wantErrors(t, err, ErrNotSent)
			if errors.Is(err, errBackoff) != want {
				t.Fatalf("a call to a closed port: %v, want errBackoff: %v", err, want)
			}
		}
		for range 3 {
			server := startLink(t, "server", func(o *Options) { o.Listen = addr })
			redistest.Eventually(t, "the client to connect", func() bool {
				_, err := client.Call(ctx, addr, 0, 0, nil)
				return err == nil
			})
			server.Close()
		}
	})
}

func TestClose(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		started := make(chan struct{}, 64)
		var ended atomic.Int64
		wait := func(ctx context.Context, _ string, _ byte, _ int, _ []byte) ([]byte, error) {
			started <- struct{}{}
			<-ctx.Done()
			ended.Add(1)
			return nil, nil
		}
		a := startLink(t, "a", func(o *Options) { o.Handle = wait })
		b := startLink(t, "b", func(o *Options) { o.Handle = wait })
		unauthenticated, err := t.Dial(a.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = unauthenticated.Close() }()
		results := make(chan error, 64)
		for range 32 {
			go func() { _, err := a.Call(t.Context(), b.Addr(), 0, 0, nil); results <- err }()
			go func() { _, err := b.Call(t.Context(), a.Addr(), 0, 0, nil); results <- err }()
		}
		for range 64 {
			<-started
		}
		a.Close()
		for range 64 {
			wantErrors(t, <-results, ErrUnknown)
		}
		redistest.Eventually(t, "b's handlers to end", func() bool { return ended.Load() == 64 })
		_, err = a.Call(t.Context(), b.Addr(), 0, 0, nil)
		wantErrors(t, err, ErrNotSent, errClosed)
		if _, err := a.Streams(0).Accept(); err == nil {
			t.Error("a closed link accepts streams")
		}
		a.Close()
	})
}

func TestOptions(t *testing.T) {
	t.Parallel()
	for name, o := range map[string]Options{
		"no node id":      {Listen: "127.0.0.1:0"},
		"long node id":    {Listen: "127.0.0.1:0", NodeID: strings.Repeat("x", maxNodeID+1)},
		"long cluster id": {Listen: "127.0.0.1:0", NodeID: "a", ClusterID: func() string { return strings.Repeat("x", 65) }},
		"bad address":     {Listen: "127.0.0.1:-1", NodeID: "a"},
	} {
		if l, err := Listen(o); err == nil {
			l.Close()
			t.Errorf("%s: Listen returned no error", name)
		}
	}
}

// TestFrameBytes checks the encoding of a frame. It must not change, because nodes of different versions must understand each
// other.
func TestFrameBytes(t *testing.T) {
	t.Parallel()
	f := frame{number: 0x0102030405060708, kind: 9, group: 0x0a0b, body: []byte("body")}
	want := []byte("\x00\x00\x00\x0f\x01\x02\x03\x04\x05\x06\x07\x08\x09\x0a\x0bbody")
	if got := f.append(nil); !bytes.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if n := binary.BigEndian.Uint32(want); int(n) != f.size()-4 {
		t.Errorf("the frame has the length %d, but its size is %d", n, f.size())
	}
}
