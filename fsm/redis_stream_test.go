package fsm_test

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value/listpack"
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot"
)

// TestDamagedStreamsAndRedis damages a stream at random. If Decode accepts the result, redis-server must accept it
// too, with sanitize-dump-payload, and reply the same to commands on it.
func TestDamagedStreamsAndRedis(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 21))
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, t.TempDir()))
	c.Ask("CONFIG", "SET", "sanitize-dump-payload", "yes")
	valid := validStream(t)
	l, accepted := machinetest.NewLog(t), 0
	for range testsize.Of(2000, 5000) {
		b := damagedStream(rnd, valid)
		l.Ask("DEL", "s")
		db := l.State().Databases[0]
		s, err := stream.Decode(snapshot.NewReader(bytes.NewReader(b), snapshot.Limits{}), snapshot.TypeStreamListpacks2, db.Memory())
		if err != nil {
			continue
		}
		accepted++
		db.PutStream([]byte("s"), s, 0)
		if got := restoreStream(c, snapshot.TypeStreamListpacks2, b); got != "+OK\n" {
			t.Fatalf("%q: Redis replies %s to RESTORE", b, got)
		}
		requests := [][]string{
			{"XRANGE", "s", "-", "+"}, {"XREVRANGE", "s", "+", "-"}, {"XINFO", "STREAM", "s", "FULL", "COUNT", "0"},
			{"XADD", "s", "18446744073709551614-*", "f", "v"}, {"XTRIM", "s", "MAXLEN", "2"}, {"XPENDING", "s", "g"},
		}
		for i, theirs := range askAll(c, requests) {
			var ours resp2
			l.Do(&ours, requests[i]...)
			if ours.String() != theirs {
				t.Fatalf("%q: %q: got %s, Redis replies %s", b, requests[i], ours.String(), theirs)
			}
		}
	}
	t.Logf("%d accepted", accepted)
}

// restoreStream runs RESTORE on redis-server for a serialized stream. The key is "s". It returns the reply.
func restoreStream(c *machinetest.RedisClient, kind snapshot.Type, value []byte) string {
	payload := append([]byte{byte(kind)}, value...)
	payload = binary.LittleEndian.AppendUint16(payload, snapshot.Version)
	payload = binary.LittleEndian.AppendUint64(payload, snapshot.Checksum(0, payload))
	return c.Ask("RESTORE", "s", "0", string(payload), "REPLACE")
}

// TestOldStream reads a stream in the format before Redis 7.0. The values that the format lacks must be the same
// as in redis-server.
func TestOldStream(t *testing.T) {
	t.Parallel()
	var elements [][]byte
	for e := range strings.FieldsSeq("2 1 1 f 0 2 0 0 v 4 3 0 1 w 4 0 0 5 2 g 1 h 2 8") {
		elements = append(elements, []byte(e))
	}
	first, last := stream.ID{MS: 5, Seq: 1}, stream.ID{MS: 5, Seq: 6}
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, t.TempDir()))
	for _, read := range []stream.ID{{}, first, {MS: 5, Seq: 3}, last, {MS: 6}} {
		var b bytes.Buffer
		w := snapshot.NewWriter(&b)
		w.Length(1)
		w.StreamNode(first, listpack.New(nil).Append(nil, elements...))
		w.Length(2)
		w.StreamID(last)
		w.Length(1)
		w.Text("g")
		w.StreamID(read)
		w.Length(1)
		w.PendingID(first)
		w.Time(1_600_000_000_000)
		w.Length(3)
		w.Length(1)
		w.Text("c")
		w.Time(1_600_000_000_001)
		w.Length(1)
		w.PendingID(first)
		if err := w.Flush(); err != nil {
			t.Fatal(err)
		}
		l := machinetest.NewLog(t)
		db := l.State().Databases[0]
		s, err := stream.Decode(snapshot.NewReader(bytes.NewReader(b.Bytes()), snapshot.Limits{}), snapshot.TypeStreamListpacks, db.Memory())
		if err != nil {
			t.Fatal(err)
		}
		db.PutStream([]byte("s"), s, 0)
		if got := restoreStream(c, snapshot.TypeStreamListpacks, b.Bytes()); got != "+OK\n" {
			t.Fatalf("Redis replies %s to RESTORE", got)
		}
		words := []string{"XINFO", "STREAM", "s", "FULL", "COUNT", "0"}
		var ours resp2
		l.Do(&ours, words...)
		if ours.String() != c.Ask(words...) {
			t.Errorf("last delivered ID %v: got %s, Redis has %s", read, ours.String(), c.Ask(words...))
		}
	}
}

