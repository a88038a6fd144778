package machine_test

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/turns"
	"github.com/redraftdb/redraft/fsm/reply"
)

const (
	errReadWaited    = "ERR too many long reads: this one did not get its turn within request-timeout"
	errReadDisplaced = "ERR too many long reads: this one was stopped to let others run"
)

const testReadTimeout = 10 * time.Second

// newTimedLog returns a machine whose long reads wait for testReadTimeout.
func newTimedLog(t *testing.T) *machinetest.Log {
	l := machinetest.NewLog(t)
	l.M.SetReadTimeout(func(fraction float64) <-chan time.Time {
		return time.After(time.Duration(fraction * float64(testReadTimeout)))
	})
	return l
}

// addSlowReads takes places for slow reads. They last until the caller releases them.
func addSlowReads(l *machinetest.Log, n int) []turns.Place {
	places := make([]turns.Place, n)
	for i := range places {
		places[i] = l.Core().LargeReads().Wait()
		places[i].Yield()
	}
	return places
}

func TestWaitForTurnTimesOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newTimedLog(t)
		addSlowReads(l, turns.MaxSlow)
		l.Core().LargeReads().Wait()
		var out reply.Recorder
		for _, calls := range slowReads(l, &out) {
			out.Reset()
			began := time.Now()
			readWith(l, calls, nil)
			got, waited := out.String(), time.Since(began)
			if !strings.HasSuffix(got, errReadWaited+"\n") || strings.Count(got, "\n") != len(calls) || waited != testReadTimeout {
				t.Errorf("%s: got %.100q after %v", calls[0].Args[0], got, waited)
			}
		}
	})
}

// TestEndlessReadIsDisplaced: when all places are taken, the oldest slow read gives way to a read that has waited long.
func TestEndlessReadIsDisplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newTimedLog(t)
		long, path := longRead(l), "$"+strings.Repeat("..*", 10)+".none"
		l.Ask("JSON.SET", "d", "$", strings.Repeat("[", 100)+strings.Repeat("]", 100))
		var out reply.Recorder
		get := callOf(l, &out, "JSON.GET", "d", path)
		script := callOf(l, &out, "EVAL_RO", "while true do redis.pcall('json.get', 'd', ARGV[1]) end", "0", path)
		for form, calls := range [][]fsm.Call{{get}, {get, get}, {script}} {
			out.Reset()
			var endless sync.WaitGroup
			endless.Go(func() {
				readWith(l, calls, func(bool) bool {
					time.Sleep(testReadTimeout / 7)
					return false
				})
			})
			synctest.Wait()
			others := addSlowReads(l, turns.MaxSlow)
			got := l.Ask(long...)
			endless.Wait()
			for i := range others {
				others[i].Release()
			}
			if got != ":1000\n" || strings.Count(out.String(), errReadDisplaced) != len(calls) {
				t.Errorf("form %d: got %q, and the endless read got %q", form, got, &out)
			}
		}
	})
}

// TestLargeTailTakesItsTurn checks that a blocking XREAD that finds much data runs only when no other large read
// runs. An entry waits for one of these at most.
func TestLargeTailTakesItsTurn(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for range 2000 {
		l.Ask("XADD", "s", "*", "a", "b")
	}
	words := []string{"XREAD", "BLOCK", "0", "STREAMS"}
	const times = 100
	for range times {
		words = append(words, "s")
	}
	for range times {
		words = append(words, "0")
	}
	var out reply.Recorder
	place := l.Core().LargeReads().Wait()
	done := make(chan struct{})
	go func() {
		defer close(done)
		l.Follow(&out, words...)
	}()
	select {
	case <-done:
		t.Error("the command did not wait for the other large read")
	case <-time.After(500 * time.Millisecond):
	}
	l.Ask("SET", "a", "1")
	place.Release()
	<-done
	if !strings.HasPrefix(out.String(), "*100\n") {
		t.Errorf("got %.200q, want a reply for 100 streams", out.String())
	}
}
