package fsm

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/fsm/internal/turns"
	"github.com/redraftdb/redraft/fsm/reply"
)

const testReadTimeout = 10 * time.Second

// newTimedLog returns a machine whose long reads wait for testReadTimeout.
func newTimedLog(t *testing.T) *testLog {
	l := newLog(t)
	l.m.SetReadTimeout(func(fraction float64) <-chan time.Time {
		return time.After(time.Duration(fraction * float64(testReadTimeout)))
	})
	return l
}

// addSlowReads takes places for slow reads. They last until the caller releases them.
func (l *testLog) addSlowReads(n int) []turns.Place {
	places := make([]turns.Place, n)
	for i := range places {
		places[i] = l.m.large.Wait()
		places[i].Yield()
	}
	return places
}

func TestWaitForTurnTimesOut(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newTimedLog(t)
		l.addSlowReads(turns.MostSlow)
		l.m.large.Wait()
		var out reply.Recorder
		for _, calls := range slowReads(l, &out) {
			out.Reset()
			began := time.Now()
			l.readWith(calls, nil)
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
		l.ask("JSON.SET", "d", "$", strings.Repeat("[", 100)+strings.Repeat("]", 100))
		var out reply.Recorder
		get := l.callOf(&out, "JSON.GET", "d", path)
		script := l.callOf(&out, "EVAL_RO", "while true do redis.pcall('json.get', 'd', ARGV[1]) end", "0", path)
		for form, calls := range [][]Call{{get}, {get, get}, {script}} {
			out.Reset()
			var endless sync.WaitGroup
			endless.Go(func() {
				l.readWith(calls, func(bool) bool {
					time.Sleep(testReadTimeout / 7)
					return false
				})
			})
			synctest.Wait()
			others := l.addSlowReads(turns.MostSlow)
			got := l.ask(long...)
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
