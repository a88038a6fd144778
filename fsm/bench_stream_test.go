package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// filledStream returns a machine with a stream "s" of benchKeys entries with two fields, and a group "g". If
// pending is set, a consumer of the group has read all entries.
func filledStream(b *testing.B, pending bool) *machinetest.Log {
	b.Helper()
	l := machinetest.NewLog(b)
	l.Ask("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM")
	items := streamItems(benchEntry)
	for i := 0; i < *benchKeys; i += benchEntry {
		l.Stamp++
		l.Apply(nil, items...)
	}
	if pending {
		l.Do(reply.Discard, "XREADGROUP", "GROUP", "g", "c0", "STREAMS", "s", ">")
	}
	return l
}

// streamItems returns n items that add an entry to the stream "s".
func streamItems(n int) [][]byte {
	items := make([][]byte, n)
	for i := range items {
		items[i] = logitem.Append(nil, 0, [][]byte{[]byte("XADD"), []byte("s"), []byte("*"), []byte("temperature"),
			fmt.Appendf(nil, "%d", i*37), []byte("sensor"), bytes.Repeat([]byte("v"), 20)})
	}
	return items
}

// BenchmarkStreamAdd runs XADD, 64 in each log entry.
func BenchmarkStreamAdd(b *testing.B) {
	for _, trimmed := range []bool{false, true} {
		name := map[bool]string{false: "XADD", true: "XADD/MAXLEN~"}[trimmed]
		b.Run(name, func(b *testing.B) {
			l := machinetest.NewLog(b)
			items := streamItems(benchEntry)
			if trimmed {
				for i := range items {
					items[i] = logitem.Append(nil, 0, [][]byte{[]byte("XADD"), []byte("s"), []byte("MAXLEN"), []byte("~"), []byte("10000"),
						[]byte("*"), []byte("field"), bytes.Repeat([]byte("v"), 20)})
				}
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += benchEntry {
				l.Stamp++
				l.Apply(nil, items[:min(benchEntry, b.N-i)]...)
			}
		})
	}
}

// BenchmarkStreamRange runs XRANGE and XREVRANGE for ten entries at random positions in a stream of benchKeys
// entries.
func BenchmarkStreamRange(b *testing.B) {
	l := filledStream(b, false)
	for _, name := range []string{"XRANGE", "XREVRANGE"} {
		b.Run(name, func(b *testing.B) {
			rnd := rand.New(rand.NewPCG(1, 23))
			calls := make([]fsm.Call, 1<<12)
			for i := range calls {
				from := fmt.Appendf(nil, "%d-%d", 1_700_000_000_001+rnd.IntN(*benchKeys/benchEntry), rnd.IntN(benchEntry))
				bounds := [][]byte{from, []byte("+")}
				if name == "XREVRANGE" {
					bounds[1] = []byte("-")
				}
				calls[i] = fsm.Call{Spec: l.Commands().Named(name), Out: reply.Discard,
					Args: [][]byte{[]byte(name), []byte("s"), bounds[0], bounds[1], []byte("COUNT"), []byte("10")}}
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += benchEntry {
				at := i % len(calls)
				l.M.Read(0, 1, calls[at:at+min(benchEntry, b.N-i)])
			}
		})
	}
}

// BenchmarkStreamGroup reads a new entry with XREADGROUP and acknowledges it with XACK, which together are one
// operation. The group has no other pending entries, or benchKeys of them, or benchKeys while there is a view.
func BenchmarkStreamGroup(b *testing.B) {
	for _, c := range []struct {
		name          string
		pending, view bool
	}{{"none", false, false}, {"pending", true, false}, {"view", true, true}} {
		b.Run(c.name, func(b *testing.B) {
			l := filledStream(b, c.pending)
			for i := 0; i < b.N; i += benchEntry { // so that there are enough new entries
				l.Apply(nil, streamItems(benchEntry)...)
			}
			if c.view {
				_, release, err := l.M.Snapshot()
				if err != nil {
					b.Fatal(err)
				}
				defer release()
			}
			var last idSink
			read := logitem.Append(nil, 0, [][]byte{[]byte("XREADGROUP"), []byte("GROUP"), []byte("g"), []byte("c1"), []byte("COUNT"),
				[]byte("1"), []byte("STREAMS"), []byte("s"), []byte(">")})
			b.ReportAllocs()
			b.ResetTimer()
			for range b.N {
				last.Recorder = reply.Recorder{}
				l.Apply([]reply.Sink{&last}, read)
				l.Apply(nil, logitem.Append(nil, 0, [][]byte{[]byte("XACK"), []byte("s"), []byte("g"), last.id}))
			}
		})
	}
}

// idSink is a Recorder that keeps the second string of a reply. For XREADGROUP, that is the ID of the first entry.
type idSink struct {
	reply.Recorder
	id []byte
	n  int
}

// Array resets the number of strings at the beginning of a reply.
func (s *idSink) Array(n int) {
	if s.Recorder.String() == "" {
		s.n = 0
	}
	s.Recorder.Array(n)
}

// Bulk keeps the string if it is the second one.
func (s *idSink) Bulk(b []byte) {
	s.n++
	if s.n == 2 {
		s.id = append(s.id[:0], b...)
	}
	s.Recorder.Bulk(b)
}

// BenchmarkStreamLoad fills a stream. It reports how much the heap grows for each entry (bytes/entry), and for
// each pending one (bytes/pending).
func BenchmarkStreamLoad(b *testing.B) {
	for range b.N {
		before := heap()
		l := filledStream(b, false)
		middle := heap()
		l.Do(reply.Discard, "XREADGROUP", "GROUP", "g", "c0", "STREAMS", "s", ">")
		after := heap()
		b.ReportMetric(float64(middle-before)/float64(*benchKeys), "bytes/entry")
		b.ReportMetric(float64(after-middle)/float64(*benchKeys), "bytes/pending")
		runtime.KeepAlive(l)
	}
}