// TestStreamEvents compares the keyspace events of stream commands with redis-server, and how many changes the
// commands count.
func TestStreamEvents(t *testing.T) {
	t.Parallel()
	socket := machinetest.StartRedis(t, t.TempDir())
	c, listener := machinetest.DialRedis(t, socket), machinetest.DialRedis(t, socket)
	c.Ask("CONFIG", "SET", "notify-keyspace-events", "Egtnm")
	listener.Ask("PSUBSCRIBE", "__keyevent@0__:*")
	l := machinetest.NewLog(t)
	var ours []string
	l.M.Observe(machinetest.ObserveAll(func(_ fsm.EventClass, event string, _ int, key []byte) {
		ours = append(ours, "__keyevent@0__:"+event, string(key))
	}))
	for _, line := range []string{
		"XADD s 1-1 f v", "XADD s MAXLEN 1 1-2 f v", "XADD s MAXLEN 9 1-3 f v", "XADD s 1-1 f v", "XTRIM s MAXLEN 9", "XTRIM s MAXLEN 1",
		"XADD s 1-4 f v", "XDEL s 1-4 1-3", "XDEL s 9-9", "XSETID s 9-9", "XSETID s 1-1", "XGROUP CREATE s g 0", "XGROUP CREATE s g 0",
		"XGROUP CREATE n g 0 MKSTREAM", "XGROUP CREATECONSUMER s g c", "XGROUP CREATECONSUMER s g c", "XADD s 9-10 f v",
		"XREADGROUP GROUP g c STREAMS s >", "XREADGROUP GROUP g d STREAMS s >", "XREADGROUP GROUP g d STREAMS s 0", "XCLAIM s g e 0 9-10",
		"XCLAIM s g h 0 9-11", "XAUTOCLAIM s g i 0 -", "XACK s g 9-10", "XGROUP SETID s g 0", "XREADGROUP GROUP g j NOACK STREAMS s >",
		"XGROUP DELCONSUMER s g c", "XGROUP DELCONSUMER s g c", "XGROUP DESTROY s g", "XGROUP DESTROY s g",
	} {
		words := strings.Fields(line)
		ours = nil
		before, theirsBefore := l.M.Stats().Changes, changesOf(c)
		l.Ask(words...)
		c.Ask(words...)
		if a, b := l.M.Stats().Changes-before, changesOf(c)-theirsBefore; a != b {
			t.Errorf("%s: got %d changes, Redis counts %d", line, a, b)
		}
		c.Ask("DEL", "end")
		c.Ask("SET", "end", "1", "PX", "100000") // the last event of this command is expire
		if theirs := eventsUntilEnd(listener); !slices.Equal(ours, theirs) {
			t.Errorf("%s: got events %q, Redis has %q", line, ours, theirs)
		}
	}
}

// changesOf returns the number of changes that redis-server has counted since it last saved.
func changesOf(c *machinetest.RedisClient) (n uint64) {
	_, text, _ := strings.Cut(c.Ask("INFO", "persistence"), "rdb_changes_since_last_save:")
	digits, _, _ := strings.Cut(text, `\r`)
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		c.T.Fatal(err)
	}
	return n
}

// eventsUntilEnd returns events and their keys up to the event expire for the key "end".
func eventsUntilEnd(listener *machinetest.RedisClient) (events []string) {
	for {
		var out reply.Recorder
		listener.Receive(&out)
		parts := strings.Fields(strings.ReplaceAll(out.String(), `"`, "")) // the words are: *4 pmessage pattern event key
		switch event, key := parts[3], parts[4]; {
		case key != "end":
			events = append(events, event, key)
		case event == "__keyevent@0__:expire":
			return events
		}
	}
}

// validStream returns a serialized stream with several nodes, deleted entries, groups and pending entries.
func validStream(t *testing.T) []byte {
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "stream-node-max-entries", Value: "4"}))
	for i := range 10 {
		l.Ask("XADD", "s", "5-"+strconv.Itoa(i+1), "field", strconv.Itoa(i*100))
	}
	l.Ask("XADD", "s", "6-1", "other", "v", "field", "w")
	l.Ask("XDEL", "s", "5-3", "5-9")
	l.Ask("XGROUP", "CREATE", "s", "g", "0")
	l.Ask("XREADGROUP", "GROUP", "g", "c", "COUNT", "3", "STREAMS", "s", ">")
	l.Ask("XREADGROUP", "GROUP", "g", "d", "COUNT", "2", "STREAMS", "s", ">")
	l.Ask("XGROUP", "CREATE", "s", "h", "$")
	db := l.State().Databases[0]
	ref, _ := db.Find([]byte("s"))
	var b bytes.Buffer
	w := snapshot.NewWriter(&b)
	db.StreamAt(ref).Encode(w)
	if err := w.Flush(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// damagedStream returns a copy of a serialized stream in which one or two bytes have changed.
func damagedStream(rnd *rand.Rand, valid []byte) []byte {
	b := slices.Clone(valid)
	for range 1 + rnd.IntN(2) {
		at := rnd.IntN(len(b))
		b[at] = []byte{byte(rnd.Uint32()), 0, 1, 0x80, 0xff, b[at] + 1, b[at] - 1}[rnd.IntN(7)]
	}
	return b
}
