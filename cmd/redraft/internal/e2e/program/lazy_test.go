package program

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestNeverReading: clients that send many requests and never read the replies must be disconnected at their output limit. They must hardly
// slow down other clients. The test alternates between rounds with and without them, so that other load on the machine affects both. Such
// load may still hit only one kind, so a bad result counts only if it occurs three times in a row.
func TestNeverReading(t *testing.T) { harness.Alone(t, testNeverReading) }

func testNeverReading(t *harness.T) {
	t.NeedsRealTime("latencies")
	p := t.NewNode("node", "--client-output-buffer-limit", "normal 64mb 256kb 1").Start().Ready()
	p.Must("SET", "big", strings.Repeat("x", 100_000))
	for range 3 {
		// Differences of a few milliseconds are noise.
		if without, with := besideNeverReading(t, p); with <= max(2*without, without+5*time.Millisecond) {
			return
		}
	}
	t.Error("clients that never read raise the p99 of the other clients")
}

// besideNeverReading returns the p99 of other clients without and with clients that never read.
func besideNeverReading(t *harness.T, p *harness.Node) (without, with time.Duration) {
	const rounds, lazy = 2, 4
	var quiet, beside []time.Duration
	for range rounds {
		quiet = append(quiet, latencies(t, p, func() { time.Sleep(time.Second) })...)
		beside = append(beside, latencies(t, p, func() {
			var cut sync.WaitGroup
			for range lazy {
				cut.Go(func() {
					if err := neverRead(p.Addr); err != nil {
						t.Error(err)
					}
				})
			}
			cut.Wait()
		})...)
	}
	without, with = percentile(quiet, 99), percentile(beside, 99)
	t.Logf("p99 of the other clients: %v without clients that never read (%d commands), %v with %d of them (%d commands)",
		without, len(quiet), with, lazy, len(beside))
	return without, with
}

// neverRead requests 100 MB of replies and does not read them. It returns when the server has closed the connection.
func neverRead(addr string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(redistest.Timeout))
	if _, err := io.WriteString(conn, strings.Repeat("*2\r\n$3\r\nGET\r\n$3\r\nbig\r\n", 1000)); err != nil {
		return err
	}
	// A write error shows that the server has closed the connection. Reading would show that as well, but this client must not
	// read.
	for {
		if _, err := io.WriteString(conn, "*1\r\n$4\r\nPING\r\n"); err != nil {
			var timeout net.Error
			if errors.As(err, &timeout) && timeout.Timeout() {
				return fmt.Errorf("the server did not disconnect the client: %w", err)
			}
			return nil
		}
		time.Sleep(5 * time.Millisecond)
	}
}

// latencies measures the response times of four clients while something runs.
func latencies(t *harness.T, p *harness.Node, something func()) []time.Duration {
	t.Helper()
	stop := make(chan struct{})
	var each [4][]time.Duration
	var running sync.WaitGroup
	for i := range each {
		running.Go(func() {
			c, err := p.Connect()
			if err != nil {
				t.Error(err)
				return
			}
			defer c.Close()
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				words := []string{"GET", "small"}
				if n%10 == 0 {
					words = []string{"SET", "small", "value"}
				}
				began := time.Now()
				if _, err := c.Do(words...); err != nil {
					t.Error(err)
					return
				}
				each[i] = append(each[i], time.Since(began))
			}
		})
	}
	something()
	close(stop)
	running.Wait()
	return slices.Concat(each[:]...)
}

// percentile returns the duration that the given percentage of the values in d does not exceed.
func percentile(d []time.Duration, percent int) time.Duration {
	d = slices.Sorted(slices.Values(d))
	return d[(len(d)-1)*percent/100]
}
