package fsm_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestHugeValuesDoNotStopTheProcess: while a command copies a huge value, element or name, other goroutines go on, such as those that send
// heartbeats. See package bigcopy.
func TestHugeValuesDoNotStopTheProcess(t *testing.T) {
	redistest.SkipUnlessTimed(t)
	huge := make([]byte, 256<<20)
	if _, err := io.ReadFull(rand.NewChaCha8([32]byte{}), huge); err != nil {
		t.Fatal(err)
	}
	run := func(t *testing.T, l *machinetest.Log, commands string) {
		for line := range strings.SplitSeq(commands, ", ") {
			var args [][]byte
			for word := range strings.FieldsSeq(line) {
				args = append(args, []byte(word))
				if word == "HUGE" {
					args[len(args)-1] = huge
				}
			}
			item := logitem.Append(nil, 0, args)
			checkPreemption(t, line, func() { l.Apply(nil, item) })
		}
	}
	for name, commands := range map[string]string{
		"string": "SET k HUGE, APPEND k x, COPY k k2, BITOP NOT k2 k, SETRANGE k2 1 HUGE, GETDEL k2",
		"key":    "SET HUGE 1 EX 1000, RENAME HUGE k, MOVE k 1, HSET HUGE f v, HEXPIRE HUGE 1000 FIELDS 1 f",
		"keys":   "RPUSH k a b, LMOVE k HUGE LEFT LEFT, RENAME k HUGE, DEL k HUGE",
		"hash":   "HSET k f HUGE, COPY k k2, DEL k2, HSET k HUGE 1, HEXPIRE k 1000 FIELDS 1 HUGE, HDEL k f",
		"list":   "RPUSH k a HUGE, LMOVE k k2 RIGHT LEFT, SORT k2 ALPHA GET w* STORE k, LSET k 0 HUGE, RPOP k2",
		"set":    "SADD k HUGE, SUNIONSTORE k2 k k, SUNION k k2, SPOP k, SMOVE k2 k HUGE",
		"zset":   "ZADD k 1 HUGE, ZUNIONSTORE k2 1 k, ZRANGESTORE k2 k 0 -1, ZPOPMIN k",
		"errors": "EXPIRE k 1 HUGE, XPENDING HUGE g, SCAN HUGE, XTRIM k MAXLEN HUGE, ZADD k HUGE m, FUNCTION LIST HUGE",
		"stream": "XADD k * f HUGE, XADD k * f 1, COPY k k2, DEL k2, XGROUP CREATE k HUGE 0",
	} {
		t.Run(name+" with the change feed", func(t *testing.T) {
			l := machinetest.NewLog(t)
			l.Apply(nil, fsm.SetLevel(fsm.NewestLevel), fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: "1gb"}))
			run(t, l, commands)
		})
		t.Run(name, func(t *testing.T) {
			l := machinetest.NewLog(t)
			run(t, l, commands)
			checkPreemption(t, "the digest", func() { l.M.DebugDigest() })
			file := l.Image()
			checkPreemption(t, "loading", func() {
				if err := fsm.New().Restore(shortReads{bytes.NewReader(file)}); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// shortReads keeps the test's own reader from copying too much at once.
type shortReads struct{ io.Reader }

func (r shortReads) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(len(p), 1<<20)]) }

// checkPreemption stops the world again and again while f runs, as the garbage collector does. That must never take long.
func checkPreemption(t *testing.T, what string, f func()) {
	debug.FreeOSMemory() // copies to new pages are the slowest
	var done atomic.Bool
	go func() {
		defer done.Store(true)
		f()
	}()
	var longest time.Duration
	for !done.Load() {
		began := time.Now()
		time.Sleep(5 * time.Millisecond)
		runtime.ReadMemStats(new(runtime.MemStats))
		longest = max(longest, time.Since(began))
	}
	if longest > 200*time.Millisecond {
		t.Errorf("%s has stopped the process for %v", what, longest)
	}
}
